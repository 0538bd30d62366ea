package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"shop/internal/app"
)

type healthCmd struct {
	URL     string        `arg:"" optional:"" help:"URL to request. Defaults to /readyz on the listen address."`
	Timeout time.Duration `default:"4s" help:"Timeout of the request."`

	Addr       string `env:"SHOP_ADDR" placeholder:"ADDR" help:"Listen address of web."`
	WorkerAddr string `env:"SHOP_WORKER_ADDR" placeholder:"ADDR" help:"Listen address of the worker."`
}

func (*healthCmd) Help() string {
	return "Exits with code 1 unless the response is 200. If both addresses are set, checks the first that accepts " +
		"a connection."
}

func (c *healthCmd) Validate() error { return app.CheckURL("URL", c.URL) }

func (c *healthCmd) Run(ctx context.Context, e *Env) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if c.URL == "" {
		c.URL = "http://" + c.listenAddr(ctx) + "/readyz"
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL, nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req) // no proxy and no redirects
	if err != nil {
		return fmt.Errorf("requesting %s: %w", req.URL.Redacted(), err)
	}
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
		return fmt.Errorf("%s returned %s: %s", req.URL.Redacted(), resp.Status, strings.TrimSpace(string(body)))
	}
	fmt.Fprintln(e.Stdout, "ok")
	return nil
}

// listenAddr returns the address of the local process. Web and worker containers often share one environment, so
// both variables may be set although only one process runs.
func (c *healthCmd) listenAddr(ctx context.Context) string {
	addr := cmp.Or(c.Addr, c.WorkerAddr, "127.0.0.1:8080")
	if c.Addr != "" && c.WorkerAddr != "" {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.Addr); err == nil {
			_ = conn.Close()
		} else {
			addr = c.WorkerAddr
		}
	}

	if host, port, err := net.SplitHostPort(addr); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		return "127.0.0.1:" + port
	}
	return addr
}

// doctorCmd does not embed the settings, because the parser would stop at the first invalid one.
type doctorCmd struct {
	Smoke   bool          `help:"Also run the payment protocol with test cards. Requires a test key."`
	Timeout time.Duration `default:"30s" help:"Time limit for checking each service."`
}

func (*doctorCmd) Help() string {
	return "Reads the environment variables of web and worker. Sends no email. Exits with code 1 if a check fails."
}

func (c *doctorCmd) Run(ctx context.Context, e *Env) error {
	params := app.DoctorParams{Timeout: c.Timeout, Smoke: c.Smoke}
	params.ConfigErr = errors.Join(LoadSettings(&params.Config), LoadSettings(&app.WorkerConfig{}))
	return app.Doctor(ctx, params, e.Stdout)
}
