package demo

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"shop/internal/dev/localpg"
)

func (d *demo) prepareDataDir() (err error) {
	if d.DataDir, err = filepath.Abs(d.DataDir); err != nil {
		return fmt.Errorf("resolving the data directory: %w", err)
	}
	if _, err := os.Stat(d.path("stripe.journal")); err == nil && d.Sandbox != nil {
		return fmt.Errorf("%s has the demo's data; choose another directory with --data", d.DataDir)
	}
	if d.Fresh {
		if err := d.removeData(); err != nil {
			return fmt.Errorf("deleting the demo's data: %w", err)
		}
	}
	if err := os.MkdirAll(d.path("logs"), 0o700); err != nil {
		return fmt.Errorf("creating the data directory: %w", err)
	}
	d.keys, err = loadOrCreateKeys(d.path("keys.json"))
	if s := d.Sandbox; s != nil { // only in memory: the file keeps the generated keys
		d.keys.StripeSecret, d.keys.StripePublishable = s.SecretKey, s.PublishableKey
		d.keys.WebhookSecret = s.WebhookSecret
	}
	return err
}

// removeData deletes only the files that the demo creates. It deletes nothing while another demo uses the database.
func (d *demo) removeData() error {
	if err := localpg.Remove(d.path("postgres")); err != nil {
		return err
	}
	for _, name := range []string{"keys.json", "stripe.journal", "mail.journal", "logs", "faults", "env"} {
		if err := os.RemoveAll(d.path(name)); err != nil {
			return err
		}
	}
	return nil
}

// keys are the demo's credentials. They are persisted because the Stripe simulator identifies an account by its key.
type keys struct {
	StripeSecret      string `json:"stripe_secret_key"`
	StripePublishable string `json:"stripe_publishable_key"`
	WebhookSecret     string `json:"webhook_secret"`
	API               string `json:"api_key"`
	Secrets           string `json:"secrets_key"`
	SignIn            string `json:"-"` // single-use, so each run generates one
}

func loadOrCreateKeys(path string) (keys, error) {
	k := keys{SignIn: randomToken()}
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		account, secretsKey := "sim"+randomToken(), make([]byte, 32)
		_, _ = rand.Read(secretsKey) // never fails
		k.StripeSecret, k.StripePublishable = "sk_test_"+account, "pk_test_"+account
		k.WebhookSecret, k.API = "whsec_"+randomToken(), "shop_"+randomToken()
		k.Secrets = base64.StdEncoding.EncodeToString(secretsKey)
		return k, writeJSON(path, k)
	}
	if err != nil {
		return keys{}, fmt.Errorf("reading the demo's keys: %w", err)
	}

	if err := json.Unmarshal(raw, &k); err != nil {
		return keys{}, fmt.Errorf("parsing %s: %w; start over with --fresh", path, err)
	}
	return k, nil
}

func randomToken() string { return strings.ToLower(rand.Text()) }

func (d *demo) writeReadyFile() error {
	return writeJSON(d.ReadyFile, map[string]string{
		"shop_url":        d.web.URL(),
		"admin_url":       d.web.URL() + "/admin",
		"admin_login_url": d.signInURL(),
		"api_url":         d.web.URL() + "/api/v1",
		"api_key":         d.keys.API,
		"stripe_url":      d.stripePage(),
		"inbox_url":       d.mailSim.URL(),
		"database_url":    d.databaseURL(),
	})
}

// writeEnvFile writes NAME=value pairs as a script that a shell can source.
func writeEnvFile(path string, env []string) error {
	var script []byte
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		script = fmt.Appendf(script, "export %s=%s\n", name, shellQuote(value))
	}
	return writePrivate(path, script)
}

func shellQuote(value string) string {
	if !strings.ContainsAny(value, " \t\n'\"\\$&;|<>()*?[]#~`!{}") {
		return value
	}
	return "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
}

func writeJSON(path string, v any) error {
	raw, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding %s: %w", path, err)
	}
	return writePrivate(path, append(raw, '\n'))
}

// writePrivate atomically replaces a file with one that only its owner can read.
func writePrivate(path string, data []byte) error {
	if err := os.WriteFile(path+".part", data, 0o600); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return os.Rename(path+".part", path)
}
