package testdb

import (
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// useNewRole makes the test connect as a role that may only create databases. It returns a function that lists them.
func useNewRole(t *testing.T) (databases func() []string) {
	admin, err := currentServer()
	require.NoError(t, err)
	role, password := newName(), rand.Text()
	require.NoError(t, admin.exec(`CREATE ROLE `+role+` LOGIN CREATEDB PASSWORD '`+password+`'`,
		`GRANT `+role+` TO CURRENT_USER`))
	databases = func() []string {
		names, err := admin.query(`SELECT datname FROM pg_database WHERE datdba = '` + role + `'::regrole`)
		require.NoError(t, err)
		return names
	}
	t.Cleanup(func() {
		for _, name := range databases() {
			require.NoError(t, admin.drop(name))
		}
		require.NoError(t, admin.exec(`DROP ROLE `+role))
	})

	address, err := url.Parse(os.Getenv("TEST_DATABASE_URL"))
	require.NoError(t, err)
	address.User = url.UserPassword(role, password)
	t.Setenv("TEST_DATABASE_URL", address.String())
	return databases
}

func TestClone_IsolatesTestsAndLeavesOnlyTheTemplate(t *testing.T) {
	databases := useNewRole(t)
	var tests sync.WaitGroup
	for i := range 3 {
		use := func(t *testing.T) {
			d := Template{}.Clone(t)
			backup, err := d.Backup()
			require.NoError(t, err)
			for _, restore := range []func(string) error{d.Restore, d.RestoreAndDiscard} {
				_, err = d.Pool.Exec(t.Context(), `CREATE TABLE notes (LIKE operations)`)
				require.NoError(t, err)
				require.NoError(t, restore(backup))
			}
			_, err = d.Backup()
			require.NoError(t, err)
		}
		tests.Go(func() { t.Run(fmt.Sprint(i), use) })
	}
	tests.Wait()
	left := databases()
	require.Len(t, left, 1)
	require.True(t, strings.HasPrefix(left[0], "once_template_"), left[0])
}

func TestSeries_IsolatesSubtestsAndLeavesOnlyTheTemplate(t *testing.T) {
	databases := useNewRole(t)
	t.Run("series", func(t *testing.T) {
		clone := Template{}.Series(t)
		for i := range 3 {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				_, err := clone(t).Pool.Exec(t.Context(), `CREATE TABLE notes (LIKE operations)`)
				require.NoError(t, err)
			})
		}
	})
	require.Len(t, databases(), 1)
}

func TestClone_DropsTheOldestTemplates(t *testing.T) {
	databases := useNewRole(t)
	var old []string
	for range maxTemplates {
		old = append(old, fmt.Sprintf("once_template_%x", rand.Text()[:8]))
		require.NoError(t, ExecOnServer(`CREATE DATABASE `+old[len(old)-1]))
	}
	t.Run("build", func(t *testing.T) { Template{}.Clone(t) })
	require.Len(t, databases(), maxTemplates)
	require.Subset(t, databases(), old[1:])
	require.NotContains(t, databases(), old[0])
}
