package live_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/web/live"
)

func TestHub_NotifiesOnlyWatchersOfChangedSubjects(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	ops := once.NewClient(pool, &once.Config{Hooks: fault.Hooks})
	custom, version := live.Subject{Type: "custom"}, 0
	hub := live.NewHub(pool, live.Options{Sources: map[live.Subject]live.Source{
		custom: func(context.Context) (any, error) { return version, nil },
	}})
	kind := once.NewKind[int, bool]("test", func(n int) once.ID { return once.ID{"n": n} }).
		WithSubject(func(int) (string, string) { return "order", "1" })
	key, err := kind.Key(1)
	require.NoError(t, err)

	watchers := map[live.Subject]<-chan struct{}{}
	var stops []func()
	for _, subject := range []live.Subject{live.Order(1), live.Order(2), live.Operation(key), custom} {
		changed, stop := hub.Watch(subject)
		watchers[subject], stops = changed, append(stops, stop)
	}
	poll := func() (notified []live.Subject) {
		require.NoError(t, hub.Poll(t.Context()))
		for subject, changed := range watchers {
			if len(changed) > 0 {
				<-changed
				notified = append(notified, subject)
			}
		}
		return notified
	}
	poll()
	require.Empty(t, poll())

	_, err = kind.Enqueue(t.Context(), ops, 1, nil)
	require.NoError(t, err)
	_, err = ops.Claim(t.Context(), key, nil)
	require.NoError(t, err)
	require.ElementsMatch(t, []live.Subject{live.Order(1), live.Operation(key)}, poll())
	version++
	require.Equal(t, []live.Subject{custom}, poll())

	for _, stop := range stops {
		stop()
	}
	queries := pool.Stat().AcquireCount()
	version++
	require.Empty(t, poll())
	require.Equal(t, queries, pool.Stat().AcquireCount(), "an idle hub must not query")
}
