package internal

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
	"github.com/stretchr/testify/require"
)

// An overlay hides the files that Docker would not send. Unlike a copy in another directory, it can use the build
// cache.
func TestDockerContext_Builds(t *testing.T) {
	t.Parallel()
	hidden := map[string]string{}
	for _, file := range dockerIgnoredFiles(t) {
		hidden[file] = ""
	}
	overlay, err := json.Marshal(map[string]any{"Replace": hidden})
	require.NoError(t, err)
	overlayFile := filepath.Join(t.TempDir(), "overlay.json")
	require.NoError(t, os.WriteFile(overlayFile, overlay, 0o600))

	// This compiles both programs without the cost of linking them.
	build := exec.CommandContext(t.Context(), "go", "list", "-export",
		"-overlay", overlayFile, "-buildvcs=false", "./cmd/shop", "./cmd/shopdev")
	build.Dir = ".."
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
}

// go mod download fails without the go.mod of every module that is replaced by a directory.
func TestDockerfile_CopiesLocalModulesBeforeDownloading(t *testing.T) {
	t.Parallel()
	goMod, err := os.ReadFile("../go.mod")
	require.NoError(t, err)
	dockerfile, err := os.ReadFile("../Dockerfile")
	require.NoError(t, err)
	before, _, _ := strings.Cut(string(dockerfile), "go mod download")
	modules := regexp.MustCompile(`=> \./(\S+)`).FindAllStringSubmatch(string(goMod), -1)
	require.NotEmpty(t, modules)
	for _, module := range modules {
		require.Contains(t, before, "COPY "+module[1]+"/go.mod")
	}
}

// dockerIgnoredFiles returns the files that .dockerignore excludes, outside hidden directories.
func dockerIgnoredFiles(t *testing.T) (files []string) {
	root := os.DirFS("..")
	ignore, err := root.Open(".dockerignore")
	require.NoError(t, err)
	defer ignore.Close()
	patterns, err := ignorefile.ReadAll(ignore)
	require.NoError(t, err)
	matcher, err := patternmatcher.New(patterns)
	require.NoError(t, err)

	require.NoError(t, fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		ignored, err := matcher.MatchesOrParentMatches(file)
		if ignored {
			files = append(files, file)
		}
		return err
	}))
	return files
}
