package oncetest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

type payout struct{ Invoice string }

func payoutID(p payout) once.ID { return once.ID{"invoice": p.Invoice} }

var (
	payouts = once.NewKind[payout, string]("payout", payoutID)
	notices = once.NewKind[payout, string]("notice", payoutID)
)

// service pays an invoice and debits an account. It is correct, until a test replaces one of its parts.
type service struct {
	t        *testing.T
	env      *oncetest.Env
	provider *oncetest.Server
	due      time.Time

	start   func() // if set, it replaces the handler of payouts, and goes to Env.Start
	request func(ctx context.Context) error
	handle  func(ctx context.Context, op *once.Op, p payout) (string, error)
	step    once.Step[string]
	// respond turns the provider's answer into the result of Send.
	respond func(status int, err error) error
	// assert is the guide's assertion: one effect at the provider.
	assert func()
}

// testService returns a user's test of the service, after change has been applied to it.
func testService(change func(*service)) func(*testing.T, *oncetest.Env) {
	return func(t *testing.T, env *oncetest.Env) {
		env.Exec(`
			CREATE TABLE accounts AS SELECT 1000 AS balance;
			CREATE TABLE invoices (id serial PRIMARY KEY, name text UNIQUE, issued_at timestamptz DEFAULT now());
			CREATE TYPE stage AS ENUM ('open', 'paid');
			CREATE TABLE bills (
				paid boolean DEFAULT false, stage stage DEFAULT 'open', note text DEFAULT '', tags text[] DEFAULT '{}',
				details jsonb DEFAULT '{}', paid_at timestamptz, paid_unix bigint DEFAULT 0
			);
			INSERT INTO bills DEFAULT VALUES`)
		s := &service{t: t, env: env, provider: env.NewServer(nil), due: env.Now(), respond: requireOK}
		s.request = func(ctx context.Context) error { return s.enqueue(ctx, "inv_1", s.due) }
		s.handle = s.pay
		s.step = once.Step[string]{Name: "send", Send: func(ctx context.Context, call *once.CallInfo) (string, error) {
			return "sent", s.respond(s.post(ctx, call.Key, "100"))
		}}
		s.assert = func() { require.Len(t, s.provider.Effects(), 1) }
		change(s)

		payouts.Handle(env.Client, s.handle)
		if s.start != nil {
			env.Start(s.start)
		}
		env.Do(s.request)
		s.assert()
	}
}

func (s *service) enqueue(ctx context.Context, invoice string, due time.Time) error {
	_, err := payouts.Enqueue(ctx, s.env.Client, payout{invoice}, &once.Options{RunAt: due})
	return err
}

const debit = `UPDATE accounts SET balance = balance - 100`

func (s *service) pay(ctx context.Context, op *once.Op, _ payout) (string, error) {
	execOnCommit(op, debit)
	return once.Call(ctx, op, s.step)
}

func execOnCommit(op *once.Op, sql string, args ...any) {
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, sql, args...)
		return err
	})
}

// readID makes the step return the provider's ID. unreadable replaces the error from reading the response's body.
func (s *service) readID(unreadable func(error) error) {
	s.step.Send = func(ctx context.Context, call *once.CallInfo) (string, error) {
		response, err := s.do(ctx, http.MethodPost, "/payouts", call.Key, "100")
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		if err := requireOK(response.StatusCode, nil); err != nil {
			return "", err
		}
		var created struct{ ID string }
		if err := json.NewDecoder(response.Body).Decode(&created); err != nil {
			return "", unreadable(err)
		}
		return created.ID, nil
	}
}

func (s *service) post(ctx context.Context, key, body string) (int, error) {
	return s.send(ctx, http.MethodPost, "/payouts", key, body)
}

func (s *service) send(ctx context.Context, method, path, key, body string) (int, error) {
	response, err := s.do(ctx, method, path, key, body)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func (s *service) do(ctx context.Context, method, path, key, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, s.provider.URL+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Idempotency-Key", key)
	return s.env.HTTPClient().Do(request)
}

func requireOK(status int, err error) error {
	if err == nil && status != http.StatusOK {
		return fmt.Errorf("status %d", status)
	}
	return err
}

func (s *service) lookup(ctx context.Context, call *once.CallInfo) (string, bool, error) {
	status, err := s.send(ctx, http.MethodGet, "/payouts?idempotency_key="+call.Key, "", "")
	if status == http.StatusNotFound {
		return "", false, nil
	}
	return "sent", true, requireOK(status, err)
}

// notifyAfterward makes the payout enqueue a notice, which is due at the time that runAt returns.
func (s *service) notifyAfterward(runAt func() time.Time) {
	notices.Handle(s.env.Client, func(ctx context.Context, op *once.Op, _ payout) (string, error) {
		return once.Call(ctx, op, once.Step[string]{Name: "notify", Send: s.step.Send})
	})
	s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			_, err := notices.EnqueueTx(ctx, s.env.Client, tx, p, &once.Options{RunAt: runAt()})
			return err
		})
		return s.pay(ctx, op, p)
	}
	s.assert = func() { require.Len(s.t, s.provider.Effects(), 2) }
}

// chargeInstead makes the service charge a card through Stripe, after change has been applied to the payment.
func (s *service) chargeInstead(change func(*oncestripe.Payment)) {
	sim := stripesim.Start(s.t)
	s.env.Connect(sim)
	stripe, err := oncestripe.New(sim.Key, "test", &oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()})
	require.NoError(s.t, err)
	s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
		payment := oncestripe.Payment{
			ID: p.Invoice, Since: s.due, Amount: 900, Currency: "usd", PaymentMethod: "pm_card_visa",
		}
		change(&payment)
		_, err := stripe.Charge(ctx, op, payment)
		return "", err
	}
	s.assert = func() { require.Len(s.t, sim.Charges(), 1) }
}
