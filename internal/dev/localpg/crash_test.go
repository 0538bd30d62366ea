//go:build slow

package localpg

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// If parentEnv contains a JSON Config, the test binary starts that cluster, prints its URL and waits to be killed.
const parentEnv = "LOCALPG_TEST_PARENT"

func TestMain(m *testing.M) {
	var config Config
	if json.Unmarshal([]byte(os.Getenv(parentEnv)), &config) != nil {
		os.Exit(m.Run())
	}
	c, err := Start(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(c.URL("postgres"))
	<-c.Done()
}

type parent struct {
	cmd    *exec.Cmd
	stdout io.Reader
}

func startParent(t *testing.T, config Config, as *syscall.Credential) parent {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	if as != nil {
		self = "/proc/self/exe" // The build directory is private.
	}
	encoded, err := json.Marshal(config)
	require.NoError(t, err)

	p := parent{cmd: command(as, self)}
	p.cmd.Env = []string{parentEnv + "=" + string(encoded), "PATH=" + os.Getenv("PATH"), "HOME="}
	p.cmd.Stderr = os.Stderr
	p.stdout, err = p.cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, p.cmd.Start())
	t.Cleanup(p.kill)
	return p
}

func (p parent) url(t *testing.T) (url string) {
	t.Helper()
	_, err := fmt.Fscan(p.stdout, &url)
	require.NoError(t, err)
	return url
}

func (p parent) kill() {
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
}

func TestStart_RecoversAfterParentIsKilled(t *testing.T) {
	t.Parallel()
	config := testConfig(t)

	// Kill the parent during initdb.
	p := startParent(t, config, nil)
	require.Eventually(t, func() bool {
		local, _ := filepath.Glob(config.DataDir + "/cluster*/PG_VERSION")
		linked, _ := filepath.Glob(config.DataDir + "/storage/cluster*/PG_VERSION")
		return len(local)+len(linked) > 0
	}, time.Minute, pollInterval)
	p.kill()

	// The watchdog stops a running server.
	p = startParent(t, config, nil)
	url := p.url(t)
	require.NoError(t, execSQL(t, url, `CREATE TABLE saved ()`))
	p.kill()
	require.Eventually(t, func() bool { return execSQL(t, url, `SELECT`) != nil }, time.Minute, pollInterval)

	// Without a watchdog, the next Start stops it.
	config.ExitWithParent = false
	p = startParent(t, config, nil)
	url = p.url(t)
	p.kill()
	require.NoError(t, execSQL(t, url, `TABLE saved`))
	require.NoError(t, execSQL(t, mustStart(t, config).URL("postgres"), `TABLE saved`))
}

func TestWatchdog_RemovesEphemeralCluster(t *testing.T) {
	t.Parallel()
	config := testConfig(t)
	config.Ephemeral = true
	p := startParent(t, config, nil)
	p.url(t)
	storage, _ := os.Readlink(filepath.Join(config.DataDir, "storage"))
	p.kill()
	require.Eventually(t, func() bool { return !exists(storage) && !exists(config.DataDir) }, time.Minute, pollInterval)
}

func TestStart_SudoDoesNotLockOwnerOut(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("requires root on Linux")
	}
	entry, err := user.Lookup("nobody")
	require.NoError(t, err)
	as := &syscall.Credential{Uid: uint32(firstNumber(entry.Uid)), Gid: uint32(firstNumber(entry.Gid))}
	config := testConfig(t)
	config.DataDir = fmt.Sprintf("/tmp/shop-localpg-test-%d", os.Getpid())
	t.Cleanup(func() { require.NoError(t, Remove(config.DataDir)) })

	for _, as := range []*syscall.Credential{as, nil, as} {
		p := startParent(t, config, as)
		require.NoError(t, execSQL(t, p.url(t), `SELECT`))
		p.kill()
	}
}
