//go:build unix

package stripesim

import (
	"os"
	"syscall"
)

// lockFile takes an exclusive lock on f without blocking. The kernel releases it if the process dies.
func lockFile(f *os.File) error {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// unlockFile releases the lock explicitly. Closing f is not enough while a forked child still holds the
// descriptor.
func unlockFile(f *os.File) { _ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }
