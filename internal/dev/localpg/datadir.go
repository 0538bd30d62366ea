package localpg

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// ErrInUse means that a running process has locked the data directory.
var ErrInUse = errors.New("in use")

// dataDir is a locked data directory. It contains:
//
//	lock      held with flock, so it is released when its owner dies
//	cluster/  PGDATA
//	password  the superuser's password
//	storage   if present, a symlink to the directory that holds cluster/ and password instead
type dataDir struct {
	path    string
	storage string // path, or the target of the storage link
	lock    *os.File
	user    *syscall.Credential // runs the server; nil means the current user
}

func (d *dataDir) pgdata() string       { return filepath.Join(d.storage, "cluster") }
func (d *dataDir) passwordFile() string { return filepath.Join(d.storage, "password") }
func (d *dataDir) link() string         { return filepath.Join(d.path, "storage") }

// storagePrefix ties external storage to one path, so that a copy of the data directory cannot use or delete it.
func (d *dataDir) storagePrefix() string {
	return fmt.Sprintf("shop-pg-%.6x-", sha256.Sum256([]byte(d.path)))
}

// Remove deletes a data directory and any storage it links to. It returns ErrInUse if the directory is locked,
// and nil if it does not exist.
func Remove(path string) error {
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	d, err := openDataDir(path)
	if err != nil {
		return fmt.Errorf("removing data directory %s: %w", path, err)
	}
	defer d.unlock()
	return d.remove()
}

// openDataDir creates and locks a data directory, and stops any server that its previous owner left running.
func openDataDir(path string) (_ *dataDir, err error) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.MkdirAll(path, 0o700)); err != nil {
		return nil, err
	}
	if path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return nil, err
	}

	// Never chown or delete a directory that this package did not set up.
	lockPath := filepath.Join(path, "lock")
	if entries, _ := os.ReadDir(path); len(entries) > 0 && !exists(lockPath) {
		return nil, errors.New("directory contains other files; use an empty one")
	}
	d := &dataDir{path: path, storage: path}
	if d.lock, err = os.OpenFile(lockPath, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600); err != nil {
		return nil, fmt.Errorf("%w; run as the directory's owner or use another directory", err)
	}
	defer func() {
		if err != nil {
			d.unlock()
		}
	}()

	if err := syscall.Flock(int(d.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		pid, _ := io.ReadAll(d.lock)
		return nil, fmt.Errorf("%w by process %s; stop it or use another directory", ErrInUse, pid)
	} else if err != nil {
		return nil, fmt.Errorf("locking: %w", err)
	}
	_ = d.lock.Truncate(0)
	fmt.Fprint(d.lock, os.Getpid())

	if target, err := os.Readlink(d.link()); err == nil {
		if !strings.HasPrefix(filepath.Base(target), d.storagePrefix()) {
			return nil, fmt.Errorf("directory was moved or copied; move it back, or delete %s to start over", d.link())
		}
		d.storage = target
	}
	return d, stopOrphan(d.pgdata())
}

// prepare selects the user that runs the server and, for a new cluster, where it is stored.
func (d *dataDir) prepare(config Config) (err error) {
	if d.user, err = serverUser(d.pgdata()); err != nil {
		return err
	}
	if !exists(d.storage) {
		return fmt.Errorf("cannot access %s; delete %s to start over", d.storage, d.link())
	}
	if d.storage != d.path || exists(d.pgdata()) {
		return nil
	}

	var bases []string
	switch {
	case config.Ephemeral && useSharedMemory():
		bases = []string{"/dev/shm", "/tmp"}
	case canEnter(d.user, filepath.Dir(d.path)):
		return errors.Join(d.chown(d.path), d.chown(d.lock.Name()))
	// Otherwise we are root, below a directory such as /root that the server's user cannot enter.
	case config.Ephemeral || strings.HasPrefix(d.path, filepath.Clean(os.TempDir())+"/"):
		bases = []string{os.TempDir(), "/tmp"}
	default:
		bases = []string{rootStateDir, "/var/tmp"}
	}
	for _, base := range bases {
		if os.MkdirAll(base, 0o755) != nil || !canEnter(d.user, base) {
			continue
		}
		if storage, err := os.MkdirTemp(base, d.storagePrefix()); err == nil {
			d.storage = storage
			return errors.Join(d.chown(storage), os.Symlink(storage, d.link()))
		}
	}
	return fmt.Errorf("cannot store the cluster in %s", strings.Join(bases, " or "))
}

// useSharedMemory reports whether /dev/shm has 4 GiB free and TMPDIR does not ask for another location.
func useSharedMemory() bool {
	var stat syscall.Statfs_t
	return os.Getenv("TMPDIR") == "" && syscall.Statfs("/dev/shm", &stat) == nil &&
		uint64(stat.Bavail)*uint64(stat.Bsize) >= 4<<30
}

// writePassword stores the superuser's password. Without one, any local user could connect.
func (d *dataDir) writePassword(password string) error {
	_ = os.Remove(d.passwordFile())
	file, err := os.OpenFile(d.passwordFile(), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, password)
	return errors.Join(err, file.Close(), d.chown(file.Name()))
}

func (d *dataDir) chown(path string) error {
	if d.user == nil {
		return nil
	}
	return os.Lchown(path, int(d.user.Uid), int(d.user.Gid))
}

// remove deletes the directory. It retries because exiting backends may still create files.
func (d *dataDir) remove() (err error) {
	for range 200 {
		if err = os.RemoveAll(d.storage); err == nil {
			return os.RemoveAll(d.path)
		}
		time.Sleep(pollInterval)
	}
	return err
}

// unlock releases the lock explicitly, because a child between fork and exec shares the descriptor.
func (d *dataDir) unlock() {
	_ = syscall.Flock(int(d.lock.Fd()), syscall.LOCK_UN)
	_ = d.lock.Close()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func owner(info os.FileInfo) *syscall.Credential {
	stat := info.Sys().(*syscall.Stat_t)
	return &syscall.Credential{Uid: stat.Uid, Gid: stat.Gid}
}
