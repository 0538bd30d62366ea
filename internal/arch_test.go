// Package internal holds the tests that are about the tree as a whole.
package internal

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// common may be imported by every package from database up.
var common = []string{"money", "apperr", "fault"}

// mayImport is the import table: imports point down only. A package that is
// missing here may import nothing of ours. "web" stands for web and its parts.
var mayImport = map[string][]string{
	"database":        {"migrations"},
	"operations":      {"database"},
	"outbox":          {"database"},
	"auditlog":        {"database"},
	"access":          {"database", "auditlog", "sealed"},
	"actions":         {"payments", "webhooks", "receipts", "operations", "outbox", "orders", "access", "auditlog"},
	"requests":        {"operations"},
	"orders":          {"outbox", "database"},
	"payments":        {"orders", "operations", "outbox"},
	"receipts":        {"orders", "operations", "outbox", "templates"},
	"webhooks":        {"orders", "receipts", "operations", "outbox", "sealed"},
	"jobs":            {"actions", "payments", "webhooks", "receipts", "operations", "outbox", "orders", "access"},
	"web":             {"orders", "payments", "requests", "webhooks", "receipts", "operations", "outbox", "auditlog", "access", "actions", "verify", "pulse", "sealed", "templates", "web"},
	"pulse":           {"database"},
	"verify":          {"orders", "payments", "webhooks", "receipts", "operations", "outbox"},
	"demo":            {"localpg"},
	"lab":             {"localpg", "lab"},
	"templates":       {"money"},
	"money":           {},
	"apperr":          {},
	"fault":           {},
	"sealed":          {},
	"migrations":      {},
	"stripesim":       {"fault"},
	"mailsim":         {"fault"},
	"simtest":         {"stripesim", "mailsim"},
	"localpg":         {"localpg", "fault"},
	"database/dbtest": {"database", "localpg", "migrations"},
}

// onlyIn says which packages, or files, may name a library.
var onlyIn = map[string][]string{
	"github.com/stripe/stripe-go/v76": {"payments"},
	"github.com/riverqueue/river":     {"jobs", "database", "cmd"},
	"riverqueue.com/riverui":          {"jobs"},
	"github.com/gin-gonic/gin":        {"web"},
}

type goPackage struct {
	ImportPath string
	Imports    []string
}

func TestImportsPointDown(t *testing.T) {
	t.Parallel()
	seen := 0
	for _, p := range listPackages(t) {
		name := room(p.ImportPath)
		if name == "" || name == "cmd" || name == "e2e" {
			continue
		}
		seen++
		allowed := slices.Clone(mayImport[name])
		if !slices.Contains([]string{"money", "apperr", "fault", "migrations", "templates", "stripesim", "mailsim", "localpg"}, name) {
			allowed = append(allowed, common...)
		}
		for _, imported := range p.Imports {
			if !strings.HasPrefix(imported, "shop/") {
				continue
			}
			require.Contains(t, allowed, room(imported), "%s imports %s, which is not below it", p.ImportPath, imported)
		}
	}
	require.Greater(t, seen, 15)
}

func TestLibrariesStayInTheirRooms(t *testing.T) {
	t.Parallel()
	for _, p := range listPackages(t) {
		for _, imported := range p.Imports {
			for library, rooms := range onlyIn {
				if imported == library || strings.HasPrefix(imported, library+"/") {
					require.Contains(t, rooms, room(p.ImportPath), "%s names %s", p.ImportPath, imported)
				}
			}
		}
	}
}

// stripe-go is named in the files of one adapter only, so that everything else speaks of
// charges and not of one provider's types.
func TestStripeStaysInItsFiles(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("git", "-C", "..", "grep", "--untracked", "-l", "stripe-go/v76", "--", "internal/*.go", ":!*_test.go", ":!internal/dev/spectest").Output()
	require.NoError(t, err)
	for _, file := range strings.Fields(string(out)) {
		require.Contains(t, []string{"internal/payments/stripe.go", "internal/payments/stripe_refund.go", "internal/payments/stripe_list.go", "internal/payments/stripe_capture.go", "internal/payments/stripe_dispute.go", "internal/payments/stripe_events.go",
			"internal/payments/webhook.go"}, file)
	}
}

// The Go client can be copied into another module as it is.
func TestTheClientImportsTheStandardLibraryAlone(t *testing.T) {
	t.Parallel()
	seen := false
	for _, p := range listPackages(t) {
		if p.ImportPath != "shop/client" {
			continue
		}
		seen = true
		for _, imported := range p.Imports {
			first, _, _ := strings.Cut(imported, "/")
			require.False(t, strings.Contains(first, ".") || first == "shop", "client imports %s", imported)
		}
	}
	require.True(t, seen)
}

// floatless are the folders in which amounts are read, kept, sent or shown.
var floatless = []string{"internal/platform/money", "internal/orders", "internal/payments", "internal/receipts", "templates", "internal/backoffice/actions", "internal/webhooks",
	"internal/verify", "internal/jobs", "internal/idempotency", "internal/outbox", "internal/web/api", "internal/web/storefront", "internal/web/admin", "cmd/shop", "client"}

// floatsOf are the files of those that may have a float, and what it measures.
var floatsOf = map[string]string{
	"internal/web/api/limit.go":           "tokens of a rate limit",
	"internal/webhooks/store_endpoint.go": "seconds of an interval",
	"cmd/shop/lab_pages.go":               "seconds that a run of the lab took",
}

// docs/peers.md rows 104 to 107: no float comes near money.
func TestRow107_NoFloatNearMoney(t *testing.T) {
	t.Parallel()
	used := map[string]bool{}
	args := append([]string{"-C", "..", "grep", "--untracked", "-nE", `\bfloat(32|64)\b|(Parse|Format)Float`, "--"}, floatless...)
	out, err := exec.Command("git", append(args, ":!*_test.go")...).Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		file, _, _ := strings.Cut(line, ":")
		require.Contains(t, floatsOf, file, "a float near money: %s", line)
		used[file] = true
	}
	for file, why := range floatsOf {
		require.True(t, used[file], "%s has no float any more (%s); take it off the list", file, why)
	}
	for _, folder := range floatless {
		require.DirExists(t, "../"+folder)
	}
}

// room is the name under which the table knows a package, "" for the root.
func room(importPath string) string {
	path := strings.TrimPrefix(strings.TrimPrefix(importPath, "shop/"), "internal/")
	if path == "database/dbtest" {
		return path
	}
	first, _, _ := strings.Cut(path, "/")
	if path == "internal" || first == "shop" {
		return ""
	}
	return first
}

func listPackages(t *testing.T) (packages []goPackage) {
	t.Helper()
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports", "shop/...").Output()
	require.NoError(t, err)
	dec := json.NewDecoder(strings.NewReader(string(out)))
	for {
		var p goPackage
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			return packages
		}
		require.NoError(t, err)
		packages = append(packages, p)
	}
}
