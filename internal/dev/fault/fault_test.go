package fault

import (
	"context"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/faultpoint"
)

const point = "charge.claim.after"

func hit(ctx context.Context) error { return faultpoint.At(ctx, "charge.claim.after") }

func TestMain(m *testing.M) {
	if path := os.Getenv("FAULT_TEST_DIR"); path != "" {
		Enable(&Dir{path: path, role: "child"})
		if hit(context.Background()) != nil {
			os.Exit(1)
		}
		return
	}
	Enable(nil)
	m.Run()
}

// runChild reaches the fault point in a separate process.
func runChild(d *Dir) error {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "FAULT_TEST_DIR="+d.path)
	return cmd.Run()
}

func newDir(t *testing.T, faults ...Fault) *Dir {
	d, err := OpenDir(t.TempDir(), "test")
	require.NoError(t, err)
	for _, f := range faults {
		require.NoError(t, d.Arm(f))
	}
	return d
}

func requireOneTrigger(t *testing.T, d *Dir) Trigger {
	triggers, err := d.Triggered()
	require.NoError(t, err)
	require.Len(t, triggers, 1)
	return triggers[0]
}

func TestAt_TriggersOnceAtItsPoint(t *testing.T) {
	other := Fault{Point: "charge.create.after", Mode: Error}
	d := newDir(t, other, Fault{Point: point, Mode: Error})
	require.NoError(t, hit(t.Context()))

	var failures atomic.Int32
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			if hit(withOperation(With(t.Context(), d), "9f1c")) != nil {
				failures.Add(1)
			}
		})
	}
	wg.Wait()

	require.EqualValues(t, 1, failures.Load())
	require.Equal(t, "9f1c", requireOneTrigger(t, d).Operation)
	armed, err := d.Armed()
	require.NoError(t, err)
	require.Equal(t, []Fault{other}, armed)
}

func TestAt_TriggersOnlyForItsOperation(t *testing.T) {
	ctx := With(t.Context(), newDir(t, Fault{Point: point, Mode: Error, Operation: "9f1c"}))
	require.NoError(t, hit(ctx))
	require.NoError(t, hit(withOperation(ctx, "77ab")))
	require.ErrorIs(t, hit(withOperation(ctx, "9f1c")), ErrInjected)
}

func TestAt_DelayEndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delay := Fault{Point: point, Mode: Delay, For: time.Minute}
		ctx, cancel := context.WithTimeout(With(t.Context(), newDir(t, delay, delay)), 90*time.Second)
		defer cancel()

		start := time.Now()
		require.NoError(t, hit(ctx))
		require.Equal(t, time.Minute, time.Since(start))
		require.NoError(t, hit(ctx))
		require.Equal(t, 90*time.Second, time.Since(start))
	})
}

func TestAt_ExitKillsOneProcess(t *testing.T) {
	d := newDir(t, Fault{Point: point, Mode: Exit})
	require.EqualError(t, runChild(d), "signal: killed")
	require.NoError(t, runChild(d))
	require.Equal(t, "child", requireOneTrigger(t, d).Role)
}

func TestAt_FrozenProcessResumes(t *testing.T) {
	d := newDir(t, Fault{Point: point, Mode: Freeze, For: time.Second})
	require.NoError(t, runChild(d))
	requireOneTrigger(t, d)
}

func TestDir_Disarm(t *testing.T) {
	d := newDir(t, Fault{Point: point, Mode: Error})
	require.NoError(t, d.Disarm())
	require.NoError(t, hit(With(t.Context(), d)))
}

func TestDir_RejectsInvalidFaults(t *testing.T) {
	for _, f := range []Fault{
		{Point: "nowhere", Mode: Error}, {Point: point, Mode: "explode"},
		{Point: point, Mode: Delay}, {Point: point, Mode: Freeze, For: time.Hour},
	} {
		require.Error(t, newDir(t).Arm(f), "%v", f)
	}
}
