package testenv

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/rs/zerolog"
)

// The ways on which there is a proxy.
const (
	ToPostgres = "postgres"
	ToStripe   = "stripe"
	ToMail     = "mail"
)

// Network is the proxies between the shop and what it depends on.
type Network struct {
	server  *toxiproxy.ApiServer
	mu      sync.Mutex
	proxies map[string]*toxiproxy.Proxy
}

func openNetwork(upstream map[string]string) (*Network, error) {
	zerolog.SetGlobalLevel(zerolog.Disabled) // its toxics write traces to a logger of their own
	server := toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop())
	n := &Network{server: server, proxies: map[string]*toxiproxy.Proxy{}}
	for name, addr := range upstream {
		p := toxiproxy.NewProxy(server, name, "127.0.0.1:0", addr)
		if err := p.Start(); err != nil {
			n.close()
			return nil, fmt.Errorf("opening the way to %s: %w", name, err)
		}
		n.proxies[name] = p
	}
	return n, nil
}

// Addr is where the shop finds the way.
func (n *Network) Addr(way string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proxies[way].Listen
}

// Toxic is a trouble on a way, in the words of toxiproxy.
type Toxic struct {
	Type       string             `json:"type"`
	Stream     string             `json:"stream"` // "upstream" or "downstream"
	Toxicity   float32            `json:"toxicity"`
	Attributes map[string]float64 `json:"attributes"`
}

// Trouble puts a toxic on a way until it is healed.
func (n *Network) Trouble(way string, t Toxic) error {
	raw, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("encoding a toxic: %w", err)
	}
	if err := n.change(way, func(p *toxiproxy.Proxy) error {
		_, err := p.Toxics.AddToxicJson(strings.NewReader(string(raw)))
		return err
	}); err != nil {
		return fmt.Errorf("troubling the way to %s: %w", way, err)
	}
	return nil
}

// Heal takes every trouble off a way.
func (n *Network) Heal(way string) error {
	if err := n.change(way, func(p *toxiproxy.Proxy) error { p.Toxics.ResetToxics(context.Background()); return nil }); err != nil {
		return fmt.Errorf("healing the way to %s: %w", way, err)
	}
	return nil
}

// change changes a proxy. One that hangs lets nobody through any more, for good
// (toxiproxy holds its lock while it waits for a link that nobody reads), so another
// takes its place, and is changed instead.
func (n *Network) change(way string, do func(p *toxiproxy.Proxy) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.proxies[way]
	err := bounded(func() error { return do(old) })
	if !errors.Is(err, errHangs) {
		return err
	}
	go old.Stop() // which closes its door at once, and then hangs too
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		p := toxiproxy.NewProxy(n.server, way, old.Listen, old.Upstream)
		err := p.Start()
		if err == nil {
			n.proxies[way] = p
			return bounded(func() error { return do(p) })
		}
		if time.Since(began) > hangsAfter {
			return fmt.Errorf("replacing a proxy that hangs: %w", err)
		}
	}
}

func (n *Network) close() {
	for _, p := range n.proxies {
		_ = bounded(func() error { p.Stop(); return nil })
	}
}

// hangsAfter is how long a proxy may take to change.
const hangsAfter = 10 * time.Second

var errHangs = errors.New("the proxy hangs")

// bounded does what may hang: a link whose end does not read holds a proxy up, and
// must not hold us up. What hangs is left behind.
func bounded(do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-time.After(hangsAfter):
		return errHangs
	}
}
