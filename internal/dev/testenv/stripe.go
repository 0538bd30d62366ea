package testenv

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"
)

// StartStripe runs a local Stripe alone, with nothing kept. stop ends it.
func StartStripe(ctx context.Context, executable, dir string) (p *Part, stop func(), err error) {
	s, err := listen()
	if err != nil {
		return nil, nil, err
	}
	p = &Part{Name: "stripe-sim", executable: executable, args: []string{"stripe-sim"}, log: filepath.Join(dir, "stripe-sim.log"), sockets: []socket{s}}
	p.env = append(bareEnv(), "SHOP_LIFELINE=stdin", "STRIPE_SIM_ADDR="+firstSocket, "STRIPE_SIM_URL="+p.URL())
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop = func() {
		p.end()
		p.wait()
		cancel()
	}
	p.start(running, slog.New(slog.DiscardHandler))
	if err := p.WaitReady(ctx, 30*time.Second); err != nil {
		stop()
		return nil, nil, err
	}
	return p, stop, nil
}
