package testenv

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// A proxy that waits for a link which nobody reads keeps its lock and takes no more
// connections. Whoever changes it next puts another in its place.
func TestAProxyThatHangsIsReplaced(t *testing.T) {
	t.Parallel()
	behind := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "here") }))
	t.Cleanup(behind.Close)
	n, err := openNetwork(map[string]string{ToStripe: behind.Listener.Addr().String()})
	require.NoError(t, err)
	t.Cleanup(n.close)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	addr := n.Addr(ToStripe)
	n.proxies[ToStripe].Toxics.Lock()
	require.NoError(t, n.Heal(ToStripe))
	require.Equal(t, addr, n.Addr(ToStripe), "the shop finds it where it was")
	resp, err := client.Get("http://" + addr)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, "here", string(body))
}
