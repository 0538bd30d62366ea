package app

import (
	"testing"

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
