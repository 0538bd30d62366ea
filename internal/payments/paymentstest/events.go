package paymentstest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// Events returns a new event receiver, as another process would have.
func (f *Fixture) Events() *payments.Events {
	return payments.NewEvents(f.Pool, f.Ops, f.Installation, f.Log)
}

// Receive delivers an event and returns its operation. The ID is optional.
func (f *Fixture) Receive(e stripe.Event) once.Operation {
	f.T.Helper()
	e.ID = cmp.Or(e.ID, fmt.Sprint("evt_", rand.Int64()))
	require.NoError(f.T, f.Events().Receive(f.T.Context(), e))
	key, err := payments.EventKey(e.ID)
	require.NoError(f.T, err)
	return f.Op(key)
}

// StripeEvents returns the account's latest 100 payment events, newest first.
func (f *Fixture) StripeEvents() (events []stripe.Event) {
	f.T.Helper()
	var list struct{ Data []json.RawMessage }
	f.API(http.MethodGet, "/v1/events?limit=100&"+url.Values{"types[]": stripe.EventTypes}.Encode(), nil, &list)
	for _, data := range list.Data {
		e, err := stripe.ParseListedEvent(data)
		require.NoError(f.T, err)
		events = append(events, e)
	}
	return events
}

// Notify delivers an event about a PaymentIntent and runs the syncs that it requests.
func (f *Fixture) Notify(eventType, intentID string) {
	f.T.Helper()
	f.Receive(stripe.Event{Type: eventType, PaymentIntent: intentID})
	f.RunSyncs()
}

// RunSyncs runs the requested status checks and syncs until there are none left, as the workers would. A sync that
// must wait is retried after the others, and stays in the outbox if it still must.
func (f *Fixture) RunSyncs() {
	f.T.Helper()
	waiting := []int64{}
	for ctx := f.T.Context(); ; {
		var (
			id      int64
			topic   outbox.Topic
			check   payments.Check
			request payments.SyncRequest
		)
		err := f.Pool.QueryRow(ctx, `
			UPDATE outbox_messages
			SET dispatched_at = clock_timestamp()
			WHERE id = (
				SELECT min(id)
				FROM outbox_messages
				WHERE dispatched_at IS NULL AND topic ~ 'sync_|check_' AND id <> ALL($1)
			)
			RETURNING id, topic, payload, payload`, waiting).Scan(&id, &topic, &check, &request)
		if errors.Is(err, pgx.ErrNoRows) {
			return
		}
		switch topic {
		case payments.TopicCheck:
			if err = f.Ops.Wake(ctx, check.OpKey); err == nil && f.Op(check.OpKey).State == once.Pending {
				_, err = f.Ops.Run(ctx, check.OpKey, nil)
			}
		case payments.TopicSyncIntent:
			err = f.Service.SyncIntent(ctx, request.PaymentIntent)
		case payments.TopicSyncAuthorization:
			err = f.Service.SyncAuthorization(ctx, request.PaymentIntent)
		case payments.TopicSyncDispute:
			err = f.Service.SyncDispute(ctx, request)
		}
		if errors.Is(err, payments.ErrNotRecorded) ||
			topic != payments.TopicCheck && errors.Is(err, once.ErrLeaseHeld) {
			f.Exec(`UPDATE outbox_messages SET dispatched_at = NULL WHERE id = $1`, id)
			waiting = append(waiting, id)
			continue
		}
		waiting = waiting[:0]
		if !once.IsSkipped(err) { // a concurrent call may have claimed the check
			require.NoError(f.T, err)
		}
	}
}

// LoseResponse runs an operation whose request to endpoint takes effect but gets no response.
func (f *Fixture) LoseResponse(key once.Key, endpoint string) once.Operation {
	f.T.Helper()
	f.Fault("html_502_with_effect", endpoint, 1)
	op := f.Run(key)
	require.True(f.T, op.OutcomeUnknown)
	return op
}

// PayInStripe creates and confirms a PaymentIntent of $7.77 that belongs to the installation but to no order, and
// returns its ID. overrides is a query string of other parameters.
func (f *Fixture) PayInStripe(overrides string) string {
	f.T.Helper()
	form := url.Values{
		"amount": {"777"}, "currency": {"usd"}, "confirm": {"true"},
		"payment_method": {Visa}, "payment_method_types[]": {"card"},
		"metadata[installation]": {f.Installation.ID},
	}
	extra, err := url.ParseQuery(overrides)
	require.NoError(f.T, err)
	maps.Copy(form, extra)

	var intent struct{ ID string }
	f.API(http.MethodPost, "/v1/payment_intents", form, &intent)
	return intent.ID
}

// DisputeID returns the ID of a PaymentIntent's only dispute.
func (f *Fixture) DisputeID(intentID string) string {
	f.T.Helper()
	var list struct{ Data []struct{ ID string } }
	f.API(http.MethodGet, "/v1/disputes?payment_intent="+intentID, nil, &list)
	require.Len(f.T, list.Data, 1)
	return list.Data[0].ID
}

// Orphans returns the unresolved orphan payments.
func (f *Fixture) Orphans() []payments.OrphanPayment {
	f.T.Helper()
	orphans, err := payments.OrphanPayments(f.T.Context(), f.Pool, payments.ExceptionFilter{Limit: 100})
	require.NoError(f.T, err)
	return orphans
}

// Reviews returns the unresolved reviews.
func (f *Fixture) Reviews() []payments.Review {
	f.T.Helper()
	reviews, err := payments.Reviews(f.T.Context(), f.Pool, payments.ExceptionFilter{Limit: 100})
	require.NoError(f.T, err)
	return reviews
}

// Exceptions counts the unresolved exceptions.
func (f *Fixture) Exceptions() payments.Exceptions {
	f.T.Helper()
	open, err := payments.OpenExceptions(f.T.Context(), f.Pool)
	require.NoError(f.T, err)
	return open
}

// Debts returns the refunds that are owed.
func (f *Fixture) Debts() []payments.Debt {
	f.T.Helper()
	debts, err := payments.Debts(f.T.Context(), f.Pool, payments.ExceptionFilter{Limit: 100})
	require.NoError(f.T, err)
	return debts
}

// Settle marks a PaymentIntent as settled, as an operator would from a current page.
func (f *Fixture) Settle(intent string, repaid int64) (s payments.Settlement, err error) {
	ctx := f.T.Context()
	shown, err := payments.FindUnsettled(ctx, f.Pool, intent)
	if err != nil {
		return s, err
	}
	err = postgres.InTx(ctx, f.Pool, func(tx pgx.Tx) (err error) {
		s, err = payments.Settle(ctx, tx, payments.SettleRequest{
			PaymentIntent: intent, Version: shown.Version, Repaid: repaid, Note: "agreed by phone", Actor: "ada",
		})
		return err
	})
	return s, err
}
