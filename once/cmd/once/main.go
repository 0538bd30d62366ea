// Command once lets an operator see and fix operations without writing Go. Run "once --help" for its commands.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
)

const usage = `Usage: once COMMAND [KEY] [FLAGS]

  migrate       Create or upgrade the tables.
  attention     Summarize the operations that are stuck or past their deadline.
  list          List operations, newest first.
                  --kind KIND, --state STATE, --attention, --limit N (default 50; 0 lists all)
  show KEY      Print an operation and its timeline.
  retry KEY     Run an operation again now, and withdraw an unfinished abandon.
                It keeps the parameters that it was enqueued with, even if you have corrected your data since.
  abandon KEY   Ask a worker to cancel an operation, unless its effect has happened.
  resolve KEY   Record an outcome that you have established. OnCommit and OnFailure do not run.
                  --outcome succeeded|declined|failed|canceled
                  --result JSON: for a success, what the handler would have returned

KEY is an operation's key, or a prefix of at least 4 digits that no other key has.

retry, abandon and resolve record --reason TEXT (required) and --by NAME (default: your user name) on the timeline.

Where an earlier request is unconfirmed, retry and abandon need --consent TOKEN, with the consent_token that show
prints. It states that you have since checked at the provider, and that no earlier request has taken effect or still
can. It is refused after 20 hours, or if the operation has run again. For retry, --resend means the same.

Every command takes --database-url URL (default: $DATABASE_URL), --schema NAME and --json.

Exit codes: 0 success, 1 error or refusal, 2 wrong usage, 3 operations need attention.
`

const (
	exitError     = 1
	exitUsage     = 2
	exitAttention = 3
)

var errAttention = errors.New("operations need attention")

// keyPattern has a minimum length, so that a stray number does not select an operation.
var keyPattern = regexp.MustCompile(`^[0-9a-f]{4,64}$`)

type command struct {
	run      func(*cli, context.Context) error
	takesKey bool
	flags    []string // besides commonFlags
}

var (
	commonFlags = []string{"database-url", "schema", "json"}
	commands    = map[string]command{
		"migrate":   {run: (*cli).migrate},
		"attention": {run: (*cli).attention},
		"list":      {run: (*cli).list, flags: []string{"kind", "state", "attention", "limit"}},
		"show":      {run: (*cli).show, takesKey: true},
		"retry":     {run: (*cli).retry, takesKey: true, flags: []string{"reason", "by", "consent", "resend"}},
		"abandon":   {run: (*cli).abandon, takesKey: true, flags: []string{"reason", "by", "consent"}},
		"resolve":   {run: (*cli).resolve, takesKey: true, flags: []string{"reason", "by", "outcome", "result"}},
	}
)

// cli is one invocation: its arguments, its output and its database.
type cli struct {
	databaseURL, schema string
	json                bool
	consent             string // the consent token that "once show" prints
	key                 once.Key
	filter              onceadmin.Filter
	action              onceadmin.Action // its Name is the command's
	outcome, result     string

	stdout, stderr io.Writer
	pool           *pgxpool.Pool
	queries        onceadmin.Queries
}

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr)) }

// run runs a command line and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c := &cli{stdout: stdout, stderr: stderr}
	cmd, err := c.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, usage)
		return 0
	}
	if err != nil {
		fmt.Fprintf(stderr, "once: %s\nRun \"once --help\" for usage.\n", escape(err.Error()))
		return exitUsage
	}

	if err = c.connect(ctx); err == nil {
		defer c.pool.Close()
		if err = c.completeKey(ctx); err == nil {
			err = cmd.run(c, ctx)
		}
	}
	if errors.Is(err, errAttention) {
		return exitAttention
	}
	if err != nil {
		fmt.Fprintf(stderr, "once: %s\n", escape(c.explain(err)))
		return exitError
	}
	return 0
}

// parse reads the command line, in which flags may come before or after the other arguments. Its errors never quote a
// positional argument, because that could be a misplaced database URL with a password.
func (c *cli) parse(args []string) (cmd command, err error) {
	flags := flag.NewFlagSet("once", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&c.databaseURL, "database-url", os.Getenv("DATABASE_URL"), "")
	flags.StringVar(&c.schema, "schema", "", "")
	flags.BoolVar(&c.json, "json", false, "")
	flags.StringVar(&c.filter.Kind, "kind", "", "")
	flags.StringVar((*string)(&c.filter.State), "state", "", "")
	flags.BoolVar(&c.filter.NeedsAttention, "attention", false, "")
	flags.IntVar(&c.filter.Limit, "limit", 50, "")
	flags.StringVar(&c.action.Reason, "reason", "", "")
	flags.StringVar(&c.action.Actor, "by", userName(), "")
	flags.StringVar(&c.consent, "consent", "", "")
	flags.StringVar(&c.consent, "resend", "", "")
	flags.StringVar(&c.outcome, "outcome", "", "")
	flags.StringVar(&c.result, "result", "", "")

	var words []string
	for err = flags.Parse(args); err == nil && flags.NArg() > 0; err = flags.Parse(flags.Args()[1:]) {
		words = append(words, flags.Arg(0))
	}
	if err != nil {
		if text, _, quotesURL := strings.Cut(err.Error(), "://"); quotesURL { // it may have a password
			err = errors.New(text + "://…")
		}
		return cmd, err
	}
	if strings.HasPrefix(c.consent, "-") || keyPattern.MatchString(c.consent) { // a flag or a key, not a token
		return cmd, errors.New(`--consent needs the consent_token that "once show" prints`)
	}
	if len(words) == 0 || commands[words[0]].run == nil {
		return cmd, errors.New("expected a command: migrate, attention, list, show, retry, abandon or resolve")
	}
	name, operands := words[0], words[1:]
	cmd, c.action.Name = commands[name], name

	if cmd.takesKey {
		if len(operands) == 0 || !keyPattern.MatchString(operands[0]) {
			return cmd, fmt.Errorf(
				`%s needs an operation's key: the first 4 to 64 hexadecimal digits that "once list" prints`, name)
		}
		c.key, operands = once.Key(operands[0]), operands[1:]
	}
	if len(operands) > 0 {
		return cmd, fmt.Errorf("too many arguments for %s; quote a value that has spaces", name)
	}
	flags.Visit(func(f *flag.Flag) {
		if !slices.Contains(commonFlags, f.Name) && !slices.Contains(cmd.flags, f.Name) {
			err = fmt.Errorf("%s does not take --%s", name, f.Name)
		}
	})
	return cmd, cmp.Or(err, c.validate(cmd))
}

func (c *cli) validate(cmd command) error {
	states := []once.State{"", once.Pending, once.Running, once.Waiting, once.Stuck, once.Done}
	recorded := slices.Contains(cmd.flags, "reason")
	switch {
	case c.databaseURL == "":
		return errors.New("set DATABASE_URL or pass --database-url")
	case !slices.Contains(states, c.filter.State):
		return errors.New("--state must be pending, running, waiting, stuck or done")
	case c.filter.Limit < 0:
		return errors.New("--limit must not be negative")
	case recorded && strings.TrimSpace(c.action.Reason) == "":
		return errors.New("say why with --reason, which is recorded on the timeline")
	case recorded && strings.TrimSpace(c.action.Actor) == "":
		return errors.New("give your name with --by, which is recorded on the timeline")
	case c.action.Name == "resolve":
		return c.validateResolution()
	}
	return nil
}

func userName() string {
	if current, err := user.Current(); err == nil {
		return current.Username
	}
	return ""
}

// isAmbiguous reports whether pgx could take part of a password in address for a host, port, database or parameter
// name. Errors quote those parts of an address, so they would reveal the password.
func isAmbiguous(address string) bool {
	scheme, rest, _ := strings.Cut(address, "://")
	if scheme != "postgres" && scheme != "postgresql" {
		keyword, _, _ := strings.Cut(address, "=") // pgx reads a mistyped URL as keyword=value
		return strings.Contains(keyword, "@")
	}
	return strings.ContainsAny(rest[:max(strings.LastIndex(rest, "@"), 0)], "@/?#")
}

// connect opens c.pool. It omits the parts of pgx's errors that quote the URL, because pgx cannot find the password in
// a malformed one.
func (c *cli) connect(ctx context.Context) (err error) {
	if !isAmbiguous(c.databaseURL) {
		c.pool, _ = pgxpool.New(ctx, c.databaseURL)
	}
	if c.pool == nil {
		return errors.New("the database URL is invalid; expected postgres://USER:PASSWORD@HOST:PORT/DATABASE, with " +
			"special characters percent-encoded, valid parameters and readable certificate files")
	}
	c.queries = onceadmin.NewQueries(c.pool).InSchema(c.schema)

	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.pool.Config().ConnConfig.ConnectTimeout, 10*time.Second))
	defer cancel()
	if err = c.pool.Ping(ctx); err == nil {
		return nil
	}
	c.pool.Close()
	if connectErr, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		err = connectErr.Unwrap()
	}
	return fmt.Errorf("connecting to the database: %s", strings.Join(strings.Fields(err.Error()), " "))
}

// explain adds what to do about an error.
func (c *cli) explain(err error) string {
	const undefinedTable, undefinedSchema, undefinedColumn = "42P01", "3F000", "42703"
	if errors.Is(err, once.ErrNotFound) {
		return fmt.Sprintf("%s has no operation with the key or prefix %s", c.schemaName(), c.key)
	}
	if errors.Is(err, onceadmin.ErrNeedsConsent) {
		return err.Error() + ". If no request has taken effect or still can, add --consent with the " +
			`consent_token that "once show" prints. If one has, resolve the operation, which skips OnCommit; ` +
			"but for a step of oncestripe, retry with consent, which finds its object"
	}
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		switch pgErr.Code {
		case undefinedTable, undefinedSchema, undefinedColumn:
			return fmt.Sprintf(`the tables in %s are missing or out of date (%s); check the database URL and `+
				`--schema, or run "once migrate"`, c.schemaName(), pgErr.Message)
		}
	}
	return err.Error()
}

func (c *cli) schemaName() string {
	if c.schema == "" {
		return "the default schema"
	}
	return fmt.Sprintf("the schema %q", c.schema)
}
