// Package binarytest builds the program for tests that start it.
package binarytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// With runs tests with the path of the program, and returns their exit code. It is
// the one that SHOP_TEST_BINARY names, which `make test` has just built; otherwise it
// is built into a folder that goes away again, and the code is 1 when it cannot be.
func With(run func(binary string) int) int {
	if built := os.Getenv("SHOP_TEST_BINARY"); built != "" {
		return run(built)
	}
	dir, err := os.MkdirTemp("", "shop-test-bin-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "making a folder for the binary:", err)
		return 1
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "shop")
	build := exec.Command("go", "build", "-o", binary, "shop/cmd/shop")
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	if err := build.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "building the shop:", err)
		return 1
	}
	return run(binary)
}
