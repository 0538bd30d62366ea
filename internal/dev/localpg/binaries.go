package localpg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	embedded "github.com/fergusstrange/embedded-postgres"
)

const (
	minMajor     = 15
	rootStateDir = "/var/lib/shop" // replaces root's home directory, which the server's user cannot enter
	mavenCentral = "https://repo1.maven.org/maven2"
	installHint  = "install it with scripts/setup.sh demo (apt-get install postgresql, brew install postgresql@17), " +
		"or set SHOP_PG_BIN to the directory that contains initdb"
)

var tools = []string{"initdb", "postgres", "pg_ctl"}

// installDirs must match the list in scripts/setup.sh.
var installDirs = []string{
	"/usr/lib/postgresql/*/bin", // Debian, Ubuntu
	"/usr/pgsql-*/bin",          // Fedora, RHEL
	"/usr/lib/postgresql*/bin",  // openSUSE
	"/usr/libexec/postgresql*",  // Alpine
	"/opt/homebrew/opt/postgresql@*/bin",
	"/usr/local/opt/postgresql@*/bin",
	"/home/linuxbrew/.linuxbrew/opt/postgresql@*/bin",
	"/Applications/Postgres.app/Contents/Versions/[0-9]*/bin",
}

// FindBin returns the directory with the server binaries of PostgreSQL 15 or later. If explicit (SHOP_PG_BIN) is
// set, it checks only that directory and its bin subdirectory. Otherwise it searches PATH, pg_config's bindir
// and the usual installation directories.
func FindBin(explicit string) (string, error) { return findBin(explicit, 0) }

// findBin is FindBin for one major version. Zero accepts any supported version.
func findBin(explicit string, major int) (string, error) {
	for _, dir := range candidates(explicit) {
		if found := majorVersion(dir); found >= minMajor && (major == 0 || found == major) {
			return filepath.Abs(dir)
		}
	}

	want := fmt.Sprintf("PostgreSQL %d or later", minMajor)
	if major != 0 {
		want = fmt.Sprintf("PostgreSQL %d (the version that created this cluster)", major)
	}
	if explicit != "" {
		return "", fmt.Errorf("SHOP_PG_BIN is %q, which does not contain %s; "+
			"expected a directory like /usr/lib/postgresql/17/bin", explicit, want)
	}
	return "", fmt.Errorf("%s not found; %s", want, installHint)
}

func candidates(explicit string) (dirs []string) {
	if explicit != "" {
		dir, _ := filepath.Abs(explicit)
		return []string{dir, filepath.Join(dir, "bin")}
	}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if file, err := filepath.EvalSymlinks(filepath.Join(dir, "postgres")); err == nil && filepath.IsAbs(dir) {
			dirs = append(dirs, filepath.Dir(file))
		}
	}
	if out, err := exec.Command("pg_config", "--bindir").Output(); err == nil {
		dirs = append(dirs, strings.TrimSpace(string(out)))
	}
	for _, pattern := range installDirs {
		matches, _ := filepath.Glob(pattern)
		slices.Reverse(matches) // newest first
		dirs = append(dirs, matches...)
	}
	return dirs
}

// majorVersion returns the version of the binaries in dir, or zero if they are missing or do not run.
func majorVersion(dir string) int {
	if slices.ContainsFunc(tools, func(tool string) bool { return !exists(filepath.Join(dir, tool)) }) {
		return 0
	}
	out, _ := command(nil, filepath.Join(dir, "postgres"), "--version").Output()
	return firstNumber(string(out))
}

var digits = regexp.MustCompile(`\d+`)

func firstNumber(s string) int {
	n, _ := strconv.Atoi(digits.FindString(s))
	return n
}

func findOrDownload(ctx context.Context, config Config, major int) (string, error) {
	bin, notFound := findBin(config.BinDir, major)
	versions := map[int]embedded.PostgresVersion{15: embedded.V15, 16: embedded.V16, 17: embedded.V17, 18: embedded.V18}
	version := versions[cmp.Or(major, 18)]
	if notFound == nil || config.BinDir != "" || version == "" {
		return bin, notFound
	}

	cache, err := cacheDir()
	if err != nil {
		return "", errors.Join(notFound, err)
	}
	target := filepath.Join(cache, "postgresql-"+string(version))
	if bin, err := FindBin(target); err == nil {
		return bin, nil
	}

	config.Logger.Info("downloading PostgreSQL", "version", version, "dir", target)
	result := make(chan error, 1)
	go func() { result <- download(mavenCentral, version, target) }() // The library takes no context.
	select {
	case err = <-result:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return "", errors.Join(notFound, err)
	}
	return filepath.Join(target, "bin"), nil
}

// cacheDir returns the download directory. We execute its contents, so no other user may be able to write to it.
func cacheDir() (string, error) {
	dir := filepath.Join(os.TempDir(), fmt.Sprintf("shop-cache-%d", os.Geteuid()))
	if os.Geteuid() == 0 {
		dir = rootStateDir
	} else if base, err := os.UserCacheDir(); err == nil {
		dir = filepath.Join(base, "shop")
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() || int(owner(info).Uid) != os.Geteuid() || info.Mode()&0o022 != 0 {
		return "", fmt.Errorf("download directory %s must be writable only by the current user", dir)
	}
	return dir, nil
}

// download installs PostgreSQL in target. The library downloads only as part of starting a server, so it gets
// a stub data directory that makes it skip initdb and fail right after unpacking. It first checks that its port is
// free, which is always true of port 0.
func download(repository string, version embedded.PostgresVersion, target string) error {
	staging, err := os.MkdirTemp(filepath.Dir(target), "download-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(staging)
	major := fmt.Appendln(nil, firstNumber(string(version)))
	if err := os.WriteFile(filepath.Join(staging, "PG_VERSION"), major, 0o600); err != nil {
		return err
	}

	unpacked := filepath.Join(staging, "unpacked")
	err = embedded.NewDatabase(embedded.DefaultConfig().
		BinaryRepositoryURL(repository).Version(version).Port(0).Logger(io.Discard).
		CachePath(filepath.Join(staging, "archive")).RuntimePath(filepath.Join(staging, "runtime")).
		DataPath(staging).BinariesPath(unpacked)).Start()
	// The library has no typed errors.
	unpackFailed := err != nil && !strings.HasPrefix(err.Error(), "could not start postgres")
	if unpackFailed || majorVersion(filepath.Join(unpacked, "bin")) == 0 {
		return fmt.Errorf("downloading PostgreSQL %s: %w", version, err)
	}
	if err := os.Rename(unpacked, target); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil // A concurrent download finished first.
}
