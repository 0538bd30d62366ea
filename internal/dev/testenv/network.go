package testenv

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	toxiproxy "github.com/Shopify/toxiproxy/v2"
	"github.com/rs/zerolog"
)

// Proxy names.
const (
	ToPostgres = "postgres"
	ToStripe   = "stripe"
	ToMail     = "mail"
)

const proxyTimeout = 10 * time.Second

var errDeadlocked = errors.New("the proxy is deadlocked")

// Network is the set of TCP proxies between the shop and its dependencies.
type Network struct {
	server  *toxiproxy.ApiServer
	mu      sync.Mutex
	proxies map[string]*toxiproxy.Proxy
}

func openNetwork(upstreams map[string]string) (*Network, error) {
	zerolog.SetGlobalLevel(zerolog.Disabled) // toxics log to the global logger
	server := toxiproxy.NewServer(toxiproxy.NewMetricsContainer(nil), zerolog.Nop())
	n := &Network{server: server, proxies: map[string]*toxiproxy.Proxy{}}
	for name, addr := range upstreams {
		p := toxiproxy.NewProxy(server, name, "127.0.0.1:0", addr)
		if err := p.Start(); err != nil {
			n.close()
			return nil, fmt.Errorf("starting the %s proxy: %w", name, err)
		}
		n.proxies[name] = p
	}
	return n, nil
}

// Addr returns the host and port on which the named proxy listens.
func (n *Network) Addr(name string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proxies[name].Listen
}

// Toxic is a network fault. See https://github.com/Shopify/toxiproxy#toxics.
type Toxic struct {
	Type       string         `json:"type"`
	Stream     string         `json:"stream"`   // "upstream" or "downstream"
	Toxicity   float32        `json:"toxicity"` // fraction of connections affected
	Attributes map[string]int `json:"attributes"`
}

// AddToxic applies t to the named proxy until Reset is called.
func (n *Network) AddToxic(name string, t Toxic) error {
	encoded, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("encoding a toxic: %w", err)
	}
	return n.update(name, func(p *toxiproxy.Proxy) error {
		_, err := p.Toxics.AddToxicJson(bytes.NewReader(encoded))
		return err
	})
}

// Reset removes all toxics from the named proxy.
func (n *Network) Reset(name string) error {
	return n.update(name, func(p *toxiproxy.Proxy) error {
		p.Toxics.ResetToxics(context.Background())
		return nil
	})
}

// update applies fn to a proxy. Toxiproxy holds its lock while flushing a connection, so it deadlocks if the peer
// has stopped reading. In that case update replaces the proxy with a new one on the same address.
func (n *Network) update(name string, fn func(*toxiproxy.Proxy) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.proxies[name]
	err := withTimeout(func() error { return fn(old) })
	if !errors.Is(err, errDeadlocked) {
		return err
	}

	go old.Stop() // closes the listener, then blocks
	for start := time.Now(); time.Since(start) < proxyTimeout; time.Sleep(10 * time.Millisecond) {
		p := toxiproxy.NewProxy(n.server, name, old.Listen, old.Upstream)
		if err = p.Start(); err == nil {
			n.proxies[name] = p
			return withTimeout(func() error { return fn(p) })
		}
	}
	return fmt.Errorf("replacing the deadlocked %s proxy: %w", name, err)
}

func (n *Network) close() {
	for _, p := range n.proxies {
		_ = withTimeout(func() error { p.Stop(); return nil })
	}
}

// withTimeout runs fn, and abandons its goroutine after proxyTimeout.
func withTimeout(fn func() error) error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	select {
	case err := <-done:
		return err
	case <-time.After(proxyTimeout):
		return errDeadlocked
	}
}
