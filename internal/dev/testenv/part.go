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
	"sync"
	"syscall"
	"time"
)

// Part is one process of the world, started again whenever it dies.
type Part struct {
	Name       string
	executable string
	args, env  []string
	log        string
	sockets    []socket // ours, and handed on at each start: who connects meanwhile waits

	mu      sync.Mutex
	cmd     *exec.Cmd
	line    func() error // closes the lifeline
	runs    []Run
	now     Run // the life that goes on; its PID is 0 when there is none
	ending  bool
	ended   chan struct{}
	started bool
}

// Run is one life of a part.
type Run struct {
	Part       string
	PID        int
	Start, End time.Time
	Killed     bool // by SIGKILL
}

// URL is where its first socket listens.
func (p *Part) URL() string { return "http://" + p.sockets[0].addr }

// restartPause is how long a dead part stays dead.
const restartPause = 50 * time.Millisecond

func (p *Part) start(ctx context.Context, log *slog.Logger) {
	p.ended, p.started = make(chan struct{}), true
	go func() {
		defer close(p.ended)
		for {
			err := p.runOnce()
			if errors.Is(err, errEnding) {
				return
			}
			if err != nil { // the machine was short of something for a moment
				log.ErrorContext(ctx, "starting a part again", "part", p.Name, "error", err)
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(restartPause):
			}
		}
	}()
}

var errEnding = errors.New("the part is not to be started again")

// runOnce runs the process to its end. Its standard input is a lifeline: it
// stops with us, however we end.
func (p *Part) runOnce() error {
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("opening the log of %s: %w", p.Name, err)
	}
	defer log.Close()
	cmd := exec.Command(p.executable, p.args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = p.env, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	for _, s := range p.sockets {
		cmd.ExtraFiles = append(cmd.ExtraFiles, s.file)
	}
	lifeline, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("opening the lifeline of %s: %w", p.Name, err)
	}
	p.mu.Lock()
	if p.ending {
		p.mu.Unlock()
		return errEnding
	}
	if err := cmd.Start(); err != nil {
		p.mu.Unlock()
		return fmt.Errorf("starting %s: %w", p.Name, err)
	}
	p.cmd, p.line = cmd, lifeline.Close
	run := Run{Part: p.Name, PID: cmd.Process.Pid, Start: time.Now()}
	p.now = run
	p.mu.Unlock()
	_ = cmd.Wait() // how it ended is read from its state
	run.End = time.Now()
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok {
		run.Killed = status.Signaled() && status.Signal() == syscall.SIGKILL
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cmd, p.now = nil, Run{}
	if p.ending {
		return errEnding
	}
	p.runs = append(p.runs, run)
	return nil
}

// Signal sends a signal to the process that runs now; false when none does.
func (p *Part) Signal(s syscall.Signal) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd != nil && p.cmd.Process.Signal(s) == nil
}

// Kill ends the process as a lost machine does.
func (p *Part) Kill() bool { return p.Signal(syscall.SIGKILL) }

// Freeze stops the process where it stands for a while, and returns its number; 0
// when none runs.
func (p *Part) Freeze(ctx context.Context, d time.Duration) (pid int) {
	p.mu.Lock()
	if p.cmd != nil && p.cmd.Process.Signal(syscall.SIGSTOP) == nil {
		pid = p.cmd.Process.Pid
	}
	p.mu.Unlock()
	if pid == 0 {
		return 0
	}
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	p.Signal(syscall.SIGCONT)
	return pid
}

// Log is the file with what it has said, over all its lives.
func (p *Part) Log() string { return p.log }

// Runs lists the lives that have ended.
func (p *Part) Runs() []Run {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]Run(nil), p.runs...)
}

// Lives lists all lives; the one that goes on ends now.
func (p *Part) Lives() []Run {
	p.mu.Lock()
	defer p.mu.Unlock()
	lives := append([]Run(nil), p.runs...)
	if p.now.PID != 0 {
		lives = append(lives, Run{Part: p.now.Part, PID: p.now.PID, Start: p.now.Start, End: time.Now()})
	}
	return lives
}

// end tells the part to stop for good.
func (p *Part) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ending = true
	if p.cmd != nil {
		_ = p.cmd.Process.Signal(syscall.SIGCONT) // a frozen one hears nothing
		_ = p.cmd.Process.Signal(syscall.SIGTERM)
		_ = p.line()
	}
}

// stopEach is how long a part may take to stop before it is killed.
const stopEach = 5 * time.Second

func (p *Part) wait() {
	if p.started {
		select {
		case <-p.ended:
		case <-time.After(stopEach):
			p.Kill()
			<-p.ended
		}
	}
	for _, s := range p.sockets {
		if s.file != nil {
			_ = s.file.Close()
		}
	}
}

var healthClient = &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// Ready asks the part once whether it is well.
func (p *Part) Ready(ctx context.Context) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL()+"/healthz", nil)
	if err != nil {
		return false
	}
	resp, err := healthClient.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// WaitReady waits until the part is well.
func (p *Part) WaitReady(ctx context.Context, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !p.Ready(ctx) {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s did not get ready within %s; its last words are in %s", p.Name, patience, p.log)
		case <-tick.C:
		}
	}
	return nil
}

// socket is an address that stays ours while the part that serves it is dead.
type socket struct {
	addr string
	file *os.File
}

func listen() (socket, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return socket{}, fmt.Errorf("taking a port: %w", err)
	}
	defer l.Close() // the file is a socket of its own
	file, err := l.(*net.TCPListener).File()
	if err != nil {
		return socket{}, fmt.Errorf("keeping a port: %w", err)
	}
	return socket{addr: l.Addr().String(), file: file}, nil
}
