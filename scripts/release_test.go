package scripts

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// repository is a Git repository with a few of our files, ready for the release v1.2.3.
type repository struct {
	t   *testing.T
	dir string
}

func newRepository(t *testing.T) repository {
	for _, tool := range []string{"git", "perl", "gofmt"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	r := repository{t, t.TempDir()}
	for _, file := range []string{
		"scripts/release.sh", "scripts/rename.sh", ".github/dependabot.yml", "CONTRIBUTING.md", "go.mod",
		"once/go.mod", "once/README.md", "once/onceriver/go.mod", "once/onceriver/doc.go",
		"scripts/module-path.sh", ".golangci.yml", "internal/arch_test.go", "internal/outbox/outbox.go",
		"internal/dev/testutil/binarytest/binary.go",
	} {
		content, err := os.ReadFile(filepath.Join("..", file))
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Join(r.dir, filepath.Dir(file)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(r.dir, file), content, 0o600))
	}
	r.run(`mkdir -p internal/cli
		printf 'package cli\n\nconst version = "1.2.3"\n' >internal/cli/run.go
		echo '## 1.2.3 - 2027-01-15' >CHANGELOG.md
		git init; git config user.name Ada; git config user.email ada@example.com
		git add .; git commit -m start; git tag start`)
	return r
}

// run runs a script that must succeed. It passes on no GIT_ variables, which could name another repository.
func (r repository) run(script string) string {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), "sh", "-ec", script)
	cmd.Dir = r.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "GOTOOLCHAIN=local"}
	output, err := cmd.CombinedOutput()
	require.NoError(r.t, err, "%s\n%s", script, output)
	return string(output)
}

func TestRelease_RefusesAndChangesNothing(t *testing.T) {
	const valid = "v1.2.3 example.com/store"
	dir := newRepository(t).dir
	for _, tc := range []struct{ name, setup, args, want string }{
		{"no version", "", "", "is not of the form"},
		{"leading zero", "", "v1.02.3", "is not of the form"},
		{"major version 2", "", "v2.0.0", "is not of the form"},
		{"another version", "", "v1.2.4 example.com/store", "run.go is not 1.2.4"},
		{"no public path", "", "v1.2.3 shop", "needs the repository's address"},
		{"URL as the path", "", "v1.2.3 https://example.com/store", "is not a module path"},
		{"changed file", "echo >>go.mod", valid, "M go.mod"},
		{"untracked file", "touch new.go", valid, "?? new.go"},
		{"existing tag", "git tag once/v1.2.3", valid, "once/v1.2.3 already exists"},
		{"no date", "echo '## 1.2.3 - unreleased' >CHANGELOG.md; git commit -am edit", valid, "needs a heading"},
		{"last edit fails", "echo package x >once/onceriver/doc.go; git commit -am edit", valid, "onceriver/doc.go"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			const state = "git status --porcelain; git diff; git show-ref"
			r := repository{t, dir}
			if tc.setup != "" {
				r.run(tc.setup)
				defer r.run("git reset --hard start; git clean -f; git update-ref -d refs/tags/once/v1.2.3")
			}
			before := r.run(state)
			require.Contains(t, r.run("! sh scripts/release.sh "+tc.args), tc.want)
			require.Equal(t, before, r.run(state))
		})
	}
}

func TestRelease_UpdatesRequirementsAndSetupText(t *testing.T) {
	r := newRepository(t)
	refs := r.run("git show-ref")
	require.Contains(t, r.run("sh scripts/release.sh v1.2.3 example.com/store"),
		"git push --atomic origin HEAD v1.2.3 once/v1.2.3 once/onceriver/v1.2.3")
	require.Equal(t, refs, r.run("git show-ref"))

	for file, want := range map[string]string{
		"go.mod":                 "example.com/store/once/onceriver v1.2.3",
		"once/onceriver/go.mod":  "example.com/store/once v1.2.3",
		"once/README.md":         "go get example.com/store/once@v1.2.3",
		"once/onceriver/doc.go":  "go get example.com/store/once/onceriver@v1.2.3",
		".github/dependabot.yml": "dependency-name: example.com/store/once\n",
		"CONTRIBUTING.md":        `"example.com/store/internal/effects/labels"`,
	} {
		text := r.run("cat " + file)
		require.Contains(t, text, want)
		require.NotRegexp(t, `module is not published| -replace `, text)
	}
}

func TestRelease_ChoosesTheModulePath(t *testing.T) {
	const (
		path    = "example.com/Acme/store"
		origin  = "https://" + path
		other   = "go.example.com/store"
		refused = ""
	)
	dir := newRepository(t).dir
	for _, tc := range []struct {
		name, origin, current, explicit, want string
		warns                                 bool
	}{
		{name: "https", origin: origin, want: path},
		{name: "credentials", origin: "https://ada:p@secret@" + path + ".git/", want: path},
		{name: "ssh", origin: "ssh://git@Example.COM:2222/Acme/store.git", want: path},
		{name: "scp", origin: "git@example.com:Acme/store.git", want: path},
		{name: "scp without a user", origin: "example.com:/Acme/store/", want: path},
		{name: "scp with a numeric owner", origin: "git@example.com:42/store", want: "example.com/42/store"},
		{name: "ssh alias", origin: "git@work:Acme/store", want: refused},
		{name: "GitHub alias", origin: "git@github.com-work:acme/store.git", want: "github.com/acme/store"},
		{name: "GitHub on port 443", origin: "ssh://git@ssh.github.com:443/acme/store", want: "github.com/acme/store"},
		{name: "local path", origin: "backup.d/store.git", want: refused},
		{name: "file URL", origin: "file:///srv/store.git", want: refused},
		{name: "no origin", want: refused},
		{name: "explicit", origin: origin + ".git", explicit: path, want: path},
		{name: "explicit with a local origin", origin: "/srv/store.git", explicit: path, want: path},
		{name: "other case", origin: "https://secret@example.com/acme/store", explicit: path, want: path, warns: true},
		{name: "with .git", origin: origin + ".git", explicit: path + ".git", want: path + ".git", warns: true},
		{name: "later release", origin: origin, current: path, want: path},
		{name: "later release without origin", current: path, want: path},
		{name: "later release from elsewhere", origin: origin, current: other, want: other, warns: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := repository{t, dir}
			r.run("git config --remove-section remote.origin || true")
			r.run("echo module " + cmp.Or(tc.current, "shop") + " >go.mod")
			if tc.origin != "" {
				r.run("git remote add origin " + tc.origin)
			}
			if tc.want == refused {
				require.Contains(t, r.run("! sh scripts/module-path.sh"), "needs the repository's address")
				return
			}
			output := r.run("sh scripts/module-path.sh " + tc.explicit + " >chosen")
			require.Equal(t, tc.want+"\n", r.run("cat chosen"))
			require.Equal(t, tc.warns, strings.Contains(output, "warning"), output)
			require.NotContains(t, output, "secret")
		})
	}
}

func TestRelease_LongPathKeepsTheLineLengthRule(t *testing.T) {
	r := newRepository(t)
	path := "example.com/acme/" + strings.Repeat("x", 120)
	r.run("sh scripts/release.sh v1.2.3 " + path)

	exempt := `^import |^\t(\w+ )?"\S+"$` // the linter itself skips imports
	rules := regexp.MustCompile(`\[lll\]\s+source: '(.*)'`)
	for _, rule := range rules.FindAllStringSubmatch(r.run("cat .golangci.yml"), -1) {
		exempt += "|" + rule[1]
	}
	for line := range strings.Lines(r.run("git grep -hF " + path + " '*.go'")) {
		require.Regexp(t, exempt, strings.TrimSuffix(line, "\n"))
	}
}
