package mailsim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// seedJournal creates a journal with two messages.
func seedJournal(t *testing.T) (path string, content []byte) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "deep", "er", "mail.journal")
	t.Run("fill", func(t *testing.T) {
		i := startInbox(t, Config{Journal: path})
		i.mustSend(rawMessage("one", "1@x"), "ada@example.com")
		i.mustSend(rawMessage("two", "2@x")+"\r\n{\"id\":9}\r\n", "grace@example.com")
	})
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return path, content
}

func TestJournal_SurvivesRestart(t *testing.T) {
	t.Parallel()
	path, _ := seedJournal(t)
	i := startInbox(t, Config{Journal: path})
	require.Equal(t, []string{"two", "one"}, i.subjects("/api/messages"))
	full := get[apiMessageDetail](i, "/api/messages/2")
	require.Equal(t, rawMessage("two", "2@x")+"\r\n{\"id\":9}\r\n", full.Raw)
	require.Equal(t, []string{"grace@example.com"}, full.To)
	i.mustSend(rawMessage("three", "1@x"))
	require.Equal(t, 2, get[listResponse](i, "/api/messages?message_id=1@x").Messages[0].Deliveries)

	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
}

func TestJournal_WritesBeforeAcknowledging(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "mail")
	i := startInbox(t, Config{Journal: path})
	i.addFault(`{"kind":"accept_then_drop"}`)
	require.Error(t, i.send(rawMessage("stored", "k@x")))
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Contains(t, string(content), rawMessage("stored", "k@x"))
}

func TestJournal_DropsPartialRecord(t *testing.T) {
	t.Parallel()
	path, content := seedJournal(t)
	second := strings.Index(string(content), `{"id":2`)
	require.Positive(t, second)
	for cut := second; cut < len(content); cut++ {
		require.NoError(t, os.WriteFile(path, content[:cut], 0o600))
		server, err := New(Config{Journal: path})
		require.NoError(t, err, "cut at %d", cut)
		require.Equal(t, 1, server.store.size(), "cut at %d", cut)
		stored, err := server.store.add(envelope{}, []byte(rawMessage("retry", "a@x")))
		require.NoError(t, err)
		require.Equal(t, int64(2), stored.ID)
		require.NoError(t, server.Close())

		server, err = New(Config{Journal: path})
		require.NoError(t, err, "reopened after cut at %d", cut)
		require.Equal(t, 2, server.store.size())
		require.NoError(t, server.Close())
	}
}

func TestJournal_ReportsCorruption(t *testing.T) {
	t.Parallel()
	path, content := seedJournal(t)
	for name, corrupt := range map[string]func(string) string{
		"invalid JSON":  func(s string) string { return "x" + s },
		"wrong size":    func(s string) string { return strings.Replace(s, `"size":1`, `"size":`, 1) },
		"negative size": func(s string) string { return strings.Replace(s, `"size":1`, `"size":-1`, 1) },
		"huge size":     func(s string) string { return strings.Replace(s, `"size":1`, `"size":999999991`, 1) },
		"duplicate ID":  func(s string) string { return strings.Replace(s, `{"id":2`, `{"id":1`, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, os.WriteFile(path, []byte(corrupt(string(content))), 0o600))
			_, err := New(Config{Journal: path})
			require.ErrorContains(t, err, path)
			require.ErrorContains(t, err, "corrupt")
			require.ErrorContains(t, err, "delete the file")
		})
	}
}

func TestJournal_LocksFile(t *testing.T) {
	t.Parallel()
	path, _ := seedJournal(t)
	first, err := New(Config{Journal: path})
	require.NoError(t, err)
	_, err = New(Config{Journal: path})
	require.ErrorContains(t, err, "in use by another process")
	require.NoError(t, first.Close())
	second, err := New(Config{Journal: path})
	require.NoError(t, err)
	require.NoError(t, second.Close())
}

func TestJournal_ClearKeepsIDs(t *testing.T) {
	t.Parallel()
	path, _ := seedJournal(t)
	t.Run("clear", func(t *testing.T) {
		i := startInbox(t, Config{Journal: path})
		require.JSONEq(t, `{"deleted":2}`, body(t, i.request("DELETE", "/api/messages", "")))
		require.Zero(t, get[listResponse](i, "/api/messages").Total)
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NotContains(t, string(content), "grace@example.com", "deleted mail is gone from the file")
	})
	i := startInbox(t, Config{Journal: path})
	i.mustSend(rawMessage("three", "3@x"))
	require.Equal(t, int64(3), get[listResponse](i, "/api/messages").Messages[0].ID)
	require.Equal(t, rawMessage("three", "3@x"), get[apiMessageDetail](i, "/api/messages/3").Raw)
}

func TestJournal_RejectsInvalidPath(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := New(Config{Journal: dir})
	require.ErrorContains(t, err, "opening journal")
	file := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	_, err = New(Config{Journal: filepath.Join(file, "journal")})
	require.ErrorContains(t, err, "journal directory")
}
