package torture

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// secondPatience is how long a purchase is asked for again when all is well.
const secondPatience = 30 * time.Second

// askAgain lets those who never got an answer come back when all is well. A
// program sends the same request under its key; a person who was shown nothing
// buys anew, unless the order is there. Whoever then has no order has lost it.
func (r *run) askAgain(ctx context.Context) {
	var open []*purchase
	for _, p := range r.book.unanswered() {
		if p.Browser {
			placed, err := r.isPlaced(ctx, p)
			for ; err != nil && ctx.Err() == nil; placed, err = r.isPlaced(ctx, p) {
				pause(ctx, 100*time.Millisecond) // the last thing that went wrong may have been the database
			}
			if placed {
				continue // an order that is there is judged with the others
			}
		}
		open = append(open, p)
	}
	ctx, cancel := context.WithTimeout(ctx, r.Drain)
	defer cancel()
	next := make(chan *purchase)
	var clients sync.WaitGroup
	for range r.Clients {
		clients.Go(func() {
			for p := range next {
				again, done := context.WithTimeout(ctx, secondPatience)
				if rnd := r.draw(uint64(p.N)); p.Browser {
					r.buyAsBrowser(again, p, rnd)
				} else {
					r.buyAsProgram(again, p, rnd)
				}
				done()
			}
		})
	}
	for _, p := range open {
		if ctx.Err() != nil {
			break
		}
		next <- p
	}
	close(next)
	clients.Wait()
}

func (r *run) isPlaced(ctx context.Context, p *purchase) (placed bool, err error) {
	if err = r.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM orders WHERE email = $1)`, p.Email).Scan(&placed); err != nil {
		return false, fmt.Errorf("looking for the order of purchase %d: %w", p.N, err)
	}
	return placed, nil
}
