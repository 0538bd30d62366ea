package export_test

import (
	"context"
	"log/slog"
	"net/http"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncemigrate"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/telemetry/export"
)

// The library's gauge is tested here, so that its module need not depend on the OpenTelemetry SDK.
func TestMetrics_CountOperationsThatNeedAttentionWhileASweeperRuns(t *testing.T) {
	ctx, log := t.Context(), slog.New(slog.DiscardHandler)
	stopExport, err := export.Start(ctx, "test", log)
	require.NoError(t, err)
	defer stopExport()
	mux := http.NewServeMux()
	export.Register(mux)
	gauge := func() string {
		metrics := assert.HTTPBody(mux.ServeHTTP, http.MethodGet, "/metrics", nil)
		require.Contains(t, metrics, "shop_takeovers_total")
		return regexp.MustCompile(`(?m)^shop_attention_operations.*`).FindString(metrics)
	}
	pool := dbtest.New(t)
	exec := func(sql string) {
		_, err := pool.Exec(ctx, sql)
		require.NoError(t, err)
	}
	require.NoError(t, oncemigrate.Up(ctx, pool, "other"))
	client := once.NewClient(pool, &once.Config{Schema: "other", Logger: log})
	kind := once.NewKind[int, any]("example", func(n int) once.ID { return once.ID{"n": n} })
	for n := range 3 {
		_, err := kind.Enqueue(ctx, client, n, nil)
		require.NoError(t, err)
	}

	var sweeper sync.WaitGroup
	running, stop := context.WithCancel(ctx)
	defer stop()
	sweeper.Go(func() { client.RunSweeper(running) })
	require.Eventually(t, func() bool { return gauge() != "" }, time.Minute, 10*time.Millisecond)
	require.Equal(t, `shop_attention_operations{schema="other"} 0`, gauge())

	exec(`UPDATE other.operations SET deadline_at = now() WHERE params <> '0'`)
	require.Equal(t, `shop_attention_operations{schema="other"} 2`, gauge())

	exec(`ALTER SCHEMA other RENAME TO hidden`)
	require.Empty(t, gauge(), "zero would look healthy")
	exec(`ALTER SCHEMA hidden RENAME TO other`)

	stop()
	sweeper.Wait()
	require.Empty(t, gauge())
}
