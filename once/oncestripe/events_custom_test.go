package oncestripe

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
)

// customRoute returns a route that enqueues a grant for each event's session, and then calls finish.
func (s *seller) customRoute(finish func(ctx context.Context, tx pgx.Tx, session string) error) Route {
	return Requests{}.Route("custom", s.since, func(ctx context.Context, tx pgx.Tx, body []byte) error {
		id := decodeObject(decodeEvent(body).Object).ID
		if _, err := grants.EnqueueTx(ctx, s.Client, tx, grant{Session: id}, nil); err != nil {
			return err
		}
		return finish(ctx, tx, id)
	}, completed)
}

func TestCustomRoute_NeedsOnlyOneConnection(t *testing.T) {
	s := newSeller(t)
	config := s.Pool.Config()
	config.MaxConns = 1
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	route := s.customRoute(func(context.Context, pgx.Tx, string) error { return nil })
	events, err := newClient(s.sim, Config{}).ReceiveEvents(ctx, once.NewClient(pool, nil), route)
	require.NoError(t, err)
	endpoint, err := events.Webhook("whsec_a")
	require.NoError(t, err)
	s.pay(completed, "cs_missed")
	s.Advance(time.Hour)

	var wg sync.WaitGroup
	for i := range 16 {
		body := fmt.Appendf(nil, `{"id":"evt_%d","type":%q,"data":{"object":{"id":"cs_%[1]d"}}}`, i, completed)
		signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: body, Secret: "whsec_a"})
		wg.Go(func() { assert.NoError(t, endpoint.Receive(ctx, body, signed.Header)) })
	}
	for range 4 {
		wg.Go(func() { assert.NoError(t, events.Fetch(ctx)) })
	}
	wg.Wait()
	require.Len(t, s.granted(), 17)
}

func TestCustomRoute_RollsBackAndRetriesOnlyTheFailedEvents(t *testing.T) {
	s := newSeller(t)
	fixed := false
	s.startWith(s.customRoute(func(ctx context.Context, tx pgx.Tx, session string) (err error) {
		switch {
		case fixed:
		case session == "error":
			err = assert.AnError
		case session == "stuck":
			err = once.MarkStuck(assert.AnError)
		case session == "panic":
			panic(assert.AnError)
		case session == "failed statement":
			_, err = tx.Exec(ctx, `SELECT 1/0`)
		case session == "ignored error":
			_, _ = tx.Exec(ctx, `SELECT 1/0`)
		case session == "commit":
			err = tx.Commit(ctx)
		case session == "rollback":
			err = tx.Rollback(ctx)
		case session == "COMMIT":
			_, _ = tx.Exec(ctx, `SELECT 1; COMMIT; BEGIN`)
		}
		return err
	}))
	sessions := []string{
		"first", "error", "stuck", "panic", "failed statement", "ignored error", "commit", "rollback", "COMMIT",
		"last",
	}
	for _, id := range sessions {
		s.pay(completed, id)
	}
	s.fetch()
	_, err := s.Client.Sweep(t.Context()) // the retries fail too
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"first", "last"}, s.granted())

	fixed = true
	for _, stuck := range s.requireAlerts(ReasonUnroutedEvent, ReasonUnroutedEvent, ReasonUnroutedEvent) {
		s.retry(stuck)
	}
	require.ElementsMatch(t, sessions, s.granted())
}

// The first fetch stops right after the statement, as a crash would.
func TestCustomRoute_LosesNoEventIfItEndsTheTransactionThroughConn(t *testing.T) {
	for _, sql := range []string{`COMMIT`, `ROLLBACK`} {
		t.Run(sql, func(t *testing.T) {
			s := newSeller(t)
			fixed := false
			s.startWith(s.customRoute(func(ctx context.Context, tx pgx.Tx, session string) (err error) {
				if session == "ends" && !fixed {
					_, err = tx.Conn().Exec(ctx, sql)
				}
				return err
			}))
			sessions := []string{"first", "ends", "last"}
			for _, id := range sessions {
				s.pay(completed, id)
			}
			s.Advance(time.Hour) // so that the batch takes the cursor past these events
			s.sim.Advance(time.Hour)
			require.ErrorContains(t, s.events.Fetch(t.Context()), "COMMIT or ROLLBACK")
			s.fetch()
			require.Subset(t, s.granted(), []string{"first", "last"})

			fixed = true
			s.retry(s.requireAlerts(ReasonUnroutedEvent)[0])
			require.ElementsMatch(t, sessions, s.granted())
		})
	}
}
