package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// orderRequest asks for something about an order that moves money: it reads the
// order, enters the request beside its entry in the audit log, and says how it was taken.
type orderRequest[T any] struct {
	Name   string // of the command, and of the action in the audit log
	Order  string // as it was typed
	Amount *string
	Reason string

	Enter func(tx pgx.Tx, order orders.Order, amount int64) (thing T, repeat bool, err error)
	Facts func(T) map[string]any                                 // for the audit log
	Say   func(thing T, order orders.Order) (what, state string) // for the person
}

func (r orderRequest[T]) run(ctx context.Context, e *env, c databaseConfig) error {
	pool, err := postgres.Open(ctx, c.DatabaseURL, postgres.Options{Name: "shop " + r.Name})
	if err != nil {
		return err
	}
	defer pool.Close()
	order, err := findOrder(ctx, orders.NewStore(pool), r.Order)
	if err != nil {
		return err
	}
	amount, err := readAmount(r.Amount, order)
	if err != nil {
		return err
	}
	thing, repeat, err := writtenDown(ctx, pool, r.Name, r.Reason, order.ID,
		func(tx pgx.Tx) (T, bool, error) { return r.Enter(tx, order, amount) }, r.Facts)
	if err != nil {
		return err
	}
	what, state := r.Say(thing, order)
	if repeat {
		fmt.Fprintf(e.stdout, "%s exists already; it is %s. If you mean another one, give it a name of its own with --id.\n", what, state)
		return nil
	}
	fmt.Fprintf(e.stdout, "%s is entered; a worker sends it to Stripe.\n", what)
	return nil
}

// sameRequest names a request by what it asks for. Somebody who did not see the
// answer presses the arrow key and Enter, and that must not move money twice.
func sameRequest(command string, order int64, of string, amount int64, why string) string {
	key, _, err := operations.Derive(command, map[string]any{"order": order, "of": of, "amount": amount, "why": why})
	if err != nil {
		return "" // text that is not UTF-8, which the request itself refuses
	}
	return string(key[:32])
}

// findOrder reads the order that somebody named.
func findOrder(ctx context.Context, store *orders.Store, name string) (orders.Order, error) {
	if strings.HasPrefix(name, "ord_") {
		return store.Order(ctx, name)
	}
	id, err := strconv.ParseInt(name, 10, 64)
	if err != nil {
		return orders.Order{}, fmt.Errorf("%q is not an order; write its number, such as 1001, or its name, ord_…", name)
	}
	return store.OrderByID(ctx, id)
}

// howMuch demands one of an amount and all, in so many words: an empty variable in
// a script must not take or give back everything.
func howMuch(amount *string, all bool, to string) error {
	if (amount == nil) == !all {
		return fmt.Errorf("say how much to %s: either --amount 12.50 or --all", to)
	}
	return nil
}

// readAmount reads what somebody typed, in the currency of an order; nil is 0.
// An amount of nothing is refused: an empty variable in a script is a mistake.
func readAmount(text *string, order orders.Order) (int64, error) {
	if text == nil {
		return 0, nil
	}
	amount, err := money.Parse(*text, order.Total.Currency)
	if err != nil {
		return 0, err
	}
	if amount.Amount == 0 {
		return 0, fmt.Errorf("--amount is %q, and nothing is no amount; write it like 12.50", *text)
	}
	return amount.Amount, nil
}
