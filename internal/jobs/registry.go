package jobs

import (
	"encoding/json"

	"github.com/riverqueue/river"

	"once"
	"once/onceriver"
	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/reconcile"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/webhooks"
)

// Separate queues prevent head-of-line blocking: a slow mail server or merchant cannot delay payments.
const (
	queuePayments    = river.QueueDefault
	queueEmail       = "email"
	queueWebhooks    = "webhooks"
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
	Actions    *actions.Service
}

// registry maps each operation kind to its queue and handler.
var registry = map[string]struct {
	queue   string
	handler func(Services) once.Handler
}{
	payments.ChargeKind:   {queuePayments, func(s Services) once.Handler { return s.Payments.Charge }},
	payments.CaptureKind:  {queuePayments, func(s Services) once.Handler { return s.Payments.Capture }},
	payments.VoidKind:     {queuePayments, func(s Services) once.Handler { return s.Payments.Void }},
	payments.RefundKind:   {queuePayments, func(s Services) once.Handler { return s.Payments.Refund }},
	payments.ReturnKind:   {queuePayments, func(s Services) once.Handler { return s.Payments.ReturnOrphan }},
	payments.ShipmentKind: {queuePayments, func(s Services) once.Handler { return s.Payments.Ship }},
	payments.EventKind:    {queuePayments, func(s Services) once.Handler { return s.Events.Handle }},

	receipts.Kind:         {queueEmail, sendEmail},
	receipts.ChargeKind:   {queueEmail, sendEmail},
	receipts.RefundKind:   {queueEmail, sendEmail},
	receipts.FailureKind:  {queueEmail, sendEmail},
	receipts.ShipmentKind: {queueEmail, sendEmail},
	receipts.ResendKind:   {queueEmail, sendEmail},
	receipts.ReminderKind: {queueEmail, sendEmail},
	webhooks.NoticeKind:   {queueEmail, func(s Services) once.Handler { return s.Webhooks.SendNotice }},

	webhooks.DeliveryKind: {queueWebhooks, deliverWebhook},
	actions.BulkKind:      {queueMaintenance, func(s Services) once.Handler { return s.Actions.RunBulk }},
}

func sendEmail(s Services) once.Handler { return s.Receipts.Send }

func deliverWebhook(s Services) once.Handler {
	return (&fairDelivery{webhooks: s.Webhooks}).deliver
}

// A route adds the work that a message calls for to a batch.
type route func(b *batch, m outbox.Message) error

// routes lists every outbox topic. The relay parks a message with any other topic.
var routes = map[outbox.Topic]route{
	orders.TopicPlaced:             plan(payments.ChargeSpec),
	payments.TopicRetry:            plan(payments.RetrySpec),
	payments.TopicChargeRequested:  plan(payments.AdditionalChargeSpec),
	payments.TopicCaptureRequested: plan(payments.CaptureSpec),
	payments.TopicVoidRequested:    plan(payments.VoidSpec),
	payments.TopicRefundRequested:  plan(payments.RefundSpec),

	orders.TopicPaid:           plan(receipts.PaymentSpec),
	payments.TopicCharged:      plan(receipts.ChargeSpec),
	payments.TopicRefunded:     plan(receipts.RefundSpec),
	payments.TopicRefundFailed: planIf(receipts.FailureSpec),
	receipts.TopicResend:       plan(receipts.ResendSpec),
	webhooks.TopicRedelivery:   plan(webhooks.RedeliverySpec),
	webhooks.TopicDisabled:     plan(webhooks.NoticeSpec),

	payments.TopicShipmentRequested: plan(payments.ShipmentSpec),
	orders.TopicShipped:             plan(receipts.ShipmentSpec),

	payments.TopicCheck:             checkCharge,
	payments.TopicSyncRefunds:       syncFromStripe,
	payments.TopicSyncAuthorization: syncFromStripe,
	payments.TopicSyncDispute:       syncFromStripe,

	orders.TopicAuthorized:      publishOnly,
	orders.TopicPaymentFailed:   publishOnly,
	orders.TopicNeedsReview:     publishOnly,
	orders.TopicCanceled:        publishOnly,
	orders.TopicExpired:         publishOnly,
	payments.TopicChargeFailed:  publishOnly,
	payments.TopicCaptured:      publishOnly,
	payments.TopicCaptureFailed: publishOnly,
	payments.TopicVoided:        publishOnly,
	payments.TopicVoidFailed:    publishOnly,
	payments.TopicDisputeOpened: publishOnly,
	payments.TopicDisputeClosed: publishOnly,
}

// plan routes a message to the operation that specOf derives from its payload.
func plan(specOf func(payload []byte) (once.Spec, error)) route {
	return planIf(func(payload []byte) (once.Spec, bool, error) {
		spec, err := specOf(payload)
		return spec, true, err
	})
}

// planIf is plan for a topic on which only some messages need an operation.
func planIf(specOf func(payload []byte) (once.Spec, bool, error)) route {
	return func(b *batch, m outbox.Message) error {
		spec, needed, err := specOf(m.Payload)
		if err != nil || !needed {
			return err
		}
		spec.CreatedAt = m.CreatedAt // a restore may have erased an earlier dispatch of this message
		spec.Traceparent = m.Traceparent
		b.specs = append(b.specs, spec)
		return nil
	}
}

// checkCharge wakes a charge before its retry is due.
func checkCharge(b *batch, m outbox.Message) error {
	var check payments.Check
	if err := json.Unmarshal(m.Payload, &check); err != nil {
		return err
	}
	args := onceriver.Args{Key: check.OpKey, OpKind: payments.ChargeKind, Early: true, Traceparent: m.Traceparent}
	b.jobs = append(b.jobs, river.InsertManyParams{Args: args})
	return nil
}

func syncFromStripe(b *batch, m outbox.Message) error {
	args := syncArgs{Topic: m.Topic, Traceparent: m.Traceparent}
	if err := json.Unmarshal(m.Payload, &args.Request); err != nil {
		return err
	}
	b.jobs = append(b.jobs, river.InsertManyParams{Args: args})
	return nil
}

// publishOnly is for topics that only produce merchant webhook events.
func publishOnly(*batch, outbox.Message) error { return nil }
