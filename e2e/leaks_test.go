package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
)

// secretPattern matches Stripe's client secrets, API keys and signing secrets, and the card numbers that tests enter.
var secretPattern = regexp.MustCompile(
	`_secret_|\b([sr]k_(test|live)|whsec)_[A-Za-z0-9]|\b((4242 ?){4}|4000 ?0000 ?0000 ?(9995|3220))\b`)

// passwordHashPrefix may appear only in the database.
const passwordHashPrefix = "$argon2id"

// findSecret returns an error if text matches secretPattern or contains one of the literals.
func findSecret(source, text string, literals ...string) error {
	if at := secretPattern.FindStringIndex(text); at != nil {
		return fmt.Errorf("%s leaks a secret: %s", source, text[max(0, at[0]-60):at[1]])
	}
	for _, literal := range literals {
		if literal != "" && strings.Contains(text, literal) {
			return fmt.Errorf("%s leaks the secret that starts with %.8q", source, literal)
		}
	}
	return nil
}

// scanForSecrets searches the demo's terminal output, its logs and every table.
func (d *demo) scanForSecrets() error {
	_, token, _ := strings.Cut(d.AdminLoginURL, "token=")
	password := d.db.Config().ConnConfig.Password

	// The terminal is meant to show the sign-in token.
	errs := []error{findSecret("terminal", d.output(), d.APIKey, password, passwordHashPrefix)}

	logs, err := os.ReadDir(filepath.Join(d.data, "logs"))
	errs = append(errs, err)
	for _, log := range logs {
		raw, err := os.ReadFile(filepath.Join(d.data, "logs", log.Name()))
		errs = append(errs, err, findSecret(log.Name(), string(raw), d.APIKey, password, token, passwordHashPrefix))
	}

	column := func(sql string) []string {
		rows, _ := d.db.Query(context.Background(), sql)
		values, err := pgx.CollectRows(rows, pgx.RowTo[string])
		errs = append(errs, err)
		return values
	}
	for _, table := range column(`SELECT quote_ident(tablename) FROM pg_tables WHERE schemaname = 'public'`) {
		text := strings.Join(column(`SELECT t::text FROM `+table+` t`), "\n")
		errs = append(errs, findSecret("table "+table, text, d.APIKey, password, token))
	}
	return errors.Join(errs...)
}
