package e2e

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
)

// secret is what no log, row or page may hold: client secrets, API keys and
// webhook secrets of Stripe, and numbers of the test cards that were typed.
var secret = regexp.MustCompile(`_secret_|\b[sr]k_(test|live)_[A-Za-z0-9]|\bwhsec_[A-Za-z0-9]|\b(4242 ?4242 ?4242 ?4242|4000 ?0000 ?0000 ?9995|4000 ?0027 ?6000 ?3184)\b`)

// passwordHash begins every hash of a password. The table of accounts holds them,
// and nothing that people read does.
const passwordHash = "$argon2id"

// leaksIn returns where a text gives a secret away, shortened.
func leaksIn(where, text string, own ...string) (leaks []string) {
	for _, at := range secret.FindAllStringIndex(text, 3) {
		leaks = append(leaks, fmt.Sprintf("%s holds a secret: …%s…", where, text[max(0, at[0]-60):min(len(text), at[1]+10)]))
	}
	for _, s := range own {
		if strings.Contains(text, s) {
			leaks = append(leaks, fmt.Sprintf("%s holds the demo's own secret %.8s…", where, s))
		}
	}
	return leaks
}

// ownSecrets are the credentials of this run.
func (d *demo) ownSecrets() ([]string, error) {
	login, err := url.Parse(d.AdminLoginURL)
	if err != nil {
		return nil, fmt.Errorf("reading the sign-in link: %w", err)
	}
	database, err := url.Parse(d.DatabaseURL)
	if err != nil {
		return nil, fmt.Errorf("reading the database URL: %w", err)
	}
	password, _ := database.User.Password()
	return []string{d.APIKey, login.Query().Get("token"), password}, nil
}

// findSecrets looks through the logs, the terminal and every row of every table.
func findSecrets(d *demo) ([]string, error) {
	own, err := d.ownSecrets()
	if err != nil {
		return nil, err
	}
	logs, err := d.logs()
	if err != nil {
		return nil, err
	}
	var leaks []string
	for name, text := range logs {
		leaks = append(leaks, leaksIn("the log of "+name, text, append(own, passwordHash)...)...)
	}
	// The terminal shows the sign-in link; that is what it is for.
	leaks = append(leaks, leaksIn("the terminal", d.printed(), own[0], own[2], passwordHash)...)

	ctx := context.Background()
	rows, err := d.db.Query(ctx, `SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY tablename`)
	if err != nil {
		return leaks, fmt.Errorf("listing the tables: %w", err)
	}
	tables, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return leaks, fmt.Errorf("listing the tables: %w", err)
	}
	for _, table := range tables {
		rows, err := d.db.Query(ctx, `SELECT t::text FROM `+pgx.Identifier{table}.Sanitize()+` t`)
		if err != nil {
			return leaks, fmt.Errorf("reading %s: %w", table, err)
		}
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return leaks, fmt.Errorf("reading %s: %w", table, err)
		}
		for _, line := range lines {
			leaks = append(leaks, leaksIn("a row of "+table, line, own...)...)
		}
	}
	return leaks, nil
}
