package once_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/internal/optest"
)

func TestEvery_RunsOncePerIntervalAcrossProcesses(t *testing.T) {
	f, runs := optest.New(t), 0
	processes := []optest.Fixture{f.With(f.Config()), f.With(f.Config())}
	for _, p := range processes {
		p.Every("scan", time.Hour, func(context.Context) error { runs++; panic("failed") })
	}
	for _, want := range []int{1, 1, 2, 2, 3} {
		for _, p := range processes {
			p.MustSweep()
		}
		require.Equal(t, want, runs)
		f.Advance(40 * time.Minute)
	}
}

func TestEvery_IsRunAndStoppedByTheSweeper(t *testing.T) {
	f, stopped := optest.New(t), false
	running, stop := context.WithCancel(ctx)
	f.Every("scan", time.Hour, func(ctx context.Context) error { stop(); <-ctx.Done(); stopped = true; return nil })
	f.RunSweeper(running)
	require.True(t, stopped)
}

func TestEvery_UsesAShorterIntervalAtOnce(t *testing.T) {
	f, runs := optest.New(t), 0
	for _, interval := range []time.Duration{24 * time.Hour, time.Hour} {
		release := f.With(f.Config())
		release.Every("scan", interval, func(context.Context) error { runs++; return nil })
		release.MustSweep()
		f.Advance(time.Hour)
	}
	require.Equal(t, 2, runs)
}

func TestEvery_GivesTasksOfTheSameNameTheirOwnTurns(t *testing.T) {
	f, runs := optest.New(t), [3]int{}
	for _, p := range []optest.Fixture{f.With(f.Config()), f.With(f.Config())} {
		for i := range runs {
			p.Every("scan", time.Hour, func(context.Context) error { runs[i]++; return nil })
		}
		p.MustSweep()
	}
	require.Equal(t, [3]int{1, 1, 1}, runs)
}

func TestEvery_KeepsItsTurnWhenAReleaseAddsTasks(t *testing.T) {
	f, runs := optest.New(t), 0
	next := f.With(f.Config())
	next.Every("purge", time.Hour, func(context.Context) error { return nil })
	next.Every("scan", time.Minute, func(context.Context) error { return nil })
	for _, release := range []optest.Fixture{f, next} {
		release.Every("scan", time.Hour, func(context.Context) error { runs++; return nil })
		release.MustSweep()
	}
	require.Equal(t, 1, runs)
}

func TestAddTask_IsRunAndStoppedByTheSweeper(t *testing.T) {
	f, stopped := optest.New(t), false
	running, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	f.Driver().AddTask("scan", time.Hour, func(ctx context.Context) error {
		stop()
		<-ctx.Done()
		stopped = f.Pool.Ping(t.Context()) == nil
		return nil
	})
	f.RunSweeper(running)
	require.True(t, stopped)
}
