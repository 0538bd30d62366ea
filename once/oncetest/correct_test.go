//go:build slow

package oncetest_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

func TestRun_PassesCorrectVariants(t *testing.T) {
	for name, change := range map[string]func(*service){
		"Lookup without RunAt": func(s *service) { s.step.Lookup, s.due = s.lookup, time.Time{} },
		"Lookup with RunAt from the real clock": func(s *service) {
			s.step.Lookup = s.lookup
			s.request = func(ctx context.Context) error { return s.enqueue(ctx, "inv_1", time.Now()) }
		},
		"scheduled":      func(s *service) { s.due = s.due.AddDate(0, 0, 30) },
		"follow-up":      func(s *service) { s.notifyAfterward(func() time.Time { return s.due }) },
		"short key life": func(s *service) { s.env.KeyLifetime, s.step.KeyLifetime = 10*time.Minute, 10*time.Minute },
		"two steps": func(s *service) {
			s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
				if _, err := once.Call(ctx, op, once.Step[string]{Name: "reserve", Send: s.step.Send}); err != nil {
					return "", err
				}
				return s.pay(ctx, op, p)
			}
			s.assert = func() { require.Len(s.t, s.provider.Effects(), 2) }
		},
		"two requests": func(s *service) {
			s.assert = func() {
				s.env.Do(func(ctx context.Context) error { return s.enqueue(ctx, "inv_2", s.due) })
				require.Len(s.t, s.provider.Effects(), 2)
			}
		},
		"stops for an operator": func(s *service) {
			s.respond = func(status int, err error) error {
				if err := requireOK(status, err); err != nil {
					return once.MarkStuck(err)
				}
				return nil
			}
		},
		"declined": func(s *service) {
			s.provider = s.env.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusPaymentRequired)
			}))
			s.respond = func(status int, err error) error {
				if status == http.StatusPaymentRequired {
					return once.Decline(nil)
				}
				return requireOK(status, err)
			}
			s.assert = func() { require.Empty(s.t, s.provider.Effects()) }
		},
		"expects to be stuck": func(s *service) {
			s.env.ExpectStuck = true
			s.handle = func(ctx context.Context, op *once.Op, _ payout) (string, error) {
				if _, err := once.Call(ctx, op, s.step); err != nil {
					return "", err
				}
				return "", once.MarkStuck(errors.New("needs a review"))
			}
		},
		"stores generated values": storeGeneratedValues,
		"stores a PaymentIntent": func(s *service) {
			sim := stripesim.Start(s.t)
			s.env.Connect(sim)
			stripe, err := oncestripe.New(sim.Key, "test",
				&oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()})
			require.NoError(s.t, err)
			s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
				paid, err := stripe.Charge(ctx, op, oncestripe.Payment{
					ID: p.Invoice, Since: s.due, Amount: 900, Currency: "usd", PaymentMethod: "pm_card_visa",
				})
				if err != nil {
					return "", err
				}
				execOnCommit(op, `UPDATE bills SET note = $1, details = $2`, paid.ID, paid)
				return paid.ID, nil
			}
			s.assert = func() { require.Len(s.t, sim.Charges(), 1) }
		},
		"counts its attempts": func(s *service) {
			s.env.IgnoreTables, s.env.IgnoreKinds = []string{"bills.details"}, []string{payouts.Name()}
			s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
				execOnCommit(op, `UPDATE bills SET details = jsonb_build_object('claims', $1::bigint)`,
					op.Claims)
				_, err := s.pay(ctx, op, p)
				return fmt.Sprint(op.Claims), err
			}
		},
		"logs its attempts": func(s *service) {
			s.env.IgnoreTables = []string{"invoices"}
			s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
				if _, err := s.env.Pool.Exec(ctx, `INSERT INTO invoices DEFAULT VALUES`); err != nil {
					return "", err
				}
				return s.pay(ctx, op, p)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			oncetest.Run(t, testService(change))
		})
	}
}

// storeGeneratedValues makes the service pay two invoices, in an order that faults change, and store IDs and times.
func storeGeneratedValues(s *service) {
	s.env.Exec(`
		CREATE TABLE receipts (
			number bigserial, invoice text, reference text, code text, balance int, details jsonb,
			label text GENERATED ALWAYS AS ('Receipt ' || number::text) STORED,
			token uuid DEFAULT gen_random_uuid(),
			salt bytea DEFAULT uuid_send(gen_random_uuid()),
			lottery bigint DEFAULT random() * 1e15,
			written timestamptz DEFAULT CURRENT_TIMESTAMP,
			day date DEFAULT now(),
			weekday text DEFAULT to_char(now(), 'FMDay'),
			valid tstzrange DEFAULT tstzrange(now(), now() + '30 days'),
			unix bigint DEFAULT date_part('epoch', CURRENT_TIMESTAMP)
		)`)
	s.readID(func(err error) error { return err })
	s.request = func(ctx context.Context) error {
		if err := s.enqueue(ctx, "inv_1", s.due); err != nil {
			return err
		}
		return s.enqueue(ctx, "inv_2", s.due)
	}
	s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
		id, err := s.pay(ctx, op, p)
		execOnCommit(op, `
			INSERT INTO receipts (invoice, reference, code, balance, details)
			SELECT $1, $2, $3, balance, $4 FROM accounts`,
			p.Invoice, id, rand.Text()[:6], map[string]any{
				"at": s.env.Now().Format(time.RFC1123), "ms": s.env.Now().UnixMilli(),
				rand.Text(): []string{rand.Text()},
			})
		return id, err
	}
	s.assert = func() { require.Len(s.t, s.provider.Effects(), 2) }
}

func TestRun_PassesAServiceThatKeysByTheObjectAndFetchesEvents(t *testing.T) {
	t.Parallel()
	var scenarios []string
	oncetest.Run(t, testService(func(s *service) {
		scenarios = append(scenarios, path.Base(s.t.Name()))
		c := s.grantCredits(byObject)
		c.fetchInBackground()
		s.env.Drain() // the task is not due again at the backup, or after a fault
		s.assert = c.requireOneGrant
	}))
	require.Contains(t, scenarios, "second_event_for_the_same_object")
}

func TestRun_RepeatsAFetchThatFailed(t *testing.T) {
	t.Parallel()
	var scenarios []string
	oncetest.Run(t, testService(func(s *service) {
		scenarios = append(scenarios, path.Base(s.t.Name()))
		c := s.grantCredits(byObject)
		c.fetchInBackground()
		c.emit() // its webhook is lost
		s.request, s.assert = func(context.Context) error { return nil }, c.requireOneGrant
	}))
	require.Contains(t, scenarios, "drop_GET_events")
	require.NotContains(t, scenarios, "second_event_for_the_same_object")
}

func TestRun_PassesAServiceWithRoutes(t *testing.T) {
	for name, change := range map[string]func(*subscriptions){
		"RouteTo and Sync": func(*subscriptions) {},
		"no operation": func(b *subscriptions) {
			b.routes = []route{func() oncestripe.Route {
				ignore := func(object) (payout, bool, error) { return payout{}, false, nil }
				return oncestripe.RouteTo(notices, b.since(), ignore, created)
			}}
		},
		"steps without a lookup, days apart": func(b *subscriptions) {
			b.routes = []route{func() oncestripe.Route {
				payouts.Handle(b.env.Client, b.pay)
				params := func(o object) (payout, bool, error) { return payout{o.Status}, true, nil }
				return oncestripe.RouteTo(payouts, b.since(), params, created, deleted)
			}}
			cancel := b.assert
			b.assert = func() {
				b.env.Advance(72 * time.Hour)
				cancel()
				require.Len(b.t, b.provider.Effects(), 2)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			oncetest.Run(t, testService(func(s *service) { change(s.subscribe()) }))
		})
	}
}

func TestRun_PassesASyncThatActsOnAChange(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, testService(func(s *service) {
		s.env.IgnoreKinds, s.env.IgnoreTables = []string{emails.Name()}, []string{"invoices"}
		b := s.subscribe()
		b.routes = []route{b.sync}
		b.onChange(b.email(withTheSync))
		b.execOnChange(addHistory)
		b.activate()
	}))
}

func TestRun_PassesAServiceThatRequestsSyncs(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, testService(func(s *service) {
		b := s.subscribe()
		b.routes = []route{b.sync}
		b.sim.Emit("customer.subscription.resumed", // no route has this type, so only the requests cause a read
			map[string]any{"id": "sub_1", "customer": "cus_1", "status": "active"})
		s.request = func(ctx context.Context) error {
			_ = b.events.SyncAndWait(ctx, "status", "cus_1") // a success page shows its copy whatever this returns
			return nil
		}
		s.assert = func() {
			s.env.Do(b.requestSync)
			if path.Base(s.t.Name()) != "duplicate" { // one scenario is enough for the reloads
				return
			}
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
			defer cancel()
			for range 6 { // in production, the last reload would wait for ten minutes
				require.NoError(s.t, b.events.SyncAndWait(ctx, "status", "cus_1"))
			}
		}
	}))
}

func TestRun_PassesAnIgnoredNoticeThatIsDroppedWhenOld(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(_ *testing.T, env *oncetest.Env) {
		env.IgnoreKinds = []string{emails.Name()}
		provider, due := env.NewServer(nil), env.Now()
		emails.Handle(env.Client, func(_ context.Context, op *once.Op, _ payout) (string, error) {
			if op.Age() > time.Hour {
				return "", once.Cancel(nil)
			}
			response, err := env.HTTPClient().Post(provider.URL, "text/plain", nil)
			if err != nil {
				return "", err
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return "", errors.New(response.Status)
			}
			return "sent", nil
		})
		env.Do(func(ctx context.Context) error {
			_, err := emails.Enqueue(ctx, env.Client, payout{"ada"}, &once.Options{RunAt: due})
			return err
		})
	})
}
