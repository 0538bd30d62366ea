package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
)

// Shop is the production program.
var Shop = Program{
	Name:        "shop",
	Description: "A reference application for exactly-once payments with PostgreSQL and Stripe.",
	NewCommands: func() any { return &Commands[webCmd, workerCmd, migrateCmd, VerifyCmd]{} },
	Check:       pointToShopdev,
}

// What shopdev adds: commands, and settings of web, worker and verify.
var (
	devCommands = []string{"demo", "sandbox", "stripe-sim", "mail-sim", "lab", "torture", "seed", "bench"}
	devSettings = []string{
		"SHOP_DEMO", "SHOP_DEV", "SHOP_FAULTS_DIR", "SHOP_INBOX_URL", "SHOP_LOCAL_DEMO", "SHOP_SIGN_IN_TOKEN",
	}
)

// pointToShopdev rejects a development command. A development setting is only a warning, so that both programs can
// share an environment.
func pointToShopdev(args []string, stderr io.Writer) error {
	command := args[0]
	if slices.Contains(devCommands, command) {
		return fmt.Errorf("%s is a development command; run `shopdev %[1]s` (`make build` writes bin/shopdev)", command)
	}
	if command != "web" && command != "worker" && command != "verify" {
		return nil
	}

	for _, name := range devSettings {
		if os.Getenv(name) != "" || os.Getenv(name+"_FILE") != "" {
			fmt.Fprintf(stderr, "shop: ignoring %s, which only shopdev reads; unset it or run shopdev\n", name)
		}
	}
	return nil
}
