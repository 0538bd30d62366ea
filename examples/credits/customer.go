package main

import (
	"context"

	"once"
	"once/oncestripe"
)

type account struct {
	ID, Email string
	CreatedAt int64
}

var customer = once.NewKind[account, string]("customer", func(a account) once.ID { return once.ID{"account": a.ID} })

func (s *service) createCustomer(ctx context.Context, op *once.Op, a account) (string, error) {
	created, err := s.payments.Create(ctx, op, oncestripe.CreateParams{
		Name: "customer", APIVersion: "2026-05-27.dahlia",
		Path: "/v1/customers", ListBy: "email", Params: oncestripe.Params{"email": a.Email},
	})
	return created.ID, err
}
