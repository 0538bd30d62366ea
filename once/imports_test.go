package once_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
)

func TestImports_LeaveStripeToItsAdapter(t *testing.T) {
	t.Parallel()
	deps, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".", "./onceadmin", "./oncemigrate").Output()
	require.NoError(t, err)
	require.Contains(t, string(deps), "github.com/jackc/pgx")
	library := reflect.TypeFor[once.Client]().PkgPath() // a public path may itself contain "stripe"
	require.NotRegexp(t, `stripe|testify`, strings.ReplaceAll(string(deps), library, ""))
}

// Go selects the highest version that any go.mod requires, even if only a test uses the module. To raise a minimum on
// purpose, change it here and in the guide's Setup.
func TestImports_UpgradeNoModuleOfAService(t *testing.T) {
	t.Parallel()
	const service = `module service
		go 1.26.0
		require (
			github.com/jackc/pgx/v5 v5.7.4
			github.com/kr/pretty v0.3.0 // pgx requires it, and go mod tidy copies its requirements to our go.mod
			github.com/stripe/stripe-go/v76 v76.25.0
			go.opentelemetry.io/otel v1.20.0

			// The library adds these, which require nothing.
			github.com/anishathalye/porcupine v0.1.4
			github.com/go-json-experiment/json v1.27.2
			pgregory.net/rapid v1.2.0
		)
	`
	library := reflect.TypeFor[once.Client]().PkgPath()
	dir, err := os.Getwd()
	require.NoError(t, err)

	before := selectedVersions(t, service)
	after := selectedVersions(t, service+fmt.Sprintf("require %s v0.0.0\nreplace %[1]s => %q\n", library, dir))
	require.ElementsMatch(t, append(before, library+"@v0.0.0"), after)
}

// selectedVersions returns the path and version of every module that Go selects for a go.mod.
func selectedVersions(t *testing.T, goMod string) []string {
	list := exec.CommandContext(t.Context(), "go", "list", "-mod=mod", "-m", "-f", "{{.Path}}@{{.Version}}", "all")
	list.Dir, list.Stderr = t.TempDir(), t.Output()
	list.Env = append(os.Environ(), "GOWORK=off", "GOSUMDB=off") // no code is downloaded
	require.NoError(t, os.WriteFile(filepath.Join(list.Dir, "go.mod"), []byte(goMod), 0o600))
	output, err := list.Output()
	require.NoError(t, err)
	return strings.Fields(string(output))
}
