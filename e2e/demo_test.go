package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
)

// ready is the content of the demo's --ready-file.
type ready struct {
	ShopURL       string `json:"shop_url"`
	AdminURL      string `json:"admin_url"`
	AdminLoginURL string `json:"admin_login_url"`
	APIURL        string `json:"api_url"`
	APIKey        string `json:"api_key"`
	StripeURL     string `json:"stripe_url"`
	InboxURL      string `json:"inbox_url"`
	DatabaseURL   string `json:"database_url"`
}

// demo controls a `shopdev demo` process. It can be restarted on the same data.
type demo struct {
	dir, data, addr string
	samples         bool     // omit --empty
	sandboxEnv      []string // if set, run `shopdev sandbox` with these variables
	*run
}

// run is the state of one execution of the demo.
type run struct {
	ready
	cmd        *exec.Cmd
	outputFile string
	done       chan struct{} // closed after exitErr is set
	exitErr    error
	db         *pgxpool.Pool
}

func prepareDemo() (*demo, error) {
	dir, err := os.MkdirTemp("", "shop-e2e-")
	if err != nil {
		return nil, err
	}
	return &demo{dir: dir, data: filepath.Join(dir, "data"), addr: "127.0.0.1:0"}, nil
}

// newDemo returns a private demo that is not running yet. Its files are kept if the test fails.
func newDemo(t *testing.T) *demo {
	t.Helper()
	d, err := prepareDemo()
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, d.stop())
		if t.Failed() {
			t.Log("data and logs kept in", d.dir)
			return
		}
		assert.NoError(t, d.remove())
	})
	return d
}

func startDemo(t *testing.T, flags ...string) *demo {
	t.Helper()
	d := newDemo(t)
	require.NoError(t, d.start(flags...))
	return d
}

func (d *demo) readyFile() string { return filepath.Join(d.dir, "ready.json") }

// launch starts the process without waiting for it to be ready.
func (d *demo) launch(flags ...string) error {
	// A killed demo leaves its ready file behind.
	if err := os.RemoveAll(d.readyFile()); err != nil {
		return err
	}
	out, err := os.CreateTemp(d.dir, "output-*.txt")
	if err != nil {
		return err
	}
	defer out.Close()

	cmd := exec.Command(binary, "demo", "--data", d.data, "--addr", d.addr, "--ready-file", d.readyFile())
	cmd.Args = append(cmd.Args, flags...)
	if d.sandboxEnv != nil {
		cmd.Args[1] = "sandbox"
	} else if !d.samples {
		cmd.Args = append(cmd.Args, "--empty")
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(os.Environ(),
		"SHOP_EXIT_ON_EOF=stdin", // exit even if the test process is killed
		"SHOP_LEASE=8s",          // outlasts a stall of a few seconds
		"STRIPE_TIMEOUT=55s",     // tests hold requests open
	)
	cmd.Env = append(cmd.Env, d.sandboxEnv...)
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	r := &run{cmd: cmd, outputFile: out.Name(), done: make(chan struct{})}
	go func() {
		r.exitErr = cmd.Wait()
		close(r.done)
	}()
	d.run = r
	return nil
}

// start launches the demo and waits for its ready file.
func (d *demo) start(flags ...string) error {
	err := d.launch(flags...)
	if err != nil {
		return err
	}

	var raw []byte
	poll(func() bool {
		raw, err = os.ReadFile(d.readyFile())
		return err == nil || d.exited()
	})
	if err != nil {
		return fmt.Errorf("demo did not become ready:\n%s", d.output())
	}
	if err := json.Unmarshal(raw, &d.ready); err != nil {
		return fmt.Errorf("parsing the ready file: %w", err)
	}
	d.db, err = pgxpool.New(context.Background(), d.DatabaseURL+"&pool_max_conns=4")
	return err
}

// output returns what the demo has printed so far.
func (r *run) output() string {
	raw, err := os.ReadFile(r.outputFile)
	if err != nil {
		return err.Error()
	}
	return string(raw)
}

func (r *run) exited() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// signal sends sig to the supervisor, but not its children, and reports whether it exited.
func (r *run) signal(sig os.Signal) bool {
	if r.db != nil {
		r.db.Close()
	}
	_ = r.cmd.Process.Signal(sig) // it may have exited already
	return poll(r.exited)
}

// stop interrupts the demo, if it is running, and returns an error unless it exits cleanly.
func (d *demo) stop() error {
	if d.run == nil || d.exited() {
		return nil
	}
	if !d.signal(os.Interrupt) {
		d.signal(os.Kill)
		return errors.New("demo did not exit on SIGINT")
	}
	if d.exitErr != nil {
		return fmt.Errorf("stopping the demo: %w\n%s", d.exitErr, d.output())
	}
	return nil
}

func (d *demo) remove() error {
	return errors.Join(localpg.Remove(filepath.Join(d.data, "postgres")), os.RemoveAll(d.dir))
}

// command returns a shop command that is configured by the demo's env file.
func (d *demo) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `. "$0" && exec "$@"`, filepath.Join(d.data, "env"), binary)
	cmd.Args = append(cmd.Args, args...)
	return cmd
}
