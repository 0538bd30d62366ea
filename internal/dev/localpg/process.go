package localpg

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// See https://www.postgresql.org/docs/current/server-shutdown.html.
const (
	fastShutdown      = syscall.SIGINT
	immediateShutdown = syscall.SIGQUIT
)

const (
	pollInterval = 10 * time.Millisecond
	killTimeout  = 5 * time.Second // from immediate shutdown to SIGKILL
)

// serverUser returns an unprivileged user if we are root, because PostgreSQL refuses to run as root, and nil
// otherwise. An existing cluster keeps its owner, so running once with sudo does not lock that user out.
func serverUser(pgdata string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	if info, err := os.Lstat(pgdata); err == nil && owner(info).Uid != 0 {
		return owner(info), nil
	}
	for _, name := range []string{"postgres", "_postgres", "nobody"} {
		if u, err := user.Lookup(name); err == nil {
			uid, _ := strconv.Atoi(u.Uid)
			gid, _ := strconv.Atoi(u.Gid)
			return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
		}
	}
	return nil, errors.New("PostgreSQL cannot run as root; create a user with: useradd --system postgres")
}

func canEnter(as *syscall.Credential, dir string) bool {
	return as == nil || command(as, "/bin/sh", "-c", `cd "$0"`, dir).Run() == nil
}

// command returns a command in its own process group, which shields it from Ctrl-C.
// It does not inherit our secrets, locale or PG* variables.
func command(as *syscall.Credential, path string, args ...string) *exec.Cmd {
	cmd := exec.Command(path, args...)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: as}
	cmd.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/", "LC_ALL=C", "TZ=UTC"}
	for _, name := range []string{"LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "DYLD_FALLBACK_LIBRARY_PATH"} {
		if value := os.Getenv(name); value != "" {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	return cmd
}

type process struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// spawn starts a program as the server's user and registers it with the watchdog.
func (c *Cluster) spawn(output io.Writer, path string, args ...string) (*process, error) {
	p := &process{cmd: command(c.dir.user, path, args...), exited: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = output, output
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("%w; the binaries must be executable by a non-root user", err)
	}
	c.watchdog.watch(p.cmd.Process.Pid)
	go func() {
		_ = p.cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

func (p *process) kill() {
	_ = p.cmd.Process.Signal(immediateShutdown)
	timer := time.AfterFunc(killTimeout, func() { _ = p.cmd.Process.Kill() })
	defer timer.Stop()
	<-p.exited
}

// watchdogScript reads PIDs until its input closes, which means that the parent has died.
// It then stops the last process and deletes the directories given as arguments.
const watchdogScript = `
trap '' HUP INT TERM
while read -r line; do pid=$line; done
if [ -n "$pid" ] && kill -QUIT "-$pid"; then
	n=0
	while kill -0 "$pid" && [ $((n += 1)) -le 100 ]; do sleep 0.05; done
	kill -KILL "-$pid"
fi
rm -rf -- "$@" || { sleep 2; rm -rf -- "$@"; }
`

// watchdog cleans up after this process dies. A nil watchdog does nothing.
type watchdog struct {
	cmd   *exec.Cmd
	input io.Writer
}

func startWatchdog(remove []string) (*watchdog, error) {
	cmd := command(nil, "/bin/sh", append([]string{"-c", watchdogScript, "shop-pg-watchdog"}, remove...)...)
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("starting watchdog: %w", err)
	}
	return &watchdog{cmd: cmd, input: input}, nil
}

func (w *watchdog) watch(pid int) {
	if w != nil {
		fmt.Fprintln(w.input, pid)
	}
}

func (w *watchdog) stop() {
	if w != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
}

// readPIDFile returns lines 1 and 8 of postmaster.pid, or zero values if they are missing.
func readPIDFile(pgdata string) (pid int, status string) {
	text, _ := os.ReadFile(filepath.Join(pgdata, "postmaster.pid"))
	lines := strings.Split(string(text), "\n")
	pid, _ = strconv.Atoi(lines[0])
	if len(lines) >= 8 {
		status = strings.TrimSpace(lines[7])
	}
	return pid, status
}

// stopOrphan stops any server that runs in pgdata. The caller must hold the lock.
func stopOrphan(pgdata string) error {
	pid, _ := readPIDFile(pgdata)
	for start := time.Now(); pid > 1 && isPostmaster(pid, pgdata); time.Sleep(pollInterval) {
		switch elapsed := time.Since(start); {
		case elapsed < killTimeout:
			_ = syscall.Kill(pid, immediateShutdown)
		case elapsed < time.Minute:
			_ = syscall.Kill(pid, syscall.SIGKILL)
		default:
			return fmt.Errorf("cannot stop the previous server (PID %d)", pid)
		}
	}

	// PostgreSQL refuses to start if the PID was reused. It still detects live backends by their shared memory.
	return os.RemoveAll(filepath.Join(pgdata, "postmaster.pid"))
}

// isPostmaster checks the command line of pid, because another program may have reused the PID.
func isPostmaster(pid int, pgdata string) bool {
	args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if runtime.GOOS != "linux" {
		args, _ = exec.Command("ps", "-ww", "-o", "command=", "-p", strconv.Itoa(pid)).Output()
	}
	return strings.Contains(strings.ReplaceAll(string(args), "\x00", " "), "postgres -D "+pgdata+" ")
}
