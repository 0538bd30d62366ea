//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

type process struct {
	pid, parent int
	command     string // includes the arguments
}

// processes lists the machine's processes, except zombies. It prefers /proc, because slim containers lack ps.
func processes(t *testing.T) (all []process) {
	t.Helper()
	add := func(pid, state, parent, command string) {
		if state[0] != 'Z' && state[0] != 'X' {
			p := process{command: command}
			_, err := fmt.Sscan(pid+" "+parent, &p.pid, &p.parent)
			require.NoError(t, err)
			all = append(all, p)
		}
	}

	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		// Both reads fail if the process has exited. The fields follow the name in parentheses; see proc(5).
		stat, _ := os.ReadFile(dir + "/stat")
		command, _ := os.ReadFile(dir + "/cmdline")
		if f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])); len(f) > 1 {
			add(filepath.Base(dir), f[0], f[1], strings.ReplaceAll(string(command), "\x00", " "))
		}
	}
	if len(all) > 0 {
		return all
	}

	out, err := exec.Command("ps", "-axww", "-o", "pid=,stat=,ppid=,command=").Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		f := strings.Fields(line)
		add(f[0], f[1], f[2], strings.Join(f[3:], " "))
	}
	return all
}

// processTree returns the demo's supervisor and its descendants, parents first.
func (d *demo) processTree(t *testing.T) []process {
	t.Helper()
	all, tree := processes(t), []process{{pid: d.cmd.Process.Pid}}
	for i := 0; i < len(tree); i++ {
		for _, p := range all {
			if p.parent == tree[i].pid {
				tree = append(tree, p)
			}
		}
	}
	return tree
}

// children returns the IDs of the supervisor's children whose command line contains text.
func (d *demo) children(t *testing.T, text string) (pids []int) {
	t.Helper()
	for _, p := range processes(t) {
		if p.parent == d.cmd.Process.Pid && strings.Contains(p.command, text) {
			pids = append(pids, p.pid)
		}
	}
	return pids
}

func waitForExit(t *testing.T, tree []process) {
	t.Helper()
	waitFor(t, "all processes to exit", func() bool {
		return !slices.ContainsFunc(processes(t), func(running process) bool {
			return slices.ContainsFunc(tree, func(p process) bool { return p.pid == running.pid })
		})
	})
}
