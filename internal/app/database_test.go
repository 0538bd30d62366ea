package app

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

func TestConnect_LeavesRoomForAWorkersOtherConnections(t *testing.T) {
	t.Parallel()
	c := DatabaseConfig{DatabaseURL: dbtest.Clone(t), DBConns: 13, runsJobs: true, monitor: postgres.NewMonitor()}
	_, pool, err := c.connect(t.Context(), "worker")
	require.NoError(t, err)
	defer pool.Close()
	require.EqualValues(t, 10, pool.Config().MaxConns, "the listener, the monitor and the heartbeat need one each")
}

func TestOpenDirect_ServesJobsDuringAReindexAndAVerification(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pool, err := connector{DatabaseConfig: DatabaseConfig{DatabaseURL: dbtest.Clone(t)}}.openDirect(ctx)
	require.NoError(t, err)
	defer pool.Close()
	for _, user := range []string{"the reindexer", "verification", "jobs"} {
		conn, err := pool.Acquire(ctx)
		require.NoError(t, err, user)
		defer conn.Release()
	}
}
