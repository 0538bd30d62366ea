package oncetest_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/oncetest"
)

// mistake is a wrong service or test, with a scenario that catches it and a part of the explanation that it gets.
type mistake struct {
	name, scenario, explanation string
	make                        func(s *service)
}

var mistakesInRequests = []mistake{
	{"random key", "lose response to POST payouts", "lacks call.Key", func(s *service) {
		s.step.Send = func(ctx context.Context, _ *once.CallInfo) (string, error) {
			return "", requireOK(s.post(ctx, rand.Text(), "100"))
		}
	}},
	{"time in the request", "crash at payout.send.after", "two different requests", func(s *service) {
		s.step.Send = func(ctx context.Context, call *once.CallInfo) (string, error) {
			return "", requireOK(s.post(ctx, call.Key, time.Now().String()))
		}
	}},
	{"request outside Call", "restore before work with expired keys", "bypasses Call", func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (string, error) {
			return "", requireOK(s.post(ctx, op.Key.Call("send"), "100"))
		}
	}},
	{"KeyLifetime longer than the provider's", "outage after POST payouts", "has 2 effects", func(s *service) {
		s.step.KeyLifetime, s.assert = 7*24*time.Hour, func() {}
	}},
	{"Lookup by the wrong reference", "restore before work with expired keys", "Lookup misses", func(s *service) {
		s.step.Lookup = func(ctx context.Context, _ *once.CallInfo) (string, bool, error) {
			return s.lookup(ctx, &once.CallInfo{Key: "inv_1"})
		}
	}},
	{"Lookup ignores its error", "expired keys then drop GET payouts", "not found", func(s *service) {
		s.step.Lookup = func(ctx context.Context, call *once.CallInfo) (string, bool, error) {
			id, found, err := s.lookup(ctx, call)
			return id, found && err == nil, nil
		}
	}},
	{"Lookup takes any 4xx for a 404", "expired keys then 429 instead of GET payouts", "not found", func(s *service) {
		s.step.Lookup = func(ctx context.Context, call *once.CallInfo) (string, bool, error) {
			status, err := s.send(ctx, http.MethodGet, "/payouts?idempotency_key="+call.Key, "", "")
			if status/100 == 4 {
				return "", false, nil
			}
			return "sent", true, requireOK(status, err)
		}
	}},
	{"result that JSON loses", "no faults", "unexported field", func(s *service) {
		type receipt struct{ cents int }
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (string, error) {
			send := func(ctx context.Context, call *once.CallInfo) (receipt, error) {
				return receipt{100}, requireOK(s.post(ctx, call.Key, "100"))
			}
			_, err := once.Call(ctx, op, once.Step[receipt]{Name: "send", Send: send})
			return "", err
		}
	}},
}

var mistakesInErrors = []mistake{
	{"Send ignores its error", "drop POST payouts", "ignores an error", func(s *service) {
		s.respond = func(int, error) error { return nil }
	}},
	{"Send ignores the status", "429 instead of POST payouts", "as success", func(s *service) {
		s.respond = func(_ int, err error) error { return err }
	}},
	{"Send ignores the error of a fake", "lose response to pay", "has ignored the error", func(s *service) {
		s.step.Send = func(context.Context, *once.CallInfo) (string, error) {
			_ = s.env.Response("pay")
			return "", nil
		}
		s.assert = func() {}
	}},
	{"optional last step", "drop POST payouts", "as a separate operation", func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
			_, _ = s.pay(ctx, op, p)
			return "", nil
		}
	}},
	{"Decline on any status but 200", "500 after POST payouts", "payout declined", func(s *service) {
		s.respond = func(status int, err error) error {
			if err == nil && status != http.StatusOK {
				return once.Decline(nil)
			}
			return err
		}
	}},
	{"Fail on a timeout", "lose response to POST payouts", "payout failed", func(s *service) {
		s.respond = func(status int, err error) error {
			if errors.Is(err, context.DeadlineExceeded) {
				return once.Fail(err)
			}
			return requireOK(status, err)
		}
	}},
	{"Fail after ten attempts", "outage after POST payouts", "gives up", func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
			id, err := s.pay(ctx, op, p)
			if err != nil && op.Attempts >= 10 {
				return "", once.Fail(err)
			}
			return id, err
		}
	}},
}

// failOn returns a mistake's change that ends the operation on the errors that match.
func failOn(match func(error) bool) func(*service) {
	return func(s *service) {
		s.respond = func(status int, err error) error {
			if match(err) {
				return once.Fail(err)
			}
			return requireOK(status, err)
		}
	}
}

func isRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }
func isReset(err error) bool   { return errors.Is(err, syscall.ECONNRESET) }

var mistakesInConnections = []mistake{
	{"Fail on a refused connection", "reset after POST payouts then refuse", "payout failed", failOn(isRefused)},
	{"Fail on a reset connection", "reset after POST payouts then refuse", "payout failed", failOn(isReset)},
	{"Fail on an unknown host", "drop POST payouts", "treats it as final", failOn(func(err error) bool {
		return errors.As(err, new(*net.DNSError))
	})},
	{"Fail on a body that is cut short", "cut short response to POST payouts", "payout failed", func(s *service) {
		s.readID(once.Fail)
	}},
	{"Send ignores a body that is cut short", "cut short response to POST payouts", `is "", but`, func(s *service) {
		s.readID(func(error) error { return nil })
	}},
	{"Lookup ignores a body that is cut short", "expired keys then cut short response to GET payouts", "has 2 effects",
		func(s *service) {
			s.step.Lookup = func(ctx context.Context, call *once.CallInfo) (string, bool, error) {
				response, err := s.do(ctx, http.MethodGet, "/payouts?idempotency_key="+call.Key, "", "")
				if err != nil {
					return "", false, err
				}
				defer response.Body.Close()
				if response.StatusCode == http.StatusNotFound {
					return "", false, nil
				}
				_, err = io.ReadAll(response.Body)
				return "sent", err == nil, requireOK(response.StatusCode, nil)
			}
			s.assert = func() {}
		}},
}

// commitInSend returns a mistake's change that registers an update in Send, which a retry skips.
func commitInSend(set string) func(*service) {
	return func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (string, error) {
			step := s.step
			step.Send = func(ctx context.Context, call *once.CallInfo) (string, error) {
				execOnCommit(op, `UPDATE bills SET `+set)
				return s.step.Send(ctx, call)
			}
			return once.Call(ctx, op, step)
		}
	}
}

const beforeCommit = "crash at payout.complete.before"

var mistakesInState = []mistake{
	{"boolean set in Send", beforeCommit, "bills.paid is false, but true", commitInSend(`paid = true`)},
	{"enum set in Send", beforeCommit, `bills.stage is "open", but "paid"`, commitInSend(`stage = 'paid'`)},
	{"time set in Send", beforeCommit, `bills.paid_at is null, but "<time>"`, commitInSend(`paid_at = now()`)},
	{"Unix time set in Send", beforeCommit, "paid_unix is 0", commitInSend(`paid_unix = date_part('epoch', now())`)},
	{"random ID set in Send", beforeCommit, `bills.note is ""`, commitInSend(`note = gen_random_uuid()`)},
	{"JSON set in Send", beforeCommit, "bills.details.paid is missing", commitInSend(`details = '{"paid": true}'`)},
	{"array extended outside OnCommit", beforeCommit, `bills.tags[] is "paid" (2 times)`, func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, p payout) (string, error) {
			if _, err := s.env.Pool.Exec(ctx, `UPDATE bills SET tags = tags || '{paid}'`); err != nil {
				return "", err
			}
			return s.pay(ctx, op, p)
		}
	}},
	{"result in a variable that Send sets", beforeCommit, `the result of "payout" is ""`, func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (id string, err error) {
			send := func(ctx context.Context, call *once.CallInfo) (_ bool, err error) {
				id, err = s.step.Send(ctx, call)
				return true, err
			}
			_, err = once.Call(ctx, op, once.Step[bool]{Name: "send", Send: send})
			return id, err
		}
	}},
	{"loop that joins its errors", "drop POST payouts", "its own operation", func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (_ string, all error) {
			for _, name := range []string{"seller", "referrer"} {
				_, err := once.Call(ctx, op, once.Step[string]{Name: name, Send: s.step.Send})
				all = errors.Join(all, err)
			}
			return "", all
		}
		s.assert = func() {}
	}},
	{"request from a variable that Send sets", "drop POST notices", `request body is "" and 100`, func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (string, error) {
			var amount string
			pay := func(ctx context.Context, call *once.CallInfo) (string, error) {
				amount = "100"
				return s.step.Send(ctx, call)
			}
			notify := func(ctx context.Context, call *once.CallInfo) (string, error) {
				return "", requireOK(s.send(ctx, http.MethodPost, "/notices", call.Key, amount))
			}
			if _, err := once.Call(ctx, op, once.Step[string]{Name: "send", Send: pay}); err != nil {
				return "", err
			}
			return once.Call(ctx, op, once.Step[string]{Name: "notify", Send: notify})
		}
		s.assert = func() {}
	}},
}

var mistakesInTime = []mistake{
	{"no RunAt", "restore before work with expired keys", "RunAt or Since is missing", func(s *service) {
		s.due = time.Time{}
	}},
	{"RunAt from the real clock", "clock days ahead", "comes from time.Now", func(s *service) {
		s.request = func(ctx context.Context) error { return s.enqueue(ctx, "inv_1", time.Now()) }
	}},
	{"RunAt a week after the real clock", "clock days ahead", "comes from time.Now", func(s *service) {
		s.request = func(ctx context.Context) error { return s.enqueue(ctx, "inv_1", time.Now().AddDate(0, 0, 7)) }
	}},
	{"RunAt from a row that a restore erases", "restore before work with expired keys", "survive", func(s *service) {
		s.request = func(ctx context.Context) error {
			var issued time.Time
			err := s.env.Pool.QueryRow(ctx, upsertInvoice+` RETURNING issued_at`).Scan(&issued)
			return errors.Join(err, s.enqueue(ctx, "inv_1", issued))
		}
	}},
	{"follow-up without RunAt", "crash at payout.complete.before with expired keys", "follow-up", func(s *service) {
		s.notifyAfterward(func() time.Time { return time.Time{} })
	}},
	{"Since from the real clock", "clock days behind", "comes from time.Now", func(s *service) {
		s.chargeInstead(func(p *oncestripe.Payment) { p.Since = time.Now() })
	}},
	{"RunAt and Since from the real clock", "clock days behind", "comes from time.Now", func(s *service) {
		s.request = func(ctx context.Context) error { return s.enqueue(ctx, "inv_1", time.Now()) }
		s.chargeInstead(func(p *oncestripe.Payment) { p.Since = time.Now() })
	}},
}

const upsertInvoice = `INSERT INTO invoices (name) VALUES ('inv_1') ON CONFLICT (name) DO UPDATE SET name = 'inv_1'`

var mistakesInIdentities = []mistake{
	{"sequence number", "restore after unrelated work", "sequence number", func(s *service) {
		s.request = func(ctx context.Context) error {
			var id int
			err := s.env.Pool.QueryRow(ctx, upsertInvoice+` RETURNING id`).Scan(&id)
			return errors.Join(err, s.enqueue(ctx, fmt.Sprint(id), s.due))
		}
	}},
	{"random ID", "duplicate", "random ID", func(s *service) {
		s.request = func(ctx context.Context) error { return s.enqueue(ctx, rand.Text(), s.due) }
	}},
	{"random ID that is stored", "restore before work", "is random", func(s *service) {
		s.request = func(ctx context.Context) error {
			random := func(context.Context, pgx.Tx, once.Key) (string, error) { return rand.Text(), nil }
			id, err := notices.RunTx(ctx, s.env.Client, payout{"request"}, nil, random)
			if err != nil {
				return err
			}
			return s.enqueue(ctx, id.Value, s.due)
		}
	}},
	{"random Payment.ID", "restore after enqueue", "is random", func(s *service) {
		s.chargeInstead(func(p *oncestripe.Payment) { p.ID = rand.Text() })
	}},
}

var mistakesInTransactions = []mistake{
	{"change outside OnCommit", "crash at payout.complete.before", "accounts.balance is 800", func(s *service) {
		s.handle = func(ctx context.Context, op *once.Op, _ payout) (string, error) {
			if _, err := once.Call(ctx, op, s.step); err != nil {
				return "", err
			}
			_, err := s.env.Pool.Exec(ctx, debit)
			return "", err
		}
	}},
	{"change beside a duplicate Enqueue", "duplicate", "accounts.balance is 700", func(s *service) {
		s.request = func(ctx context.Context) error {
			_, err := s.env.Pool.Exec(ctx, debit)
			return errors.Join(err, s.enqueue(ctx, "inv_1", s.due))
		}
	}},
	{"request inside OnCommit", "crash at payout.complete.before", "OnCommit calls the provider", func(s *service) {
		s.handle = func(_ context.Context, op *once.Op, _ payout) (string, error) {
			op.OnCommit(func(ctx context.Context, _ pgx.Tx) error { return requireOK(s.post(ctx, "", "100")) })
			return "", nil
		}
	}},
	{"Enqueue after the commit", "crash at payout.enqueue.before", "EnqueueTx", func(s *service) {
		s.request = func(ctx context.Context) error {
			tag, err := s.env.Pool.Exec(ctx, `INSERT INTO invoices (name) VALUES ('inv_1') ON CONFLICT DO NOTHING`)
			if err != nil || tag.RowsAffected() == 0 {
				return err
			}
			return s.enqueue(ctx, "inv_1", s.due)
		}
	}},
}

const (
	secondEvent    = "second event for the same object"
	reversedEvents = "events late and in reverse order"
)

var mistakesInEvents = []mistake{
	{"keyed by the event", secondEvent, "rather than the event's", func(s *service) {
		s.grantCredits(byEvent)
	}},
	{"keyed by an event that arrives before Do", secondEvent, "payout succeeded:2", func(s *service) {
		require.NoError(s.t, s.grantCredits(byEvent).pay(s.t.Context()))
		s.request = func(context.Context) error { return nil }
	}},
	{"keyed by an event that arrives after Do", secondEvent, "payout succeeded:3", func(s *service) {
		c := s.grantCredits(byEvent)
		s.request = func(ctx context.Context) error { return s.enqueue(ctx, "inv_1", s.due) }
		s.assert = func() {
			require.NoError(s.t, c.pay(s.t.Context()))
			s.env.Drain()
		}
	}},
	{"events are not fetched", "restore before work", "must fetch missed events", func(s *service) {
		s.assert = s.grantCredits(byObject).requireOneGrant
	}},
	{"RouteTo for a subscription's start and end", reversedEvents, "use oncestripe.Sync", func(s *service) {
		b := s.subscribe()
		b.routes = []route{b.copyStatus("start", byID, created), b.copyStatus("end", byID, deleted)}
	}},
	{"RouteTo for each status", reversedEvents, `bills.note is "active", but "canceled"`, func(s *service) {
		b := s.subscribe()
		b.routes = []route{b.copyStatus("status", byStatus, created, deleted)}
	}},
	{"RouteTo for one subscription's statuses", "no faults", "use oncestripe.Sync", func(s *service) {
		b := s.subscribe()
		b.routes = []route{b.copyStatus("status", byID, created, deleted)}
	}},
	// https://github.com/laravel/cashier-stripe/issues/1201
	{"status from the payload", "operations in reverse order", `is "incomplete", but "active"`, func(s *service) {
		b := s.subscribe()
		b.routes = []route{b.copyStatus("status", byStatus, created, updated)}
		s.request = func(context.Context) error {
			return errors.Join(b.change(created, "incomplete"), b.change(updated, "active"))
		}
		s.assert = func() {}
	}},
	{"since from the real clock", "restore before work", "since comes from the clock", func(s *service) {
		s.subscribe().since = time.Now
	}},
	{"since from the test's clock", "restore before work", "since comes from the clock", func(s *service) {
		s.subscribe().since = s.env.Now
	}},
}

var mistakesInTests = []mistake{
	{"unconnected provider", "no faults", "Env.Connect", func(s *service) {
		s.step.Send = func(context.Context, *once.CallInfo) (string, error) { return "", nil }
		s.assert = func() {}
	}},
	{"unconnected provider beside a task", "no faults", "Env.Connect", func(s *service) {
		s.grantCredits(byObject).fetchInBackground()
		s.step.Send = func(context.Context, *once.CallInfo) (string, error) { return "", nil }
		s.handle = s.pay
	}},
	{"only a task", "no faults", "no operation ran", func(s *service) {
		s.grantCredits(byObject).fetchInBackground()
		s.request = func(context.Context) error { return nil }
	}},
	{"routes outside Start", "no faults", "inside Env.Start", func(s *service) {
		s.subscribe().receiveEvents()
		s.start = nil
	}},
	{"since in the future", "no faults", "pass an earlier one", func(s *service) {
		tomorrow := s.env.Now().Add(24 * time.Hour)
		s.subscribe().since = func() time.Time { return tomorrow }
	}},
	{"story of two months", "restore before work", "lasts over 30 days", func(s *service) {
		s.subscribe()
		cancel := s.assert
		s.assert = func() {
			for range 2 {
				s.env.Advance(16 * 24 * time.Hour)
				s.env.Drain()
			}
			cancel()
			(&credits{service: s}).requireOneGrant()
		}
	}},
	{"no work", "no faults", "no operation ran", func(s *service) {
		s.request, s.assert = func(context.Context) error { return nil }, func() {}
	}},
	{"stuck without a fault", "no faults", "set Env.ExpectStuck", func(s *service) {
		s.respond = func(int, error) error { return once.MarkStuck(errors.New("needs a review")) }
	}},
	{"endless retries", "no faults", "unfinished after", func(s *service) {
		s.respond = func(int, error) error { return once.Snooze(time.Second) }
	}},
}

const mistakeVariable = "ONCETEST_MISTAKE"

// Each mistake must fail a test, so the test runs itself in another process, with only the scenario that should fail.
func TestRun_CatchesEveryMistake(t *testing.T) {
	chosen := os.Getenv(mistakeVariable)
	for _, m := range slices.Concat(mistakesInRequests, mistakesInErrors, mistakesInTime, mistakesInIdentities,
		mistakesInConnections, mistakesInTransactions, mistakesInState, mistakesInEvents, mistakesInSyncs,
		mistakesInTests) {
		if m.name == chosen {
			oncetest.Run(t, testService(m.make))
		}
		if chosen != "" {
			continue
		}

		subtest := t.Name() + "/" + strings.ReplaceAll(m.scenario, " ", "_")
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+regexp.QuoteMeta(subtest)+"$")
			cmd.Env = append(os.Environ(), mistakeVariable+"="+m.name)
			output, _ := cmd.CombinedOutput()
			_, report, failed := strings.Cut(string(output), "--- FAIL: "+subtest+" ")
			require.True(t, failed, "%s", output)
			require.Contains(t, report, fmt.Sprintf("the scenario %q failed", m.scenario))
			require.Contains(t, report, m.explanation)
			if m.scenario != "no faults" && m.name != "Enqueue after the commit" {
				require.Regexp(t, `\d\d:\d\d:\d\d claimed`, report, "the timeline")
			}
		})
	}
}
