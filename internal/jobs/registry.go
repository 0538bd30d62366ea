package jobs

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/riverqueue/river"

	"once"
	"once/onceriver"
	"shop/internal/effects"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/reconcile"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/webhooks"
)

const (
	queuePayments    = string(effects.QueuePayments)
	queueEmail       = string(effects.QueueEmail)
	queueMaintenance = "maintenance"
)

// Services do the work of the jobs.
type Services struct {
	Payments   *payments.Service
	Events     *payments.Events
	Reconciler *reconcile.Reconciler
	Monitor    *verify.Monitor
	Receipts   *receipts.Service
	Webhooks   *webhooks.Service
}

func (s Services) register(client *once.Client) {
	s.Payments.Register(client)
	s.Events.Register(client)
	s.Receipts.Register(client)
	s.Webhooks.Register(client)
}

// checkHandlers returns an error that names each routed kind that client could not run.
func checkHandlers(client *once.Client, routes effects.Routes) (err error) {
	for _, r := range routes.All() {
		if !client.Driver().HasHandler(r.Kind()) {
			err = errors.Join(err, fmt.Errorf("%s has no handler; register one in internal/app/effects.go", r))
		}
	}
	return err
}

// jobRoutes lists the topics that call for a job but no new operation. Package effects has all other topics, and
// the relay parks a message whose topic is in neither list.
var jobRoutes = map[outbox.Topic]func(outbox.Message) (river.JobArgs, error){
	payments.TopicCheck:             checkOperation,
	payments.TopicSyncIntent:        syncFromStripe,
	payments.TopicSyncAuthorization: syncFromStripe,
	payments.TopicSyncDispute:       syncFromStripe,
}

// checkOperation returns a job that calls once.Client.Wake. The relay does not call it, because a locked operation
// would hold up other messages.
func checkOperation(m outbox.Message) (river.JobArgs, error) {
	var check payments.Check
	err := json.Unmarshal(m.Payload, &check)
	kind := cmp.Or(check.Kind, payments.ChargeKind)
	return onceriver.Args{Key: check.OpKey, OpKind: kind, Early: true, Traceparent: m.Traceparent}, err
}

func syncFromStripe(m outbox.Message) (river.JobArgs, error) {
	args := syncArgs{Topic: m.Topic, Traceparent: m.Traceparent}
	err := json.Unmarshal(m.Payload, &args.Request)
	return args, err
}
