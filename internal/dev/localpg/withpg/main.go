// Command withpg runs a command with a temporary PostgreSQL cluster:
//
//	go run ./internal/dev/localpg/withpg -- go test ./...
//
// It sets TEST_DATABASE_URL, forwards signals and exits with the command's exit code (128+n for signal n).
// The cluster is deleted on exit, even if withpg is killed. SHOP_PG_BIN selects the PostgreSQL binaries.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"shop/internal/dev/localpg"
)

// exitSetupFailed is the exit code if the cluster or the command cannot start.
const exitSetupFailed = 125

var stopSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT}

func main() {
	keep := flag.Bool("keep", false, "keep the cluster running after the command exits, until Ctrl-C")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: withpg [--keep] -- COMMAND [ARG...]")
		os.Exit(2)
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, stopSignals...)

	cluster, err := startCluster()
	if err != nil {
		fmt.Fprintln(os.Stderr, "withpg:", err)
		os.Exit(exitSetupFailed)
	}
	url := cluster.URL("postgres")
	code := run(flag.Args(), url, signals)
	if *keep {
		fmt.Fprintf(os.Stderr, "withpg: exit code %d. Press Ctrl-C to delete the cluster.\n  psql '%s'\n", code, url)
		<-signals
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	if err := cluster.Stop(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "withpg:", err)
	}
	cancel()
	os.Exit(code)
}

func startCluster() (*localpg.Cluster, error) {
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals...)
	defer stop()
	return localpg.StartForTests(ctx)
}

// run runs a command and returns its exit code.
func run(args []string, url string, signals <-chan os.Signal) int {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), "TEST_DATABASE_URL="+url)
	if err := cmd.Start(); err != nil {
		fmt.Fprintln(os.Stderr, "withpg:", err)
		return exitSetupFailed
	}

	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	for {
		select {
		case sig := <-signals:
			if !fromTerminal(sig) {
				_ = cmd.Process.Signal(sig)
			}
		case <-exited:
			if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
				return 128 + int(status.Signal())
			}
			return cmd.ProcessState.ExitCode()
		}
	}
}

// fromTerminal reports whether sig probably came from the keyboard, in which case the command received it too.
func fromTerminal(sig os.Signal) bool {
	if sig != syscall.SIGINT && sig != syscall.SIGQUIT {
		return false
	}
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	foreground, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == unix.Getpgrp()
}
