package fault_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/fault"
)

const point = "charge.claim.after"

func folder(t *testing.T) *fault.Folder {
	t.Helper()
	d, err := fault.OpenFolder(t.TempDir(), "test")
	require.NoError(t, err)
	return d
}

func hit(ctx context.Context) error { return fault.At(ctx, "charge", "claim", "after") }

func TestMain(m *testing.M) {
	if dir := os.Getenv("FAULT_TEST_VICTIM"); dir != "" {
		os.Exit(victim(dir))
	}
	fault.Enable(nil)
	os.Exit(m.Run())
}

// victim runs into whatever is armed and says with its exit code that it lives.
func victim(dir string) int {
	d, err := fault.OpenFolder(dir, "victim")
	if err != nil {
		return 1
	}
	fault.Enable(d)
	if hit(context.Background()) != nil {
		return 1
	}
	return 7
}

func runVictim(t *testing.T, dir string) (*exec.Cmd, error) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "FAULT_TEST_VICTIM="+dir)
	return cmd, cmd.Run()
}

func TestNothingHappensUnlessArmed(t *testing.T) {
	t.Parallel()
	require.NoError(t, hit(t.Context()))
	require.NoError(t, hit(fault.With(t.Context(), folder(t))))
}

func TestAnErrorStrikesOnceAndOnlyAtItsPoint(t *testing.T) {
	t.Parallel()
	d := folder(t)
	ctx := fault.With(t.Context(), d)
	require.NoError(t, d.Arm(fault.Fault{Point: "charge.create.after", Mode: fault.Error}))
	require.NoError(t, d.Arm(fault.Fault{Point: point, Mode: fault.Error}))
	require.ErrorIs(t, hit(fault.About(ctx, "9f1c")), fault.ErrInjected)
	require.NoError(t, hit(ctx))
	armed, err := d.Armed()
	require.NoError(t, err)
	require.Len(t, armed, 1)
	struck, err := d.Struck()
	require.NoError(t, err)
	require.Len(t, struck, 1)
	require.Equal(t, point, struck[0].Point)
	require.Equal(t, "test", struck[0].Role)
	require.Equal(t, "9f1c", struck[0].Operation)
	require.NoError(t, d.Disarm())
	armed, err = d.Armed()
	require.NoError(t, err)
	require.Empty(t, armed)
}

func TestOneOfManyIsStruck(t *testing.T) {
	t.Parallel()
	d := folder(t)
	require.NoError(t, d.Arm(fault.Fault{Point: point, Mode: fault.Error}))
	var struck atomic.Int32
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			if hit(fault.With(t.Context(), d)) != nil {
				struck.Add(1)
			}
		})
	}
	wg.Wait()
	require.EqualValues(t, 1, struck.Load())
}

func TestADelayTakesItsTimeOrEndsWithTheContext(t *testing.T) {
	t.Parallel()
	d := folder(t)
	require.NoError(t, d.Arm(fault.Fault{Point: point, Mode: fault.Delay, For: 50 * time.Millisecond}))
	start := time.Now()
	require.NoError(t, hit(fault.With(t.Context(), d)))
	require.GreaterOrEqual(t, time.Since(start), 50*time.Millisecond)

	require.NoError(t, d.Arm(fault.Fault{Point: point, Mode: fault.Delay, For: 10 * time.Minute}))
	ctx, cancel := context.WithCancel(fault.With(t.Context(), d))
	cancel()
	require.NoError(t, hit(ctx))
}

func TestATestDecidesWhatHappensInsideIt(t *testing.T) {
	t.Parallel()
	happened := errors.New("instead")
	src := sourceFunc(func(p string) (fault.Fault, bool) {
		return fault.Fault{Point: p, Mode: fault.Exit, Do: func() error { return happened }}, true
	})
	require.ErrorIs(t, hit(fault.With(t.Context(), src)), happened)
}

type sourceFunc func(string) (fault.Fault, bool)

func (f sourceFunc) Take(_ context.Context, p string) (fault.Fault, bool) { return f(p) }

func TestAnExitIsAKill(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, err := fault.OpenFolder(dir, "test")
	require.NoError(t, err)
	require.NoError(t, d.Arm(fault.Fault{Point: point, Mode: fault.Exit}))
	cmd, err := runVictim(t, dir)
	require.Error(t, err)
	status := cmd.ProcessState.Sys().(syscall.WaitStatus)
	require.Equal(t, syscall.SIGKILL, status.Signal())
	struck, err := d.Struck()
	require.NoError(t, err)
	require.Len(t, struck, 1, "the strike is remembered although the process had no time after it")

	_, err = runVictim(t, dir)
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit)
	require.Equal(t, 7, exit.ExitCode(), "the next process lives")
}

func TestAFreezeStopsTheProcessAndWakesIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, err := fault.OpenFolder(dir, "test")
	require.NoError(t, err)
	require.NoError(t, d.Arm(fault.Fault{Point: point, Mode: fault.Freeze, For: 300 * time.Millisecond}))
	start := time.Now()
	_, err = runVictim(t, dir)
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit)
	require.Equal(t, 7, exit.ExitCode(), "it goes on where it stood")
	require.GreaterOrEqual(t, time.Since(start), 300*time.Millisecond)
}

func TestOnlyWhatCanHappenIsArmed(t *testing.T) {
	t.Parallel()
	d := folder(t)
	for _, f := range []fault.Fault{
		{Point: "nowhere", Mode: fault.Error}, {Point: point, Mode: "explode"},
		{Point: point, Mode: fault.Delay}, {Point: point, Mode: fault.Freeze, For: time.Hour},
	} {
		require.Error(t, d.Arm(f), "%v", f)
	}
	armed, err := d.Armed()
	require.NoError(t, err)
	require.Empty(t, armed)
}

// The cost of a point in a process that was started without faults.
func BenchmarkAPointThatCannotBeArmed(b *testing.B) {
	fault.Disable()
	defer fault.Enable(nil)
	ctx := context.Background()
	for b.Loop() {
		if err := fault.At(ctx, "charge", "claim", "after"); err != nil {
			b.Fatal(err)
		}
	}
}
