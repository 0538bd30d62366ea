//go:build slow

package oncetest_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/oncetest"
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
