// Package guide checks that the Go code in the library's documentation compiles.
package guide

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// blocks returns the Go code of the guide and of oncestripe's README: whole files, which have a package clause,
// and fragments.
func blocks(t *testing.T) (files, fragments []string) {
	guide := read(t, "../../README.md", "../../*/README.md")
	for _, match := range regexp.MustCompile("(?s)```go\\b.*?\n(.*?)```").FindAllStringSubmatch(guide, -1) {
		if code := match[1]; strings.Contains(normalize(code), "\npackage ") {
			files = append(files, code)
		} else {
			fragments = append(fragments, code)
		}
	}
	return files, fragments
}

// read returns the contents of the files that match the patterns.
func read(t *testing.T, patterns ...string) string {
	var all strings.Builder
	for _, pattern := range patterns {
		paths, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, paths, pattern)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			all.Write(text)
		}
	}
	return all.String()
}

// normalize removes blank lines, indentation and alignment. Every line is between two newlines.
func normalize(code string) string {
	var normal strings.Builder
	for line := range strings.Lines(code) {
		if words := strings.Fields(line); len(words) > 0 {
			normal.WriteString("\n" + strings.Join(words, " "))
		}
	}
	return normal.String() + "\n"
}

func TestGuide_FilesCompileAsOnePackage(t *testing.T) {
	files, _ := blocks(t)
	require.NotEmpty(t, files)
	dir, args := t.TempDir(), []string{"list", "-export", "-test"} // compiles without linking
	for i, code := range files {
		path := filepath.Join(dir, fmt.Sprintf("file%d_test.go", i+1))
		require.NoError(t, os.WriteFile(path, []byte(code), 0o600))
		args = append(args, path)
	}
	output, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput()
	require.NoError(t, err, "compiling the whole files in README.md:\n%s", output)
}

func TestGuide_FragmentsAreInCompiledFiles(t *testing.T) {
	compiled := normalize(read(t,
		"fragments_test.go", "recipes_test.go", "steps_test.go", "../../example*_test.go", "../../*/example*_test.go",
		// These have the ORMs, on which this module must not depend.
		"../../../examples/databasesql/*_test.go", "../../../examples/credits/*.go",
	))

	_, fragments := blocks(t)
	require.NotEmpty(t, fragments)
	comment := regexp.MustCompile(`(?m)^//`).ReplaceAllString(read(t, "../../oncesql/doc.go"), "")
	recipes := regexp.MustCompile(`(?m)(^\t.*\n)+`).FindAllString(comment, -1) // no Example can import their ORMs
	require.NotEmpty(t, recipes)
	for _, fragment := range append(fragments, recipes...) {
		if !strings.Contains(compiled, normalize(fragment)) {
			t.Errorf("No test compiles this block of documentation. Put the same lines, with their comments, in "+
				"internal/guide/fragments_test.go or in a package's example_test.go:\n\n%s", fragment)
		}
	}
}
