// Command shopdev is shop with the demo, the simulators, the lab and the test tools added. It refuses live Stripe
// keys. Run "shopdev demo" to start everything locally.
package main

import (
	"fmt"
	"io"
	"os"
	"regexp"

	"shop/internal/cli"
)

type commands struct {
	Shop cli.Commands[webCmd, workerCmd, migrateCmd, verifyCmd] `embed:""`

	Demo      demoCmd      `cmd:"" group:"Develop" help:"Run the shop locally, with PostgreSQL and simulators."`
	Sandbox   sandboxCmd   `cmd:"" group:"Develop" help:"Run the shop locally, against a Stripe test account."`
	StripeSim stripeSimCmd `cmd:"" group:"Develop" help:"Run the Stripe simulator."`
	MailSim   mailSimCmd   `cmd:"" group:"Develop" help:"Run the mail simulator."`
	Lab       labCmd       `cmd:"" group:"Develop" help:"Compare naive and idempotent processing."`
	Torture   tortureCmd   `cmd:"" group:"Develop" help:"Place orders under injected faults, then verify."`
	Seed      seedCmd      `cmd:"" group:"Develop" help:"Generate benchmark data."`
	Bench     benchCmd     `cmd:"" group:"Develop" help:"Benchmark checkout or the dashboard."`
}

var shopdev = cli.Program{
	Name:        "shopdev",
	Description: "The shop with its development tools. Refuses live Stripe keys.",
	NewCommands: func() any { return &commands{} },
	Check:       refuseLiveKeys,
}

func main() { shopdev.Main() }

var liveKey = regexp.MustCompile(`[prs]k_live_`)

// refuseLiveKeys looks at every source of a key, even if the command would not read it.
func refuseLiveKeys(args []string, _ io.Writer) error {
	const refusal = "%s has a live Stripe key; use a test key, or run shop instead"
	for _, arg := range args {
		if liveKey.MatchString(arg) {
			return fmt.Errorf(refusal, "the command line")
		}
	}

	for _, name := range []string{"STRIPE_SECRET_KEY", "STRIPE_PUBLISHABLE_KEY"} {
		if liveKey.MatchString(os.Getenv(name)) {
			return fmt.Errorf(refusal, name)
		}
		// The parser reports an unreadable file.
		if content, _ := os.ReadFile(os.Getenv(name + "_FILE")); liveKey.Match(content) {
			return fmt.Errorf(refusal, name+"_FILE")
		}
	}
	return nil
}
