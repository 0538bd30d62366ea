//go:build unix

package browsertest

import (
	"os"
	"syscall"
)

// lockFile blocks until it acquires an exclusive lock on f.
func lockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }
