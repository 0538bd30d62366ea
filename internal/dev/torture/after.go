package torture

import (
	"context"
	"fmt"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// leaveToPeople does, once the shop has drained by itself, what only people can:
// whoever was told that the payment could not be made pays again, and an operator
// gives money back that no order asked for.
func (r *run) leaveToPeople(ctx context.Context) error {
	r.storm.say("shoppers and an operator do what is left to them")
	refused, err := r.refusedForNothing(ctx)
	if err != nil {
		return err
	}
	for _, p := range refused {
		jar, err := cookiejar.New(nil)
		if err != nil {
			return fmt.Errorf("making a cookie jar: %w", err)
		}
		r.storm.count(shopperAgain)
		r.tryAnotherCard(ctx, r.newShopper(r.draw(uint64(p.N)), jar), &p)
		r.book.paidAgain(p.N)
	}
	// The workers compare every ten minutes, and nobody waits for that. That something
	// is left for a person is an error to the command.
	_ = r.w.Command(ctx, "reconcile").Run()
	c, err := r.newClicker(ctx, r.draw(1<<40+13))
	if err != nil {
		return err
	}
	for range mostRounds {
		for _, one := range c.nobodys(ctx) {
			c.carryOut(ctx, r, &r.storm, "", one, "give_back")
		}
		if err := r.drain(ctx); err != nil || len(c.nobodys(ctx)) == 0 {
			return err
		}
	}
	return nil // the judge finds what is left
}

// mostRounds is how often an operator goes through the list of money that no order
// asked for; it shows so many at a time.
const mostRounds = 20

// keyOfCharge finds the operation in the key of a call that asks for money.
var keyOfCharge = regexp.MustCompile(`\b([0-9a-f]{64}):(?:create|confirm)$`)

// refusedForNothing are the purchases that failed although their card is good, since
// Stripe has bound a key of the last attempt to a failure, or an operator gave that
// attempt up. Any other that fails with a good card is lost.
func (r *run) refusedForNothing(ctx context.Context) (refused []purchase, err error) {
	why, err := r.endedByPeople(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.requests(ctx, func(q simRequest) {
		if key := keyOfCharge.FindStringSubmatch(q.Key); key != nil && strings.HasPrefix(q.Fault, "error_500") {
			why = append(why, key[1])
		}
	}); err != nil {
		return nil, err
	}
	rows, _ := r.pool.Query(ctx, `SELECT o.email, o.public_id FROM orders o WHERE o.state = 'payment_failed' AND (SELECT c.op_key FROM operations c
		WHERE c.kind = 'charge' AND c.subject_type = 'order' AND c.subject_id = o.id::text ORDER BY c.created_at DESC LIMIT 1) = ANY($1)`, why)
	var email, id string
	failed := map[string]string{}
	if _, err := pgx.ForEachRow(rows, []any{&email, &id}, func() error {
		failed[email] = id
		return nil
	}); err != nil {
		return nil, fmt.Errorf("looking for payments that failed for nothing: %w", err)
	}
	for _, p := range r.book.all() {
		if p.ID = failed[p.Email]; p.ID != "" && p.Paying {
			refused = append(refused, p)
		}
	}
	return refused, nil
}

// endedByPeople are the operations that an operator wanted to give up, and that ended
// by it.
func (r *run) endedByPeople(ctx context.Context) ([]string, error) {
	r.book.mu.Lock()
	wanted := slices.Clone(r.book.givenUp)
	r.book.mu.Unlock()
	rows, _ := r.pool.Query(ctx, `SELECT op_key FROM operations WHERE op_key = ANY($1) AND state = 'done' AND outcome <> 'succeeded' AND starts_with(error, 'given up by ')`, wanted)
	keys, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("reading what an operator gave up: %w", err)
	}
	return keys, nil
}
