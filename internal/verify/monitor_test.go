package verify_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/verify"
)

// monitor runs a new Monitor, as another process would, and returns the stored status.
func (f *fixture) monitor() verify.Status {
	f.T.Helper()
	runErr := verify.NewMonitor(f.sources, time.Hour, day, f.Log).RunOnce(f.T.Context())
	status, err := verify.LoadStatus(f.T.Context(), f.Pool)
	require.NoError(f.T, err)
	require.Equal(f.T, runErr != nil, status.Error != "", runErr)
	return status
}

func TestMonitor_KeepsReportWhileStripeFails(t *testing.T) {
	f := newFixture(t)
	report := f.monitor().Report

	f.Fault("unauthorized", "", 1)
	failed := f.monitor()
	require.Equal(t, report, failed.Report)
	require.NotZero(t, failed.FailingSince)

	require.Empty(t, f.monitor().Error)
}

func TestMonitor_KeepsViolationUntilItIsGone(t *testing.T) {
	f := newFixture(t)
	for range 250 { // three pages, so every third check is full
		f.PayInStripe("confirm=false")
	}
	f.Advance(time.Hour)
	first := f.monitor()
	require.NoError(t, first.Report.Err())

	orphan := f.plantCharge(unknownOrder)
	for range 2 {
		f.Advance(time.Hour)
		status := f.monitor()
		require.Equal(t, first.FullCheckAt, status.FullCheckAt, "the check is incremental")
		require.ErrorContains(t, status.Report.Err(), orphan)
	}
	for range 2 {
		f.Advance(10 * day) // beyond the window
		status := f.monitor()
		require.Equal(t, status.Report.CheckedAt, status.FullCheckAt)
		require.ErrorContains(t, status.Report.Err(), orphan)
	}

	f.RefundInStripe(orphan, 3600)
	require.NoError(t, f.monitor().Report.Err())
}
