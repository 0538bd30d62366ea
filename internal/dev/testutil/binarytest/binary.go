// Package binarytest provides the shop binary to tests that run it as a subprocess.
package binarytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// With sets *binary to the path of the binary, calls run and returns its exit code, for use in TestMain. It uses
// SHOP_TEST_BINARY, which `make test` sets, or builds a temporary binary. It returns 1 if the build fails.
func With(binary *string, run func() int) int {
	if *binary = os.Getenv("SHOP_TEST_BINARY"); *binary != "" {
		return run()
	}
	dir, err := os.MkdirTemp("", "shop-test-bin-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "creating a directory for the binary:", err)
		return 1
	}
	defer os.RemoveAll(dir)
	*binary = filepath.Join(dir, "shop")
	build := exec.Command("go", "build", "-o", *binary, "shop/cmd/shop")
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	if err := build.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "building the shop:", err)
		return 1
	}
	return run()
}
