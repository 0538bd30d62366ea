package guide

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

// Each function below holds one fragment of the guide, and takes the variables that it assumes. None of them runs.

func use(...any) {}

func _(op *once.Op, r struct{ Appointment string }) {
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `UPDATE appointments SET reminded = true WHERE id = $1`, r.Appointment)
		return err
	})
}

func _(provider interface {
	FindByReference(context.Context, string) (string, bool, error)
}) once.Step[string] {
	return once.Step[string]{
		Lookup: func(ctx context.Context, call *once.CallInfo) (id string, found bool, err error) {
			return provider.FindByReference(ctx, call.Key)
		},
	}
}

func _(secretKey string) {
	var since = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) // just after the rollout that added these routes
	payments, err := oncestripe.New(secretKey, os.Getenv("INSTALLATION"), &oncestripe.Config{
		AllowReadBack: os.Getenv("ALLOW_READ_BACK") == "true",
	})
	use(since, payments, err)
}

type invoice struct {
	Subscription, Month, Customer, Card string
	Amount                              int64
}

func _(ctx context.Context, op *once.Op, secretKey string, in invoice) (string, error) {
	payments, err := oncestripe.New(secretKey, "billing-prod", nil)
	if err != nil {
		return "", err
	}

	paid, err := payments.Charge(ctx, op, oncestripe.Payment{
		ID:       in.Subscription + "/" + in.Month, // the same for every card tried
		Customer: in.Customer, PaymentMethod: in.Card, Amount: in.Amount, Currency: "usd", OffSession: true,
	})
	if err != nil {
		return "", err
	}
	return paid.ID, nil
}

//nolint:ineffassign,staticcheck // the guide lists these calls side by side
func _(ctx context.Context, op *once.Op, payments *oncestripe.Client, id string, amount int64) {
	intent, err := payments.Capture(ctx, op, oncestripe.CaptureParams{PaymentIntent: id, Amount: amount})
	intent, err = payments.Void(ctx, op, id)
	refund, err := payments.Refund(ctx, op, oncestripe.RefundParams{PaymentIntent: id, Amount: amount})
	use(intent, refund, err)
}

func _(payment *oncestripe.Payment, refund *oncestripe.RefundParams, host, email string) {
	payment.CreateParams = oncestripe.Params{"transfer_data[destination]": host, "application_fee_amount": "180"}
	payment.ConfirmParams = oncestripe.Params{"receipt_email": email} // may differ between cards, unlike CreateParams
	refund.Extra = oncestripe.Params{"reverse_transfer": "true"}      // a capture has Extra too
}

var Pay once.Kind[invoice, string]

func _(w http.ResponseWriter, r *http.Request, client *once.Client, payments *oncestripe.Client, key once.Key) error {
	ctx, cancel := context.WithTimeout(r.Context(), 20*time.Second) // the charge goes on after that
	defer cancel()
	action, err := payments.NextAction(ctx, client, key)
	if err != nil {
		return err
	}
	if action != nil { // 3D Secure
		http.Redirect(w, r, action.RedirectURL, http.StatusSeeOther)
		return nil
	}
	id, err := Pay.Wait(ctx, client, key) // a decline is a *once.FinalError
	use(id)
	return err
}

func _(
	ctx context.Context, payments *oncestripe.Client, client *once.Client, mux *http.ServeMux, signingSecret string,
) error {
	events, err := payments.ReceiveEvents(ctx, client) // and your routes, if any
	if err != nil {
		return err
	}
	webhook, err := events.Webhook(signingSecret)
	if err != nil {
		return err
	}
	mux.Handle("POST /webhooks/stripe", webhook)
	return nil
}

func _(t *testing.T, env *oncetest.Env, schema string) {
	sim := stripesim.Start(t)
	env.Connect(sim) // shares the clock, and lets requests fail
	env.Exec(schema) // your own tables
	payments, err := oncestripe.New(sim.Key, "test", &oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()})
	require.NoError(t, err)
	use(payments)
}

func _(
	t *testing.T, env *oncetest.Env, sim *stripesim.Sim, payments *oncestripe.Client, planOf func(string) string,
	newService func(*pgxpool.Pool, *once.Client, *oncestripe.Client) struct{ webhook http.Handler },
) {
	var webhook http.Handler
	env.Start(func() { webhook = newService(env.Pool, env.Client, payments).webhook })
	deliver := func(context.Context) error { return sim.DeliverWebhooks(webhook, "/") }

	metadata := map[string]any{"account": "ada", "credits": "1000", "installation": "test"}
	subscription := func(id, status string) map[string]any {
		return map[string]any{"id": id, "customer": "cus_1", "status": status, "metadata": metadata}
	}

	sim.Emit("customer.subscription.created", subscription("sub_1", "active"))
	sim.Emit("invoice.paid", map[string]any{
		"id": "in_1", "customer": "cus_1", "billing_reason": "subscription_create", "amount_paid": 2000,
		"parent": map[string]any{"subscription_details": map[string]any{"metadata": metadata}},
	})
	env.Do(deliver)
	require.Equal(t, "pro", planOf("ada")) // a query of your own table
	sim.Emit("customer.subscription.deleted", subscription("sub_1", "canceled"))
	env.Do(deliver)
	require.Equal(t, "free", planOf("ada"))
	sim.Emit("customer.subscription.created", subscription("sub_2", "active"))
	env.Do(deliver)
	require.Equal(t, "pro", planOf("ada"))
}

func _[P any](ctx context.Context, client *once.Client, tx pgx.Tx, reminder P, due time.Time) {
	var Remind once.Kind[P, string]
	key, err := Remind.EnqueueTx(ctx, client, tx, reminder, &once.Options{RunAt: due})
	use(key, err)
}

func _(s *service, pool *pgxpool.Pool, r *http.Request, customerID string) {
	ctx, cancel := context.WithTimeout(r.Context(), 3*time.Second)
	defer cancel()
	if err := s.events.SyncAndWait(ctx, "plan", customerID); err != nil {
		slog.Info("showing the stored plan", "error", err)
	}
	var plan *string // ctx may have expired by now, so the query uses the request's context
	err := pool.QueryRow(r.Context(), `SELECT plan FROM accounts WHERE customer = $1`, customerID).Scan(&plan)
	use(err)
}

func _(secretKey string) (*oncestripe.Client, error) {
	payments, err := oncestripe.New(secretKey, os.Getenv("INSTALLATION"), nil)
	return payments, err
}
