// Package supervisor keeps shop commands and a PostgreSQL server running for the demo and the test environment.
//
// A [Process] or [Postgres] restarts on the same address whenever it exits. A Process also exits when its parent dies.
package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"shop/internal/platform/backoff"
)

const (
	restartDelay = 50 * time.Millisecond
	stableAfter  = 10 * time.Second // uptime that resets the restart delay
)

// Process is a supervised shop command that restarts whenever it exits.
type Process struct {
	Name        string
	Executable  string        // the shop binary
	LogDir      string        // output is appended to Name.log in this directory
	StopTimeout time.Duration // between SIGTERM and SIGKILL
	// MaxRestartDelay enables exponential backoff for a crash loop. If it is 0, the delay is always 50 ms.
	MaxRestartDelay time.Duration
	// OnExit, if not nil, is called before each restart with the result of starting and waiting for the command.
	OnExit func(error)

	// The command inherits its listening sockets as descriptors 3 and up, so connections queue during a restart.
	sockets []*os.File
	addrs   []string

	command    string
	env        []string
	readyPath  string
	cancel     context.CancelFunc
	supervisor sync.WaitGroup

	mu      sync.Mutex
	current *os.Process // nil between restarts
	kills   []Lifetime
}

// Lifetime is one execution of a Process.
type Lifetime struct {
	PID        int
	Start, End time.Time
}

// Addr returns the address that the nth call to Listen reserved, counting from 0.
func (p *Process) Addr(n int) string { return p.addrs[n] }

// URL returns the process's HTTP origin.
func (p *Process) URL() string { return "http://" + p.addrs[0] }

// LogFile returns the path of the file to which the command's output is appended.
func (p *Process) LogFile() string { return filepath.Join(p.LogDir, p.Name+".log") }

// Listen reserves a TCP address for the process. Call it before Start, first for the HTTP address.
func (p *Process) Listen(addr string) error {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("reserving a port for %s: %w", p.Name, err)
	}
	defer listener.Close()
	socket, err := listener.(*net.TCPListener).File()
	if err != nil {
		return fmt.Errorf("duplicating the socket of %s: %w", p.Name, err)
	}
	p.sockets, p.addrs = append(p.sockets, socket), append(p.addrs, listener.Addr().String())
	return nil
}

// Start runs a shop command in the background until [Stop]. It adds env to [CleanEnv].
func (p *Process) Start(command string, env ...string) {
	p.command, p.env = command, env
	p.readyPath = "/healthz" // the simulators have no dependencies
	if command == "web" || command == "worker" {
		p.readyPath = "/readyz"
	}

	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	p.supervisor.Go(func() {
		for delay := restartDelay; ; delay = max(restartDelay, min(2*delay, p.MaxRestartDelay)) {
			started := time.Now()
			err := p.runOnce(ctx, command, env)
			if ctx.Err() != nil {
				return
			}
			if p.OnExit != nil {
				p.OnExit(err)
			}

			if time.Since(started) > stableAfter {
				delay = restartDelay
			}
			if backoff.Sleep(ctx, delay) != nil {
				return
			}
		}
	})
}

func (p *Process) runOnce(ctx context.Context, command string, env []string) error {
	log, err := os.OpenFile(p.LogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("opening the log of %s: %w", p.Name, err)
	}
	defer log.Close()

	cmd := exec.CommandContext(ctx, p.Executable, command)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, p.sockets
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the supervisor
	cmd.WaitDelay = p.StopTimeout
	cmd.Cancel = func() error {
		return errors.Join(cmd.Process.Signal(syscall.SIGCONT), cmd.Process.Signal(syscall.SIGTERM))
	}
	// The command exits when its stdin closes, so it does not outlive a killed supervisor.
	cmd.Env = slices.Concat(CleanEnv(), env, []string{"SHOP_EXIT_ON_EOF=stdin"})
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	started := time.Now()
	if err := cmd.Start(); err != nil {
		return err
	}

	p.mu.Lock()
	p.current = cmd.Process
	p.mu.Unlock()
	err = cmd.Wait()

	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = nil
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signal() == syscall.SIGKILL {
		p.kills = append(p.kills, Lifetime{PID: cmd.Process.Pid, Start: started, End: time.Now()})
	}
	return err
}

// PID returns the current process ID, or 0 between restarts.
func (p *Process) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current == nil {
		return 0
	}
	return p.current.Pid
}

// Signal sends s and reports whether the process was running.
func (p *Process) Signal(s syscall.Signal) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current != nil && p.current.Signal(s) == nil
}

// Kill sends SIGKILL and reports whether the process was running.
func (p *Process) Kill() bool { return p.Signal(syscall.SIGKILL) }

// Kills returns the executions that were ended by SIGKILL, oldest first.
func (p *Process) Kills() []Lifetime {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.kills)
}

var healthClient = &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// WaitReady waits until the process passes its readiness check, and returns an error after timeout.
func (p *Process) WaitReady(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL()+p.readyPath, nil)
	for ; err == nil; err = backoff.Sleep(ctx, 20*time.Millisecond) {
		if resp, err := healthClient.Do(req); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
	}
	return fmt.Errorf("waiting for %s to become healthy (see %s): %w", p.Name, p.LogFile(), err)
}

// Suspend stops the processes concurrently and waits for them. They keep their addresses until resume restarts them.
func Suspend(processes ...*Process) (resume func()) {
	for _, p := range processes {
		if p.cancel != nil {
			p.cancel()
		}
	}
	for _, p := range processes {
		p.supervisor.Wait()
	}
	return func() {
		for _, p := range processes {
			p.Start(p.command, p.env...)
		}
	}
}

// Stop stops the processes concurrently, waits for them and releases their addresses. It is idempotent.
func Stop(processes ...*Process) {
	Suspend(processes...)
	for _, p := range processes {
		for _, socket := range p.sockets {
			_ = socket.Close()
		}
	}
}

// CleanEnv returns this process's environment without the settings of a real deployment.
func CleanEnv() []string {
	prefixes := []string{"SHOP_", "STRIPE_", "MAIL_", "RESEND_", "PG", "DATABASE_", "SMTP_"}
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
}
