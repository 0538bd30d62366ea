package testenv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"shop/internal/platform/backoff"
)

const (
	restartDelay = 50 * time.Millisecond
	stopTimeout  = 5 * time.Second // between SIGTERM and SIGKILL
)

// Process is a supervised shop command that restarts whenever it exits.
type Process struct {
	Name string

	executable string
	logDir     string
	log        *slog.Logger
	// The command inherits its listening sockets as descriptors 3 and up, so connections queue during a restart.
	sockets []*os.File
	addrs   []string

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

// URL returns the process's HTTP origin.
func (p *Process) URL() string { return "http://" + p.addrs[0] }

func (p *Process) logFile() string { return filepath.Join(p.logDir, p.Name+".log") }

func (p *Process) listen() error {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return fmt.Errorf("reserving a port for %s: %w", p.Name, err)
	}
	defer listener.Close()
	socket, err := listener.File()
	if err != nil {
		return fmt.Errorf("duplicating the socket of %s: %w", p.Name, err)
	}
	p.sockets, p.addrs = append(p.sockets, socket), append(p.addrs, listener.Addr().String())
	return nil
}

func (p *Process) start(command string, env ...string) {
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	p.supervisor.Go(func() {
		for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, restartDelay) {
			if err := p.runOnce(ctx, command, env); err != nil && ctx.Err() == nil {
				p.log.Error("process failed to start", "process", p.Name, "error", err)
			}
		}
	})
}

func (p *Process) runOnce(ctx context.Context, command string, env []string) error {
	log, err := os.OpenFile(p.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()

	cmd := exec.CommandContext(ctx, p.executable, command)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, p.sockets
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = stopTimeout
	cmd.Cancel = func() error {
		return errors.Join(cmd.Process.Signal(syscall.SIGCONT), cmd.Process.Signal(syscall.SIGTERM))
	}
	// The command exits when its stdin closes, so it does not outlive a killed supervisor.
	cmd.Env = slices.Concat(cleanEnv(), env, []string{"SHOP_EXIT_ON_EOF=stdin"})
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
	_ = cmd.Wait() // the exit status is read below

	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = nil
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signal() == syscall.SIGKILL {
		p.kills = append(p.kills, Lifetime{PID: cmd.Process.Pid, Start: started, End: time.Now()})
	}
	return nil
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

var healthClient = &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// WaitReady waits until the process passes its health check, and returns an error after timeout.
func (p *Process) WaitReady(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL()+"/healthz", nil)
	for ; err == nil; err = backoff.Sleep(ctx, 20*time.Millisecond) {
		if resp, err := healthClient.Do(req); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
	}
	return fmt.Errorf("waiting for %s to become healthy (see %s): %w", p.Name, p.logFile(), err)
}

func stopAll(processes ...*Process) {
	for _, p := range processes {
		if p.cancel != nil {
			p.cancel()
		}
	}
	for _, p := range processes {
		p.supervisor.Wait()
		for _, socket := range p.sockets {
			_ = socket.Close()
		}
	}
}
