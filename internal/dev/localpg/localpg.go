// Package localpg runs a private PostgreSQL cluster on 127.0.0.1 for the demo and for tests.
//
// One process at a time owns a data directory. If that process or the server is killed, the next Start recovers
// the cluster with all committed data.
package localpg

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// Config configures a cluster. Only DataDir is required.
type Config struct {
	// DataDir holds the cluster and its password, and is created if necessary. It may link to files stored
	// elsewhere, so delete it with Remove.
	DataDir string
	// LogDir holds postgresql.log. It defaults to DataDir.
	LogDir string
	// Port is the TCP port. Zero selects a free one.
	Port int
	// BinDir is passed to FindBin. If it is empty and PostgreSQL is not installed, Start downloads it.
	BinDir string
	// Settings are server parameters, such as fsync=off. They are not persisted.
	Settings map[string]string
	// ExitWithParent stops the server when this process exits, even on SIGKILL.
	ExitWithParent bool
	// Ephemeral deletes DataDir when the server stops, and stores the cluster in /dev/shm if it has room.
	Ephemeral bool
	// StandbyOf creates the cluster as a streaming standby of another one.
	StandbyOf *Cluster
	// Logger receives progress messages. Nil discards them.
	Logger *slog.Logger
}

// Cluster is a running PostgreSQL server.
type Cluster struct {
	config   Config
	dir      *dataDir
	password string
	port     int
	watchdog *watchdog
	server   *process
	done     chan struct{}
}

// Start creates the cluster if necessary, starts the server and waits until it accepts connections.
// It returns ErrInUse if the data directory is locked. ctx applies only to startup.
func Start(ctx context.Context, config Config) (*Cluster, error) {
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	dir, err := openDataDir(config.DataDir)
	if err != nil {
		return nil, fmt.Errorf("opening data directory %s: %w", config.DataDir, err)
	}

	c := &Cluster{config: config, dir: dir, done: make(chan struct{})}
	if err := c.start(ctx); err != nil {
		c.cleanup()
		return nil, fmt.Errorf("starting PostgreSQL in %s: %w", config.DataDir, err)
	}
	config.Logger.Info("PostgreSQL is ready", "port", c.port, "dir", dir.storage)

	go func() {
		<-c.server.exited
		c.cleanup()
	}()
	return c, nil
}

func (c *Cluster) start(ctx context.Context) error {
	if err := c.dir.prepare(c.config); err != nil {
		return err
	}
	version, err := os.ReadFile(filepath.Join(c.dir.pgdata(), "PG_VERSION"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	major := firstNumber(string(version))

	if c.config.ExitWithParent {
		var remove []string
		if c.config.Ephemeral {
			remove = []string{c.dir.storage, c.dir.path}
		}
		if c.watchdog, err = startWatchdog(remove); err != nil {
			return err
		}
	}

	bin, err := findOrDownload(ctx, c.config, major)
	if err != nil {
		return err
	}
	if major == 0 {
		create := c.initdb
		if c.config.StandbyOf != nil {
			create = c.clonePrimary
		}
		if err := create(ctx, bin); err != nil {
			return err
		}
	}
	password, err := os.ReadFile(c.dir.passwordFile())
	if err != nil {
		return fmt.Errorf("%w; restore the file, or delete the data directory to start over", err)
	}
	c.password = strings.TrimSpace(string(password))

	for deadline := time.Now().Add(time.Minute); ; time.Sleep(pollInterval) {
		if err := c.launch(ctx, bin); !errors.Is(err, errBusy) || time.Now().After(deadline) {
			return err
		}
	}
}

// initdb creates the cluster under a temporary name, so a crash never leaves a partial one in place.
func (c *Cluster) initdb(ctx context.Context, bin string) error {
	leftovers, _ := filepath.Glob(c.dir.pgdata() + ".*")
	for _, dir := range leftovers {
		_ = os.RemoveAll(dir)
	}
	if err := c.dir.writePassword(rand.Text()); err != nil {
		return err
	}

	staging := c.dir.pgdata() + "." + rand.Text()
	var output strings.Builder
	for _, locale := range []string{"C.UTF-8", "C"} { // Older systems lack C.UTF-8.
		output.Reset()
		p, err := c.spawn(&output, filepath.Join(bin, "initdb"), "-D", staging, "-U", "postgres", "-E", "UTF8",
			"--locale="+locale, "--auth=scram-sha-256", "--pwfile="+c.dir.passwordFile(), "--no-sync")
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			p.kill()
			return ctx.Err()
		case <-p.exited:
		}
		if p.cmd.ProcessState.Success() {
			return os.Rename(staging, c.dir.pgdata())
		}
	}
	return fmt.Errorf("initdb failed (the file system must support Unix permissions):\n%s", &output)
}

// clonePrimary creates the cluster from a base backup of Config.StandbyOf.
func (c *Cluster) clonePrimary(_ context.Context, bin string) error {
	primary := c.config.StandbyOf
	cmd := command(c.dir.user, filepath.Join(bin, "pg_basebackup"), "-D", c.dir.pgdata(), "-U", "postgres",
		"-h", "127.0.0.1", "-p", strconv.Itoa(primary.port), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	cmd.Env = append(cmd.Env, "PGPASSWORD="+primary.password)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("running pg_basebackup: %w\n%s", err, output)
	}
	return c.dir.writePassword(primary.password)
}

// errBusy means that a killed server's backends are still exiting, or that another process took the port first.
var errBusy = errors.New("shared memory or port is busy")

// launch makes one attempt to start the server.
func (c *Cluster) launch(ctx context.Context, bin string) (err error) {
	if c.port, err = availablePort(c.config.Port); err != nil {
		return err
	}
	log, offset, err := openLog(cmp.Or(c.config.LogDir, c.dir.path))
	if err != nil {
		return err
	}
	defer log.Close()

	args := []string{"-D", c.dir.pgdata()}
	for _, name := range slices.Sorted(maps.Keys(c.config.Settings)) {
		args = append(args, "-c", name+"="+c.config.Settings[name])
	}
	args = append(args, "-h", "127.0.0.1", "-p", strconv.Itoa(c.port), "-c", "unix_socket_directories=")
	if c.server, err = c.spawn(log, filepath.Join(bin, "postgres"), args...); err != nil {
		return err
	}

	for {
		select {
		case <-time.After(pollInterval):
			if pid, status := readPIDFile(c.dir.pgdata()); pid == c.server.cmd.Process.Pid && status == "ready" {
				return nil
			}
		case <-ctx.Done():
			c.server.kill()
			return ctx.Err()
		case <-c.server.exited:
			// Every startup failure has exit code 1. Only the log tells them apart.
			out, _ := io.ReadAll(io.NewSectionReader(log, offset, 16<<10))
			if bytes.Contains(out, []byte("shared memory block")) || bytes.Contains(out, []byte("could not bind")) {
				return fmt.Errorf("%w:\n%s", errBusy, out)
			}
			return fmt.Errorf("server exited:\n%s", out)
		}
	}
}

// openLog opens the server log for appending and returns its size. It rotates a log that exceeds 8 MiB.
func openLog(dir string) (file *os.File, size int64, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, 0, err
	}
	path := filepath.Join(dir, "postgresql.log")
	if info, err := os.Stat(path); err == nil {
		// Also rotate a log written by another user, as happens after running with sudo.
		if size = info.Size(); size > 8<<20 || int(owner(info).Uid) != os.Geteuid() {
			size, _ = 0, os.Rename(path, path+".1")
		}
	}
	file, err = os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND|syscall.O_NOFOLLOW, 0o600)
	return file, size, err
}

// availablePort checks that port is free, or selects a free port if it is zero.
func availablePort(port int) (int, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		return 0, err
	}
	return listener.Addr().(*net.TCPAddr).Port, listener.Close()
}

func (c *Cluster) cleanup() {
	if c.config.Ephemeral {
		if err := c.dir.remove(); err != nil {
			c.config.Logger.Warn("removing ephemeral cluster", "error", err)
		}
	}
	c.watchdog.stop()
	c.dir.unlock()
	close(c.done)
}

// URL returns the superuser's connection string for database.
func (c *Cluster) URL(database string) string {
	return fmt.Sprintf("postgres://postgres:%s@127.0.0.1:%d/%s?sslmode=disable",
		c.password, c.port, url.PathEscape(database))
}

// Port returns the server's TCP port.
func (c *Cluster) Port() int { return c.port }

// Dir returns the directory that stores the cluster: Config.DataDir or the directory it links to.
func (c *Cluster) Dir() string { return c.dir.storage }

// Done is closed when the server has exited and the data directory is unlocked.
func (c *Cluster) Done() <-chan struct{} { return c.done }

// EnsureDatabase creates a database if it does not exist.
func (c *Cluster) EnsureDatabase(ctx context.Context, name string) error {
	conn, err := pgx.Connect(ctx, c.URL("postgres"))
	if err == nil {
		defer conn.Close(ctx)
		_, err = conn.Exec(ctx, `CREATE DATABASE `+pgx.Identifier{name}.Sanitize())
	}
	if err != nil && postgres.Code(err) != pgerrcode.DuplicateDatabase {
		return fmt.Errorf("creating database %s: %w", name, err)
	}
	return nil
}

// Stop rolls back open transactions and shuts the server down. If ctx ends first, Stop kills the server and
// returns the context's error. Committed data survives either way. Stop is idempotent.
func (c *Cluster) Stop(ctx context.Context) error {
	defer func() { <-c.done }()
	signal := fastShutdown
	if c.config.Ephemeral {
		signal = immediateShutdown
	}
	if errors.Is(c.server.cmd.Process.Signal(signal), os.ErrProcessDone) {
		return nil
	}

	select {
	case <-c.server.exited:
		return nil
	case <-ctx.Done():
		c.server.kill()
		return fmt.Errorf("stopping PostgreSQL gracefully: %w", ctx.Err())
	}
}

// StartForTests starts an ephemeral cluster that trades durability for speed and exits with this process.
func StartForTests(ctx context.Context) (*Cluster, error) {
	dir, err := os.MkdirTemp("", "shop-test-")
	if err != nil {
		return nil, err
	}
	return Start(ctx, Config{
		DataDir: dir, BinDir: os.Getenv("SHOP_PG_BIN"), ExitWithParent: true, Ephemeral: true,
		Settings: map[string]string{
			"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off",
			"max_connections": "300", "jit": "off",
		},
	})
}
