//go:build slow

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// shellBlock is a block of shell lines in a page; one that is "refused" shows an error.
var shellBlock = regexp.MustCompile("(?s)```sh( refused)?\n(.*?)```")

// The lines of docs/api.md work as they are pasted, and a second time.
func TestTheLinesOfTheAPIPageWork(t *testing.T) {
	t.Parallel()
	d := startDemo(t) // the lists show what anybody bought
	page, err := os.ReadFile("../docs/api.md")
	require.NoError(t, err)
	// A request that fails ends the script, unless the page says that it is refused.
	script := "set -euo pipefail\ncurl() { command curl --fail-with-body \"$@\"; }\n"
	for _, block := range shellBlock.FindAllStringSubmatch(string(page), -1) {
		lines := block[2]
		if block[1] != "" {
			lines = "if\n" + lines + "then echo 'it was not refused'; exit 1; fi\n"
		}
		script += lines + "echo\n"
	}
	const address = "http://127.0.0.1:8080/api/v1"
	require.Contains(t, script, address)
	script = strings.ReplaceAll(script, address, d.APIURL)
	dir := t.TempDir()
	require.NoError(t, os.Symlink(d.data, filepath.Join(dir, ".demo")))
	run := func() string {
		cmd := exec.Command("bash", "-c", script)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	first := run()
	for _, part := range []string{`"sku":"enamel-mug"`, `"state":"paid"`, "dempotent-", `"first":2,"now":3`, `"amount":500`, `"purpose":"tip"`, `"state":"payment_failed"`, `"attempt":2`,
		`"action":{"type":"redirect"`, "the bank: http", "/_sim/3ds/",
		`"state":"succeeded"`, `"type":"order.paid"`, `"state":"enabled"`} {
		require.Contains(t, first, part)
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 1, "the lines leave no file in the clone")
	again := run()
	ids := regexp.MustCompile(`(ord|rfd|cap|we)_[a-z0-9]{26}`)
	require.ElementsMatch(t, unique(ids.FindAllString(first, -1)), unique(ids.FindAllString(again, -1)), "nothing is done twice")
}

func unique(all []string) (once []string) {
	seen := map[string]bool{}
	for _, s := range all {
		if !seen[s] {
			seen[s] = true
			once = append(once, s)
		}
	}
	return once
}
