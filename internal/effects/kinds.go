// Package effects lists the shop's operation kinds, with what the dashboard and operator actions need to know about each.
// The package that handles a kind defines its identity, parameters and result.
package effects

import (
	"slices"

	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/internal/webhooks"
)

// Provider is the display name of an external service.
type Provider string

// Providers.
const (
	Stripe   Provider = "Stripe"
	Mail     Provider = "Mail server"
	Endpoint Provider = "Endpoint" // a merchant's webhook endpoint
)

// Kind describes a kind of operation.
type Kind struct {
	Name       string
	Provider   Provider // empty if it calls none
	MovesMoney bool
}

// IsMessage reports whether the kind sends an email or a webhook, whose delivery cannot be looked up.
func (k Kind) IsMessage() bool { return k.Provider == Mail || k.Provider == Endpoint }

var kinds = []Kind{
	{Name: payments.ChargeKind, Provider: Stripe, MovesMoney: true},
	{Name: payments.RefundKind, Provider: Stripe, MovesMoney: true},
	{Name: payments.CaptureKind, Provider: Stripe, MovesMoney: true},
	{Name: payments.VoidKind, Provider: Stripe, MovesMoney: true},
	{Name: payments.ReturnKind, Provider: Stripe, MovesMoney: true},
	{Name: payments.ShipmentKind},
	{Name: payments.EventKind, Provider: Stripe},
	{Name: payments.EventRetryKind, Provider: Stripe},
	{Name: requests.RequestKind},
	{Name: requests.FormKind},
	{Name: webhooks.DeliveryKind, Provider: Endpoint},
	{Name: webhooks.NoticeKind, Provider: Mail},
	{Name: receipts.Kind, Provider: Mail},
}

// KindNamed returns the kind with the given name, or the zero value if there is none.
func KindNamed(name string) Kind {
	if i := slices.IndexFunc(kinds, func(k Kind) bool { return k.Name == name }); i >= 0 {
		return kinds[i]
	}
	return Kind{}
}

// KindNames returns the name of every kind.
func KindNames() (names []string) {
	for _, k := range kinds {
		names = append(names, k.Name)
	}
	return names
}
