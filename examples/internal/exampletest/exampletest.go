// Package exampletest starts the processes that the examples' tests need.
package exampletest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/examples/internal/exampledb"
	"shop/internal/dev/testutil/dbtest"
)

// Process is a child process and its descendants. They are killed when the test ends.
type Process struct {
	pid    int
	log    string
	exited chan struct{}
}

// Start runs a command with additional NAME=value settings. Its output is logged if the test fails.
func Start(t *testing.T, env []string, name string, args ...string) *Process {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "output"))
	require.NoError(t, err)
	defer log.Close()

	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start(), "`make test-examples` installs the programs that this test needs")

	p := &Process{pid: cmd.Process.Pid, log: log.Name(), exited: make(chan struct{})}
	go func() { _ = cmd.Wait(); close(p.exited) }()
	t.Cleanup(func() {
		p.Kill()
		if output := p.Output(); t.Failed() {
			t.Logf("%s:\n%s", cmd, output[max(0, len(output)-2000):])
		}
	})
	return p
}

// Kill sends SIGKILL to the process group and waits for its leader to exit.
func (p *Process) Kill() {
	if !p.Exited() {
		_ = syscall.Kill(-p.pid, syscall.SIGKILL)
		<-p.exited
	}
}

// Exited reports whether the process has exited.
func (p *Process) Exited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// Output returns what the process has written to stdout and stderr.
func (p *Process) Output() string {
	output, _ := os.ReadFile(p.log)
	return string(output)
}

// WaitFor polls condition on the test's goroutine, so condition may use require.
func WaitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline, tick := time.Now().Add(3*time.Minute), time.Tick(50*time.Millisecond)
	for !condition() {
		require.True(t, (<-tick).Before(deadline), "timed out waiting for %s", what)
	}
}

// FreePort returns an unused port below the ephemeral range, where outgoing connections cannot take it.
func FreePort(t *testing.T) (port string) {
	WaitFor(t, "a free port", func() bool {
		port = fmt.Sprint(10000 + rand.N(22000))
		l, err := net.Listen("tcp", "127.0.0.1:"+port)
		return err == nil && l.Close() == nil
	})
	return port
}

// WaitForPort waits until a loopback port accepts connections.
func WaitForPort(t *testing.T, port string) {
	WaitFor(t, "port "+port, func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
}

// Database returns a database with only the core's tables and schema, and its URL.
func Database(t *testing.T, schema string) (*pgxpool.Pool, string) {
	admin, url := dbtest.Open(t)
	_, err := admin.Exec(t.Context(), `DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
	require.NoError(t, err)
	pool, err := exampledb.Open(t.Context(), url, schema)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool, url
}

// Redis starts a Redis server without persistence.
func Redis(t *testing.T) (addr string, server *Process) {
	port := FreePort(t)
	server = Start(t, nil, "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "", "--dir", t.TempDir())
	WaitForPort(t, port)
	return "127.0.0.1:" + port, server
}
