package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
)

func TestSteps_AreNotPassedOverByAnotherBranch(t *testing.T) {
	t.Parallel()
	type effect struct {
		endpoint string
		intent   *stripe.PaymentIntentParams
		act      action
	}
	drop := func(_ any, err error) error { return err }
	const intents = "POST /v1/payment_intents/{id}/"
	effects := map[string]effect{
		"charge": {intents + "confirm", held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			return drop(c.Charge(ctx, op, Payment{
				ID: "inv_1", Amount: 500, Currency: "usd", PaymentMethod: "pm_card_visa", Since: op.CreatedAt,
			}))
		}},
		"capture": {intents + "capture", held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			return drop(c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 1800}))
		}},
		"void": {intents + "cancel", held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			return drop(c.Void(ctx, op, id))
		}},
		"refund": {createRefund, paid, refund500},
	}
	transfer := func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		return drop(c.Create(ctx, op, transferOf(900)))
	}
	nothing := func(context.Context, *Client, *once.Op, string) error { return nil }

	// check loses the response to the first branch's request, and then takes the others.
	check := func(t *testing.T, intent *stripe.PaymentIntentParams, endpoint string, first action, others ...action) {
		t.Parallel()
		branch := first
		s := start(t, intent, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			return branch(ctx, c, op, id)
		})
		s.sim.TopUp(2000, "usd")
		s.sim.FailNext(endpoint, "drop_after")
		require.Equal(t, once.Waiting, s.run().State)

		s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			if r.Method == http.MethodPost {
				t.Errorf("sent %s", r.URL.Path)
				return nil, errors.ErrUnsupported
			}
			return next.RoundTrip(r)
		})
		for _, branch = range others {
			require.Equal(t, once.ReasonStepSkipped, s.run().Reason)
		}
		branch = first
		require.True(t, s.run().Succeeded())
	}
	for name, e := range effects {
		t.Run(name+" first", func(t *testing.T) { check(t, e.intent, e.endpoint, e.act, transfer, nothing) })
		t.Run(name+" second", func(t *testing.T) { check(t, e.intent, createTransfer, transfer, e.act) })
	}
}

func TestSteps_AreNotPassedOverAfterAnAbandonIsUndone(t *testing.T) {
	t.Parallel()
	var released bool
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		_, err := c.Create(ctx, op, transferOf(900))
		if err == nil && released {
			_, err = c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 1800})
		} else if err == nil {
			_, err = once.Call(ctx, op, once.Step[bool]{
				Name: "debit", Send: func(context.Context, *once.CallInfo) (bool, error) { return true, nil },
			})
		}
		return cmp.Or(err, once.Snooze(time.Hour))
	})
	s.sim.TopUp(2000, "usd")
	s.run()
	released = true
	require.Equal(t, once.ReasonAbandoned, s.abandon().Reason)

	require.Equal(t, once.ReasonStepSkipped, s.operate(onceadmin.Commands.Retry, nil).Reason)
	intent, err := s.sim.API.PaymentIntents.Get(s.intent, nil)
	require.NoError(t, err)
	require.Zero(t, intent.AmountReceived)
}

func TestSteps_AreBlockedAfterAChargeThatHasNotSucceeded(t *testing.T) {
	t.Parallel()
	for card, want := range map[string]once.State{"": once.Stuck, declinedCard: once.Stuck, secureCard: once.Waiting} {
		s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			_, _ = c.Charge(ctx, op, Payment{
				ID: "inv_1", Amount: 500, Currency: "usd", PaymentMethod: card, Since: op.CreatedAt,
				ReturnURL: "https://example.com",
			})
			_, err := c.Create(ctx, op, transferOf(900))
			return err
		})
		s.sim.TopUp(2000, "usd")
		op := s.run()
		require.Equal(t, want, op.State, card)
		require.Equal(t, want == once.Stuck, op.Reason == once.ReasonInvalidStep, card)
		require.Equal(t, once.Done, s.abandon().State, card)
		require.Empty(t, s.sim.Transfers())
	}
}

func TestSteps_AnAbandonedChargeIsCanceledEvenIfItsErrorIsIgnored(t *testing.T) {
	t.Parallel()
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, _ = c.Charge(ctx, op, Payment{
			ID: "inv_1", Amount: 500, Currency: "usd", PaymentMethod: goodCard, Since: op.CreatedAt,
		})
		return nil
	})
	require.Equal(t, once.Canceled, s.abandon().Outcome)
}

func TestSteps_AreBlockedAfterInvalidParameters(t *testing.T) {
	t.Parallel()
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		_, _ = c.Create(ctx, op, CreateParams{Name: "without-a-path"})
		_, err := c.Void(ctx, op, id)
		return err
	})
	require.Equal(t, once.ReasonInvalidParams, s.run().Reason)
}

func TestSteps_ACreateThatCannotRereadItsObjectHasFailed(t *testing.T) {
	t.Parallel()
	tries, result := 1, once.Snooze(0)
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		for range tries {
			_, _ = c.Create(ctx, op, transferOf(900))
		}
		return result
	})
	s.sim.TopUp(2000, "usd")
	s.run()

	result = nil
	s.sim.FailNext("", "rate_limit")
	require.Equal(t, once.Waiting, s.run().State)

	tries = 2
	s.sim.FailNext("", "rate_limit")
	require.True(t, s.run().Succeeded())
	require.Len(t, s.sim.Transfers(), 1)
}

func TestSteps_AfterTheHandlerHasReturnedLeaveTheOpAlone(t *testing.T) {
	t.Parallel()
	var steps sync.WaitGroup
	errs := make([]error, 5)
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		op.OnCommit(func(context.Context, pgx.Tx) error { // the race detector sees any use of op from here on
			steps.Go(func() { _, errs[0] = c.Create(ctx, op, customer) })
			steps.Go(func() { _, errs[1] = c.Charge(ctx, op, Payment{ID: "inv_1", Customer: "cus_1"}) })
			steps.Go(func() { _, errs[2] = c.Capture(ctx, op, CaptureParams{PaymentIntent: id}) })
			steps.Go(func() { _, errs[3] = c.Void(ctx, op, id) })
			steps.Go(func() { errs[4] = refund500(ctx, c, op, id) })
			return nil
		})
		return nil
	})
	s.run()
	steps.Wait()
	for _, err := range errs {
		require.ErrorContains(t, err, "its handler had returned")
	}
}

func TestStore_KeepsAHandlersValuesApartFromTheLibrarys(t *testing.T) {
	t.Parallel()
	var loaded string
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		op.Store(refundCheckpointName, "re_other")
		return cmp.Or(op.Load("note", &loaded), op.Save(ctx), refund500(ctx, c, op, id))
	})
	s.Exec(`UPDATE operations SET checkpoint = '{"note": "from 0.3.0"}'`)
	s.migrateAgain()

	require.True(t, s.run().Succeeded())
	require.Len(t, s.sim.Refunds(), 1)
	require.Equal(t, "from 0.3.0", loaded)
}
