package main

import (
	"context"
	"errors"

	"github.com/stripe/stripe-go/v85"
	"gorm.io/gorm"

	"once"
)

func subscriber(sub stripe.Subscription) (string, error) { return sub.Customer.ID, nil }

type plan struct{ Account, Customer, Name string }

func (s *service) syncPlan(ctx context.Context, op *once.Op, customerID string) error {
	p, err := s.readPlan(ctx, customerID)
	if err != nil {
		return err
	}
	s.onCommit(op, p.save)
	return nil
}

// readPlan reads all of a customer's subscriptions, because one can end after the next has begun.
func (s *service) readPlan(ctx context.Context, customerID string) (plan, error) {
	p := plan{Customer: customerID, Name: "free"}
	params := &stripe.SubscriptionListParams{Customer: &customerID, Status: new("all")}
	for sub, err := range s.sdk.V1Subscriptions.List(ctx, params).All(ctx) {
		if err != nil {
			return plan{}, err
		}
		if sub.Metadata["credits"] == "" {
			continue // for another product
		}
		p.Account = sub.Metadata["account"]
		if sub.Status == "active" || sub.Status == "trialing" || sub.Status == "past_due" {
			p.Name = "pro"
		}
	}
	return p, nil
}

// save stores the plan. A free plan needs no row, so it can be saved even if its account has been deleted. A paid plan
// cannot: its sync keeps failing and then needs attention, because someone is paying for nothing.
//
// The library orders the syncs of one customer, but not those of a deleted customer and its replacement. So a customer
// changes only its own row. Otherwise the old subscription's cancellation could end the new one's plan.
func (p plan) save(db *gorm.DB) error {
	if p.Account == "" {
		return nil // the customer has never subscribed to this product
	}
	err := db.Exec(`DELETE FROM plans WHERE id = ? AND (customer = ? OR customer IS NULL)`, p.Account, p.Customer).Error
	if err != nil || p.Name == "free" {
		return err
	}
	// If the previous customer still has the account's row, this fails, and is retried until that row is gone.
	return db.Exec(`INSERT INTO plans (id, customer, name) VALUES (?, ?, ?)`, p.Account, p.Customer, p.Name).Error
}

var errSubscribed = errors.New("the account already has the plan")

// checkNotSubscribed returns errSubscribed if the account is pro. Checkout would sell it a second subscription.
// The stored plan can be behind, just after a payment or a restore, so Stripe is asked as well.
func (s *service) checkNotSubscribed(ctx context.Context, a account, customerID string) error {
	stored, err := s.balanceOf(ctx, a)
	if err != nil {
		return err
	}
	current, err := s.readPlan(ctx, customerID)
	if stored.Plan == "pro" || current.Name == "pro" {
		return errSubscribed
	}
	return err
}
