// Package effects says what the shop does about each outbox message.
//
// routes.go lists the operations that each topic calls for: order.placed leads to a charge, and order.paid to a
// receipt. The relay enqueues those operations, and verification checks that they exist. kinds.go declares each kind of
// operation, with its queue and what an operator can do to it. The package that handles a kind defines its identity,
// parameters and result.
//
// To add an effect of your own, see CONTRIBUTING.md.
package effects

import (
	"cmp"
	"errors"
	"fmt"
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

// Queue is the name of a River queue. Separate queues keep a slow mail server, merchant or other provider from delaying
// payments.
type Queue string

// Queues.
const (
	QueuePayments Queue = "default"
	QueueEmail    Queue = "email"
	QueueWebhooks Queue = "webhooks"
	QueueEffects  Queue = "effects"
)

// Kind describes a kind of operation. A kind whose handler uses once.Call needs only a Name.
type Kind struct {
	Name       string
	Provider   Provider // optional
	Queue      Queue    // default QueueEffects
	MovesMoney bool     // it is one of the shop's payment operations at Stripe

	// AbandonAtOnce makes Abandon end the operation without running its handler, and so without a lookup, consent or
	// OnFailure. It is for a kind that has nothing to look up, such as an email.
	AbandonAtOnce bool
}

// IsMessage reports whether the kind sends an email or a webhook, whose delivery cannot be looked up.
func (k Kind) IsMessage() bool { return k.Provider == Mail || k.Provider == Endpoint }

// IsGeneric reports whether operators get the library's own commands for the kind: Retry, Abandon and Resolve. That is
// the default, even for a kind that is not declared.
func (k Kind) IsGeneric() bool { return !k.MovesMoney && !k.AbandonAtOnce }

var kinds = []Kind{
	{Name: payments.ChargeKind, Provider: Stripe, Queue: QueuePayments, MovesMoney: true},
	{Name: payments.RefundKind, Provider: Stripe, Queue: QueuePayments, MovesMoney: true},
	{Name: payments.CaptureKind, Provider: Stripe, Queue: QueuePayments, MovesMoney: true},
	{Name: payments.VoidKind, Provider: Stripe, Queue: QueuePayments, MovesMoney: true},
	{Name: payments.ReturnKind, Provider: Stripe, Queue: QueuePayments, MovesMoney: true},
	{Name: payments.ShipmentKind, Queue: QueuePayments, AbandonAtOnce: true},
	{Name: payments.EventKind, Provider: Stripe, Queue: QueuePayments, AbandonAtOnce: true},
	{Name: payments.EventRetryKind, Provider: Stripe, Queue: QueuePayments, AbandonAtOnce: true},
	{Name: requests.RequestKind, Queue: QueuePayments, AbandonAtOnce: true},
	{Name: requests.FormKind, Queue: QueuePayments, AbandonAtOnce: true},
	{Name: webhooks.DeliveryKind, Provider: Endpoint, Queue: QueueWebhooks, AbandonAtOnce: true},
	{Name: webhooks.NoticeKind, Provider: Mail, Queue: QueueEmail, AbandonAtOnce: true},
	{Name: receipts.Kind, Provider: Mail, Queue: QueueEmail, AbandonAtOnce: true},
}

// checkKinds returns an error that names each kind that is declared twice.
func checkKinds(declared []Kind) (err error) {
	for i, k := range declared {
		if slices.ContainsFunc(declared[:i], func(o Kind) bool { return o.Name == k.Name }) {
			err = errors.Join(err, fmt.Errorf("the kind %q is declared twice in internal/effects/kinds.go", k.Name))
		}
	}
	return err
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

// Queues returns the name of each kind's queue, by the kind's name.
func Queues() map[string]string {
	queues := map[string]string{}
	for _, k := range kinds {
		queues[k.Name] = string(cmp.Or(k.Queue, QueueEffects))
	}
	return queues
}
