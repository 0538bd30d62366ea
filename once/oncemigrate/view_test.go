package oncemigrate_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func column(f optest.Fixture, sql string) []string {
	f.T.Helper()
	rows, _ := f.DB.Query(f.T.Context(), sql)
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(f.T, err)
	return values
}

func TestView_HasTheColumnsInThePackageComment(t *testing.T) {
	f := optest.New(t)
	source, err := os.ReadFile("oncemigrate.go")
	require.NoError(t, err)
	var promised []string
	for _, match := range regexp.MustCompile(`(?m)^//\t([a-z_]+) +(\w+)`).FindAllStringSubmatch(string(source), -1) {
		promised = append(promised, match[1]+" "+match[2])
	}

	require.Equal(t, promised, column(f, `
		SELECT attname || ' ' || replace(atttypid::regtype::text, 'timestamp with time zone', 'timestamptz')
		FROM pg_attribute
		WHERE attrelid = 'once_operations'::regclass
		ORDER BY attnum`))
}

func TestView_IsReadOnly(t *testing.T) {
	f := optest.New(t)
	for _, sql := range []string{`UPDATE once_operations SET error = ''`, `DELETE FROM once_operations`} {
		_, err := f.DB.Exec(t.Context(), sql)
		require.ErrorContains(t, err, `view "once_operations"`)
	}
}

func TestView_FindsWhatNeedsAttentionThroughTheIndex(t *testing.T) {
	f := optest.New(t)
	f.Enqueue("new")
	f.Enqueue("late")
	f.Finish(f.Enqueue("stuck"), once.MarkStuck(nil))
	f.Finish(f.Enqueue("unconfirmed"), &once.StuckError{NeedsConsent: true})
	f.Finish(f.Enqueue("expected"), &once.SnoozeError{After: time.Hour, ExpectedUntil: time.Now().Add(time.Hour)})
	f.Finish(f.Enqueue("done"), nil)
	retried := f.Finish(f.Enqueue("retried"), &once.StuckError{NeedsConsent: true})
	require.NoError(t, f.Commands.Retry(t.Context(), retried, f.Consent(retried.Key)))
	f.Exec(`
		UPDATE operations
		SET created_at = created_at - interval '31 minutes', deadline_at = deadline_at - interval '31 minutes'
		WHERE params ->> 'id' IN ('late', 'expected', 'done')`)

	const where = `SELECT params ->> 'id' FROM once_operations WHERE `
	require.ElementsMatch(t, []string{"late", "stuck", "unconfirmed"}, column(f, where+`needs_attention`))
	require.ElementsMatch(t, []string{"new", "expected", "done", "retried"}, column(f, where+`NOT needs_attention`))
	require.Equal(t, []string{"unconfirmed"}, column(f, where+`needs_consent`))
	require.Contains(t, strings.Join(column(f, `EXPLAIN `+where+`needs_attention`), "\n"), "operations_attention")
}
