//go:build unix

package browsertest

import (
	"os"
	"syscall"
)

// lockFile waits until no other process holds the file.
func lockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }
