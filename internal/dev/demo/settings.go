package demo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// writeSettings puts what a command beside the demo needs, such as shop refund
// or shop verify, into a file that a shell reads, and returns how to write its
// path there. The ports change from run to run, so each run writes it anew.
func (d *demo) writeSettings() (string, error) {
	var b strings.Builder
	for _, s := range [][2]string{
		{"DATABASE_URL", d.databaseURL},
		{"STRIPE_SECRET_KEY", d.keys.StripeSecret},
		{"STRIPE_PUBLISHABLE_KEY", d.keys.StripePublishable},
		{"STRIPE_API_BASE", "http://" + d.ports.stripe.addr},
		{"SMTP_URL", "smtp://" + d.ports.smtp.addr},
		{"SHOP_URL", "http://" + d.ports.web.addr},
		{"SHOP_INBOX_URL", "http://" + d.ports.inbox.addr},
		{"SHOP_SECRETS_KEY", d.keys.Secrets},
		{"SHOP_API_KEY", d.keys.API},
	} {
		fmt.Fprintf(&b, "export %s=%s\n", s[0], quote(s[1]))
	}
	path := filepath.Join(d.DataDir, "env")
	// It holds credentials, so nobody else may read it; and it is put in place
	// whole, so that no shell reads half of it.
	if err := os.WriteFile(path+".part", []byte(b.String()), 0o600); err != nil {
		return "", fmt.Errorf("writing the settings: %w", err)
	}
	if err := os.Rename(path+".part", path); err != nil {
		return "", fmt.Errorf("writing the settings: %w", err)
	}
	return quote(path), nil
}

// quote writes a value as one word of a shell.
func quote(value string) string {
	if !strings.ContainsAny(value, " \t\n'\"\\$&;|<>()*?[]#~`!{}") {
		return value
	}
	return "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
}
