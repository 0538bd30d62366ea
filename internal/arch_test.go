// Package internal holds tests of the repository's structure.
package internal

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// layers lists directories from the bottom up. A package may import its own layer and those before it.
var layers = [][]string{
	{"once"},
	{"internal/platform"},
	{"internal/outbox", "internal/requests"},
	{"migrations", "templates", "examples"},
	{"internal/orders"},
	{"internal/payments", "internal/receipts", "internal/webhooks"},
	{"internal/effects"},
	{"internal/backoffice", "internal/verify"},
	{"internal/web", "internal/jobs"},
	{"internal/app"},
	{"internal/cli"},
	{"internal/dev", "client"},
	{"cmd"},
}

// importers restricts packages to the directories that may import them, apart from tests.
var importers = map[string][]string{
	"github.com/stripe/stripe-go": {
		"internal/payments", "internal/verify", "once/oncestripe", "once/stripesim", "examples",
	},
	"github.com/riverqueue/river":  {"internal/jobs", "migrations", "once/onceriver", "examples/billing"},
	"riverqueue.com/riverui":       {"internal/jobs"},
	"github.com/gin-gonic/gin":     {"internal/web", "internal/dev/devweb"},
	"internal/dev":                 {"internal/dev", "cmd/shopdev"},
	"go.opentelemetry.io/otel/sdk": {"internal/platform/telemetry/export"},
}

func TestImports(t *testing.T) {
	t.Parallel()
	layer := func(file string) int {
		i := slices.IndexFunc(layers, func(dirs []string) bool { return within(file, dirs...) })
		require.NotEqual(t, -1, i, "%s is in no layer", file)
		return i
	}
	for file, source := range productionSources(t) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ImportsOnly)
		require.NoError(t, err)
		for _, spec := range parsed.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			dir, shop := strings.CutPrefix(imported, "shop/")
			ours := shop || within(imported, "once")
			assert.False(t, ours && layer(dir) > layer(file), "%s imports %s from a higher layer", file, imported)
			assert.False(t, within(file, "client") && (ours || strings.Contains(imported, ".")),
				"%s imports %s; the client must use only the standard library", file, imported)
			for library, dirs := range importers {
				assert.False(t, within(dir, library) && !within(file, dirs...),
					"%s imports %s, which belongs in %v", file, imported, dirs)
			}
		}
	}
}

func TestProductionProgram_HasNoDevelopmentTools(t *testing.T) {
	t.Parallel()
	output, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "../cmd/shop").Output()
	require.NoError(t, err)
	packages := strings.Fields(string(output))
	require.Contains(t, packages, "shop/internal/app")

	for _, name := range packages {
		assert.False(t, within(strings.TrimPrefix(name, "shop/"),
			"internal/dev", "templates/lab", "templates/stories", "once/stripesim", "once/oncetest",
			"testing", "net/http/httptest", "github.com/stretchr/testify", "github.com/Shopify/toxiproxy",
			"github.com/fergusstrange/embedded-postgres", "github.com/emersion/go-smtp",
		), "cmd/shop imports %s", name)
	}

	// The example effect is linked only in a fork that has connected it.
	const example = "shop/internal/effects/labels"
	connected, err := os.ReadFile("app/effects.go")
	require.NoError(t, err)
	if !strings.Contains(string(connected), example) {
		assert.False(t, slices.Contains(packages, example), "cmd/shop imports %s", example)
	}
}

func TestSourceRules(t *testing.T) {
	t.Parallel()
	const statement = `(FROM|JOIN|UPDATE|INTO)\s+`
	sources := productionSources(t)
	for _, rule := range []struct {
		advice, pattern string
		allowed         []string
	}{
		// Verification audits the core's tables, so it must not depend on the core's own queries.
		{"use onceadmin.Queries or opstore.Queries", statement + `operation(s|_events)\b`, []string{
			"once", "verify", "platform/opstore",
		}},
		{"use onceadmin.Commands", `(DELETE\s+FROM|UPDATE|INTO)\s+operation(s|_events)\b`, []string{"once"}},
		{"use outbox.Queries", statement + `outbox_messages`, []string{"outbox", "verify"}},
		{"only shopdev may inject faults or signal processes", `faultpoint\.SetHook|syscall\.Kill`, nil},
		{"only tests may weaken password hashes", `\.UseMinimumHashCost`, nil},
		{"use River's API", statement + `river_`, nil},
		{"use postgres.InTx", `pgx\.Begin(Tx)?Func\(ctx, \S*[pP]ool`, []string{
			"platform/postgres", "verify", "once",
			"examples/billing", "examples/credits", // modules of their own, which cannot import that package
		}},
		{"amounts are integers", `\bfloat(32|64)\b`, []string{ // these have rates, durations and coordinates
			"platform/ratelimit", "payments/stripe/throttle.go", "web/api/api.go",
			"once", "web/admin/waterfall.go", "templates/admin/timeline.go",
		}},
	} {
		pattern := regexp.MustCompile(rule.pattern)
		for file, source := range sources {
			if !within(strings.TrimPrefix(file, "internal/"), append(rule.allowed, "dev")...) {
				assert.Empty(t, pattern.FindString(source), "%s: %s", file, rule.advice)
			}
		}
	}
}

// A table's SQL stays in its package. A charge's live status comes from the view once_operations.
func TestPaymentsQueriesOnlyItsOwnTables(t *testing.T) {
	t.Parallel()
	own := strings.Fields(`charges payments captures refunds disputes payment_reviews unclaimed_intents card_attempts
		event_bodies provider_health reconciliation_cursors debts settlements orphan_disputes`)
	var others []string
	for _, source := range readFiles(t, ".sql") {
		for _, m := range regexp.MustCompile(`CREATE TABLE (\w+)`).FindAllStringSubmatch(source, -1) {
			if !slices.Contains(own, m[1]) {
				others = append(others, m[1])
			}
		}
	}
	require.Contains(t, others, "orders")

	pattern := regexp.MustCompile(`(FROM|JOIN|UPDATE|INTO)\s+(` + strings.Join(others, "|") + `)\b`)
	for file, source := range productionSources(t) {
		if within(file, "internal/payments") {
			assert.Empty(t, pattern.FindString(source), "%s: call the package that owns the table", file)
		}
	}
}

func within(file string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file+"/", dir+"/") })
}

// productionSources returns the Go files other than tests and test support packages.
func productionSources(t *testing.T) map[string]string {
	sources := readFiles(t, ".go")
	for file := range sources {
		if strings.HasSuffix(file, "_test.go") || strings.HasSuffix(path.Dir(file), "test") {
			delete(sources, file)
		}
	}
	return sources
}

// readFiles returns the contents of the repository's files with the given suffix, by path.
func readFiles(t *testing.T, suffix string) map[string]string {
	root, files := os.DirFS(".."), map[string]string{}
	require.NoError(t, fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && (strings.HasPrefix(entry.Name(), ".") || entry.Name() == "node_modules"):
			return fs.SkipDir
		case strings.HasSuffix(file, suffix):
			content, err := fs.ReadFile(root, file)
			files[file] = string(content)
			return err
		}
		return nil
	}))
	require.NotEmpty(t, files)
	return files
}
