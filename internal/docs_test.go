package internal

import (
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var (
	testName    = regexp.MustCompile("`((?:Test|Benchmark)\\w+)`")
	link        = regexp.MustCompile(`\]\(([^():\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	htmlAnchor  = regexp.MustCompile(`<a id="([^"]+)">`)
	punctuation = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

func TestDocs_LinksResolve(t *testing.T) {
	t.Parallel()
	pages := readFiles(t, ".md")
	codeBlock := regexp.MustCompile("(?s)```.*?```") // a call of a generic function looks like a link
	for page, text := range pages {
		for _, match := range link.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			file, fragment, _ := strings.Cut(match[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			_, err := os.Stat(path.Join("..", target))
			found := err == nil && (fragment == "" || slices.Contains(anchors(pages[target]), fragment))
			assert.True(t, found, "%s links to %s", page, match[1])
		}
	}
}

func TestDocs_CitedTestsExist(t *testing.T) {
	t.Parallel()
	tests := strings.Join(slices.Collect(maps.Values(readFiles(t, "_test.go"))), "")
	for page, text := range readFiles(t, ".md") {
		for _, match := range testName.FindAllStringSubmatch(text, -1) {
			assert.True(t, strings.Contains(tests, "func "+match[1]+"("), "%s cites %s", page, match[1])
		}
	}
}

// anchors returns a page's link targets as GitHub names them.
func anchors(page string) (all []string) {
	for _, match := range heading.FindAllStringSubmatch(page, -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-"))
	}
	for _, match := range htmlAnchor.FindAllStringSubmatch(page, -1) {
		all = append(all, match[1])
	}
	return all
}
