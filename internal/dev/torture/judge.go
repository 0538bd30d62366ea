package torture

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"time"

	"github.com/jackc/pgx/v5"
)

// orderRow is an order as the shop's database has it.
type orderRow struct {
	ID       int64
	PublicID string
	Email    string
	Total    int64
	State    string
}

// money is what moved for one order in the provider's books.
type money struct {
	charges  int
	amount   int64
	refunded int64
	held     int64 // set aside and not taken
}

// judge counts from outside, by what the clients know, the provider's books, the
// inbox and the database, and has the shop's own check run as well. With an error
// the report holds what had been found by then, and has not passed.
func (r *run) judge(ctx context.Context) (*Report, error) {
	rep := &Report{Seed: r.Seed, Clients: r.Clients, Lease: r.Lease.Seconds(), Finished: time.Now().UTC().Truncate(time.Second), Dir: r.Dir,
		Machine: fmt.Sprintf("%d cores, %s/%s, %s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, load()), Kills: r.storm.kills(),
		Clicks:   int(r.storm.clicks.Load()),
		Requests: Requests{Repeated: r.book.repeats.Load(), Doubled: r.book.doubled.Load()}}
	rep.KillsAlone = len(r.deaths()) - rep.Kills
	err := r.find(ctx, rep)
	if err != nil {
		rep.problem("the judge did not come to an end: %v", err)
	}
	rep.Problems = append(rep.Problems, r.book.wrong...)
	rep.conclude(r.Config)
	return rep, err
}

func (r *run) find(ctx context.Context, rep *Report) error {
	orders, err := r.orders(ctx)
	if err != nil {
		return err
	}
	books, err := r.ledger(ctx)
	if err != nil {
		return err
	}
	r.judgeOrders(rep, orders, books.byOrder)
	judgeVanished(rep, orders, books.byOrder)
	if err := r.judgeRefunds(ctx, rep, books.refunds); err != nil {
		return err
	}
	if err := r.judgeReceipts(ctx, rep, orders); err != nil {
		return err
	}
	if err := r.judgeLeftovers(ctx, rep); err != nil {
		return err
	}
	if err := r.judgeBulks(ctx, rep); err != nil {
		return err
	}
	if err := r.judgeStrangers(ctx, rep, books.byOrder[""]); err != nil {
		return err
	}
	if err := r.judgeNews(ctx, rep, orders); err != nil {
		return err
	}
	if err := errors.Join(r.judgeEvents(ctx, rep), r.judgeAcks(ctx, rep)); err != nil {
		return err
	}
	claims, err := r.claims(ctx)
	if err != nil {
		return err
	}
	r.judgeHolders(rep, claims)
	stood, err := r.recoveries(ctx, claims)
	if err != nil {
		return err
	}
	rep.Recovery, rep.RecoveryChains, rep.RecoveryAlone = recoveryOf(stood.losses), recoveryOf(stood.chains), recoveryOf(stood.alone)
	rep.RecoveryTold = recoveryOf(stood.told)
	if rep.Faults, err = r.struck(ctx); err != nil {
		return err
	}
	rep.Invariants, err = r.verify(ctx)
	return err
}

func (r *run) orders(ctx context.Context) (map[string][]orderRow, error) {
	rows, _ := r.pool.Query(ctx, `SELECT id, public_id, email, total, state FROM orders ORDER BY id`)
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[orderRow])
	if err != nil {
		return nil, fmt.Errorf("reading the orders: %w", err)
	}
	byEmail := map[string][]orderRow{}
	for _, o := range list {
		byEmail[o.Email] = append(byEmail[o.Email], o)
	}
	return byEmail, nil
}

// judgeOrders holds each purchase to what became of it.
func (r *run) judgeOrders(rep *Report, orders map[string][]orderRow, books map[string]money) {
	seen := 0
	for _, p := range r.book.all() {
		rep.Orders.Placed++
		found := orders[p.Email]
		seen += len(found)
		switch {
		case len(found) > 1:
			rep.Orders.Doubled++
			rep.problem("purchase %d became %d orders", p.N, len(found))
		case len(found) == 0 && p.ID != "":
			rep.Orders.Lost++
			rep.problem("purchase %d was answered with %s, and there is no such order", p.N, p.ID)
		case len(found) == 0:
			rep.Orders.NeverAnswered++
			rep.Orders.Lost++
			rep.problem("purchase %d has no order, although it was asked for again when all was well", p.N)
		case p.ID != "" && found[0].PublicID != p.ID:
			rep.Orders.Lost++
			rep.problem("purchase %d was answered with %s, and the order is %s", p.N, p.ID, found[0].PublicID)
		default:
			r.judgeOrder(rep, p, found[0], books[text(found[0].ID)])
		}
	}
	for email := range orders {
		seen -= len(orders[email])
	}
	if sent := r.sentToBank(); sent >= shoppersForBank && r.book.atBank.Load() == 0 {
		rep.problem("%d cards asked for the bank, and not one shopper came to its page", sent)
	}
	if seen != 0 {
		rep.problem("there are %d orders that no client asked for", -seen)
	}
}

// judgeVanished finds money that Stripe took for orders that are not here.
func judgeVanished(rep *Report, orders map[string][]orderRow, books map[string]money) {
	left := maps.Clone(books)
	delete(left, "") // money of strangers
	for _, placed := range orders {
		for _, o := range placed {
			delete(left, text(o.ID))
		}
	}
	for id, m := range left {
		if m.charges > 0 || m.held > 0 {
			rep.Charges.Duplicate += m.charges
			rep.problem("Stripe took %d for order %s and holds %d, and there is no such order", m.amount, id, m.held)
		}
	}
}

// shoppersForBank is how many shoppers with a card that asks for the bank there are
// before one of them has to have come to its page. Any one of them may give up.
const shoppersForBank = 20

func (r *run) sentToBank() (n int) {
	for _, p := range r.book.all() {
		if p.ID != "" && p.Card == bankCard && p.AtBank == approves {
			n++
		}
	}
	return n
}

func (r *run) judgeOrder(rep *Report, p purchase, o orderRow, m money) {
	if p.ID == "" {
		rep.Orders.NeverAnswered++ // placed all the same, which its client can find out
	}
	if due := r.book.prices[p.SKU] * int64(p.Pieces); due != o.Total || p.ID != "" && p.Total != o.Total {
		rep.Orders.WrongAmount++
		rep.problem("order %d comes to %d, %d was due, and its client was told %d", o.ID, o.Total, due, p.Total)
	}
	switch {
	case m.charges > 1:
		rep.Charges.Duplicate += m.charges - 1
		rep.problem("order %d was charged %d times", o.ID, m.charges)
	case m.charges == 1 && m.amount != o.Total:
		rep.Orders.WrongAmount++
		rep.problem("order %d comes to %d, and %d was charged", o.ID, o.Total, m.amount)
	}
	rep.Charges.Made += m.charges
	paid := o.State == "paid"
	if paid {
		rep.Orders.Paid++
	}
	if o.State == "payment_failed" {
		rep.Orders.Declined++
	}
	if p.Held {
		r.judgeHold(rep, p, o, m)
		return
	}
	switch {
	case paid != (m.charges > 0):
		rep.Orders.Lost++
		rep.problem("order %d is %s, and the provider took money %d times", o.ID, o.State, m.charges)
	case p.Paying && !p.Open && !paid, !paid && o.State != "payment_failed":
		rep.Orders.Lost++
		rep.problem("order %d is %s and should be paid (%s)", o.ID, o.State, p.Card)
	case paid && !p.Paying && !p.Retried && !p.Open:
		rep.problem("order %d is paid with the card %s, and the shopper said %q at the bank", o.ID, p.Card, p.AtBank)
	case m.held > 0:
		rep.Orders.StillHeld++
		rep.problem("order %d is %s, and the provider still holds %d for it", o.ID, o.State, m.held)
	}
}

// judgeHold holds an order whose money was held first to how that was to end.
func (r *run) judgeHold(rep *Report, p purchase, o orderRow, m money) {
	rep.Orders.Held++
	known := o.State == "paid" && (p.EndSent || p.Retried) || o.State == "authorized" || o.State == "canceled"
	if !known || (o.State == "paid") != (m.charges > 0) || (p.End != "" && o.State != p.End) {
		rep.Orders.Lost++
		rep.problem("order %d, whose money was held, is %s and was to be %q; the provider took money %d times", o.ID, o.State, p.End, m.charges)
	}
	if (o.State == "authorized") != (m.held > 0) {
		rep.Orders.StillHeld++
		rep.problem("order %d is %s, and the provider holds %d for it", o.ID, o.State, m.held)
	}
}

// judgeLeftovers looks for what waits for a person, or is still on its way.
func (r *run) judgeLeftovers(ctx context.Context, rep *Report) error {
	rows, err := r.pool.Query(ctx, `SELECT state, kind, op_key, coalesce(error, wait_reason, '') FROM operations o
		WHERE state <> 'done' AND NOT (`+aboutStrangers+`) ORDER BY created_at LIMIT 50`)
	if err != nil {
		return fmt.Errorf("looking for what is left over: %w", err)
	}
	var state, kind, key, why string
	_, err = pgx.ForEachRow(rows, []any{&state, &kind, &key, &why}, func() error {
		if state == "stuck" {
			rep.Stuck++
		} else {
			rep.Unfinished++
		}
		rep.problem("%s %s is %s: %s", kind, key, state, why)
		return nil
	})
	if err != nil {
		return fmt.Errorf("looking for what is left over: %w", err)
	}
	return nil
}
