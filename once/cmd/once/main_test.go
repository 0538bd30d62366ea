package main

import (
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func TestMain(m *testing.M) {
	if os.Getenv("ONCE_TEST_MAIN") != "" {
		main()
	}
	os.Exit(m.Run())
}

type fixture struct {
	optest.Fixture
	url string
}

func newFixture(t *testing.T) fixture {
	f := optest.New(t)
	database, err := url.Parse(os.Getenv("TEST_DATABASE_URL"))
	require.NoError(t, err)
	database.Path = f.Pool.Config().ConnConfig.Database
	return fixture{f, database.String()}
}

// run requires an exit code. It returns the standard output, or the standard error of a command that has failed.
func (f fixture) run(code int, args ...string) string {
	f.T.Helper()
	var stdout, stderr strings.Builder
	args = append([]string{"--database-url", f.url, "--schema", optest.Schema}, args...)
	require.Equal(f.T, code, run(f.T.Context(), args, &stdout, &stderr), "%s%s", &stdout, &stderr)
	if code == exitError || code == exitUsage {
		require.Empty(f.T, stdout.String())
		return stderr.String()
	}
	return stdout.String()
}

func (f fixture) stuck(id string, reason once.Reason) string {
	key := f.Enqueue(id)
	f.Finish(key, &once.StuckError{
		Reason: reason, Err: errors.New("status 403"), NeedsConsent: reason == once.ReasonKeyExpired,
	})
	return string(key)
}

func (f fixture) consentToken(key string) string {
	return decode[struct{ Operation object }](f.T, f.run(0, "show", key, "--json")).Operation["consent_token"].(string)
}

func decode[T any](t *testing.T, text string) (value T) {
	require.NoError(t, json.Unmarshal([]byte(text), &value))
	return value
}

func TestMigrate_CreatesTheTablesThatOtherCommandsAskFor(t *testing.T) {
	f := newFixture(t)
	require.Regexp(t, `the schema "other" are missing.*once migrate`, f.run(exitError, "attention", "--schema=other"))
	require.Regexp(t, `the default schema are missing`, f.run(exitError, "list", "--schema="))

	require.Contains(t, f.run(0, "migrate", "--schema=other"), "up to date")
	require.JSONEq(t, `{"count": 0, "groups": []}`, f.run(0, "attention", "--schema=other", "--json"))
	require.JSONEq(t, `[]`, f.run(0, "list", "--schema=other", "--json"))

	f.Exec(`DROP TABLE other.once_migrations`)
	require.Contains(t, f.run(exitError, "migrate", "--schema=other"), "your own migrations")
}

func TestAttentionAndList_FindStuckOperations(t *testing.T) {
	f := newFixture(t)
	first, second, pending := f.stuck("a", "denied"), f.stuck("b", "denied"), string(f.Enqueue("c"))

	process := exec.CommandContext(t.Context(), os.Args[0], "attention", "--schema", optest.Schema)
	process.Env = append(os.Environ(), "ONCE_TEST_MAIN=1", "DATABASE_URL="+f.url)
	output, err := process.Output()
	require.EqualError(t, err, "exit status 3")
	require.Regexp(t, `transfer +2 +stuck +denied +`+first+` +status 403`, string(output))
	require.EqualValues(t, 2, decode[object](t, f.run(exitAttention, "attention", "--json"))["count"])

	require.Regexp(t, first+` +transfer +stuck +denied .*{"id": "a"} +status 403\n`, f.run(0, "list"))
	for flag, want := range map[string][]string{
		"--attention": {second, first}, "--state=pending": {pending}, "--limit=2": {pending, second}, "--kind=x": nil,
	} {
		var keys []string
		for _, op := range decode[[]struct{ Key string }](t, f.run(0, "list", flag, "--json")) {
			keys = append(keys, op.Key)
		}
		require.Equal(t, want, keys, flag)
	}

	f.Exec(`UPDATE operations SET deadline_at = now() - interval '1 hour'`)
	require.Regexp(t, pending+` .* waiting for a worker`, f.run(0, "list", "--attention"))
}

func TestKey_MayBeAUniquePrefix(t *testing.T) {
	f := newFixture(t)
	key, other := f.stuck("a", "denied"), f.Enqueue("b")
	f.Exec(`UPDATE operations SET op_key = $2 WHERE op_key = $1`, other, key[:6]+strings.Repeat("0", 58))

	require.Regexp(t, "ambiguous.*"+key, f.run(exitError, "abandon", key[:6], "--reason=x", "--by=ada"))
	require.False(t, f.Read(once.Key(key)).CancelRequested)
	require.Contains(t, f.run(exitError, "show", key[:6]+"ffffff"), "no operation with the key or prefix")
	require.Contains(t, f.run(0, "abandon", key[:12], "--reason=x", "--by=ada"), key)
	require.True(t, f.Read(once.Key(key)).CancelRequested)
}

func TestShow_PrintsDetailsAsText(t *testing.T) {
	f := newFixture(t)
	key := f.stuck("a", "denied")
	f.run(0, "retry", key, `--reason=a "new" key`, "--by=ada")
	f.Exec(`
		INSERT INTO operation_events (op_key, type, fence, detail)
		VALUES ($1, 'fenced_off', 1, '{"calls": [{"request_id": "req_1", "key": "", "status": 200}]}')`, key)

	shown := f.run(0, "show", key)
	require.Contains(t, shown, "error: status 403; reason: denied")
	require.Contains(t, shown, `action: retry; by: ada; reason: a "new" key`)
	require.Contains(t, shown, "calls: (request id: req_1; status: 200)")
}

func TestCommands_ChangeTheOperationAndRecordWhoAndWhy(t *testing.T) {
	f := newFixture(t)
	key := f.stuck("a", once.ReasonKeyExpired)
	read := func() once.Operation { return f.Read(once.Key(key)) }

	require.Contains(t, f.run(exitError, "retry", key, "--reason=refused", "--by=ada"), "--consent")
	require.Contains(t, f.run(exitError, "abandon", key, "--reason=refused", "--by=ada"), "--consent")
	require.Equal(t, once.Stuck, read().State)
	resend := "--resend=" + f.consentToken(key)
	require.Contains(t, f.run(0, "retry", resend, key, "--reason=not sent", "--by=ada"), "consented")
	require.NotNil(t, read().ConsentedAt)
	require.Contains(t, f.run(exitError, "retry", resend, key, "--reason=again", "--by=ada"), "only while")

	f.run(0, "abandon", "--reason=mistake", "--by=bob", key)
	require.True(t, read().CancelRequested)
	require.Contains(t, f.run(0, "retry", key, "--reason=wanted", "--by=bob"), "withdrawn")

	resolve := []string{"resolve", key, "--outcome=succeeded", `--result="msg_1"`, "--reason=sent", "--by=cy", "--json"}
	require.Contains(t, f.run(exitError, resolve...), "needs no attention")
	f.Finish(once.Key(key), &once.StuckError{Reason: "denied"})
	require.Contains(t, decode[object](t, f.run(0, resolve...))["message"], "OnCommit and OnFailure do not run")
	require.Contains(t, f.run(exitError, resolve...), "it is done, with the outcome succeeded")

	shown := decode[struct {
		Operation object
		Timeline  []struct {
			Detail struct{ Action, By, Reason string }
		}
	}](t, f.run(0, "show", key, "--json"))
	require.Subset(t, shown.Operation, object{"outcome": "succeeded", "result": "msg_1"})
	var actions []string
	for _, event := range shown.Timeline {
		if d := event.Detail; d.Action != "" {
			actions = append(actions, d.By+" "+d.Action+": "+d.Reason)
		}
	}
	require.Equal(t, []string{
		"ada consent: No earlier request has taken effect, or still can.", "ada retry: not sent",
		"bob abandon: mistake", "bob retry: wanted", "cy resolve: sent",
	}, actions)
}

func TestConsent_CoversOnlyWhatWasShown(t *testing.T) {
	f := newFixture(t)
	key := f.stuck("a", once.ReasonKeyExpired)
	abandon := func(code int, consent ...string) string {
		return f.run(code, slices.Concat([]string{"abandon", key}, consent, []string{"--reason=x", "--by=ada"})...)
	}
	require.Contains(t, abandon(exitUsage, "--consent"), "once show")

	shown := f.consentToken(key)
	f.run(0, "retry", key, "--consent", shown, "--reason=x", "--by=bob")
	f.Finish(once.Key(key), &once.StuckError{NeedsConsent: true})
	require.Regexp(t, "has run or changed.*once show", abandon(exitError, "--consent", shown))
	abandon(0, "--consent", f.consentToken(key))

	other := f.stuck("b", "denied")
	f.Exec(`ALTER TABLE operation_events ADD CHECK (detail ->> 'by' <> 'nobody')`)
	f.run(exitError, "resolve", other, "--outcome=failed", "--reason=x", "--by=nobody")
	require.Equal(t, once.Stuck, f.Read(once.Key(other)).State, "the action could not be recorded")
}

func TestOutput_EscapesTextFromTheDatabase(t *testing.T) {
	const hostile = "\x1b[2J\u009b2J\u202e\r\nforged"
	f := newFixture(t)
	key := f.stuck(hostile, "denied")
	f.Exec(`UPDATE operations SET kind = $1, error = $1`, hostile)
	require.Subset(t, decode[[]object](t, f.run(0, "list", "--json"))[0], object{"error": hostile})

	for _, output := range []string{
		f.run(exitAttention, "attention"), f.run(0, "list"), f.run(0, "show", key), f.run(0, "show", key, "--json"),
		f.run(0, "resolve", key, "--outcome=failed", "--reason=x", "--by=ada"),
		f.run(exitError, "retry", key, "--reason=x", "--by=ada"),
	} {
		require.Contains(t, output, `\u001b[2J\u009b2J\u202e`)
		require.NotRegexp(t, "[\x1b\u009b\u202e\r]|\nforged", output)
	}
}

func TestBadInput_IsExplainedWithoutThePassword(t *testing.T) {
	f := newFixture(t)
	for _, test := range []struct {
		args string
		code int
		want string
	}{
		{"", exitUsage, "expected a command"},
		{"postgres://u:secret@host/db", exitUsage, "expected a command"},
		{"list postgres://u:secret@host/db", exitUsage, "too many arguments"},
		{"list --database-url=", exitUsage, "set DATABASE_URL"},
		{"list --database-url=postgres://u:secret:%@host:x/db", exitError, "URL is invalid"},
		{"list --database-url=postgres://127.0.0.1:1/secret@host/db", exitError, "percent-encoded"},
		{"list --database-url=postgres://u:secret%40@127.0.0.1:1/db", exitError, "connecting to the database"},
		{"list --state=stuk", exitUsage, "--state must be"},
		{"list --limit=-1", exitUsage, "--limit must"},
		{"list --limit postgres://ada:secret@db", exitUsage, "invalid value"},
		{"list --resend=x", exitUsage, "list does not take --resend"},
		{"show", exitUsage, "needs an operation's key"},
		{"show abc", exitUsage, "needs an operation's key"},
		{"show KEY", exitError, "has no operation with the key"},
		{"abandon KEY", exitUsage, "--reason"},
		{"abandon KEY --reason=x --by=", exitUsage, "--by"},
		{"resolve KEY --reason=x --by=x", exitUsage, "--outcome must be"},
		{"resolve KEY --reason=x --by=x --outcome=succeeded --result=msg_1", exitUsage, "valid JSON"},
		{"resolve KEY --reason=x --by=x --outcome=succeeded --result=null", exitUsage, "valid JSON"},
		{"resolve KEY --reason=x --by=x --outcome=failed --result=1", exitUsage, "only for --outcome succeeded"},
	} {
		message := f.run(test.code, strings.Fields(strings.Replace(test.args, "KEY", strings.Repeat("a", 64), 1))...)
		require.Contains(t, message, test.want, test.args)
		require.NotContains(t, message, "secret", test.args)
	}
}

// https://github.com/paperclipai/paperclip/issues/1541
func TestConnect_RefusesUnencodedPassword(t *testing.T) {
	for _, address := range []string{
		"postgres://u:Zq7@Vx9@127.0.0.1:1/db", "postgres://127.0.0.1:4817/Vx9@db/db", "postgresql://u:Zq7@Vx9/x@db/db",
		"postgres://db?password=Zq7@Vx9", "postgres:/u:Zq7@db/db?sslmode=disable",
	} {
		output := fixture{optest.Fixture{T: t}, address}.run(exitError, "list")
		require.Contains(t, output, "percent-encoded", address)
		require.NotRegexp(t, "Zq7|Vx9|4817", output)
	}
}
