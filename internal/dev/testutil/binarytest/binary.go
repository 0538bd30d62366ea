// Package binarytest provides the programs to tests that run it as a subprocess.
package binarytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// With sets *binary to the path of shopdev, calls run and returns its exit code, for use in TestMain. It uses
// SHOP_TEST_BINARY, which `make test` sets, or builds a temporary binary. It returns 1 if the build fails.
func With(binary *string, run func() int) int {
	return with("shopdev", "SHOP_TEST_BINARY", binary, run)
}

// WithProduction is [With] for shop. Its variable is SHOP_TEST_PRODUCTION_BINARY.
func WithProduction(binary *string, run func() int) int {
	return with("shop", "SHOP_TEST_PRODUCTION_BINARY", binary, run)
}

func with(program, variable string, binary *string, run func() int) int {
	if *binary = os.Getenv(variable); *binary != "" {
		return run()
	}
	dir, err := os.MkdirTemp("", "shop-test-bin-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "creating a directory for the binary:", err)
		return 1
	}
	defer os.RemoveAll(dir)
	*binary = filepath.Join(dir, program)
	build := exec.Command("go", "build", "-o", *binary, "shop/cmd/"+program)
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	if err := build.Run(); err != nil {
		fmt.Fprintf(os.Stderr, "building %s: %v\n", program, err)
		return 1
	}
	return run()
}
