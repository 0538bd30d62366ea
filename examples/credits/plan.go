package main

import (
	"context"

	"github.com/stripe/stripe-go/v85"
	"gorm.io/gorm"

	"once"
)

func subscriber(sub stripe.Subscription) (string, error) { return sub.Customer.ID, nil }

type plan struct{ ID, Name string } // ID is the account's

// syncPlan reads all of a customer's subscriptions, because one can end after the next has begun.
func (s *service) syncPlan(ctx context.Context, op *once.Op, customerID string) error {
	p := plan{Name: "free"}
	params := &stripe.SubscriptionListParams{Customer: &customerID, Status: new("all")}
	for sub, err := range s.sdk.V1Subscriptions.List(ctx, params).All(ctx) {
		if err != nil {
			return err
		}
		if sub.Metadata["credits"] == "" {
			continue // for another product
		}
		p.ID = sub.Metadata["account"]
		if sub.Status == "active" || sub.Status == "trialing" || sub.Status == "past_due" {
			p.Name = "pro"
		}
	}
	if p.ID != "" {
		s.onCommit(op, func(db *gorm.DB) error { return db.Save(&p).Error })
	}
	return nil
}
