//go:build !unix

package browsertest

import "os"

func lockFile(*os.File) error { return nil }
