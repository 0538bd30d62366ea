package testenv

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNetwork_ReplacesDeadlockedProxy(t *testing.T) {
	t.Parallel()
	upstream := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(upstream.Close)
	n, err := openNetwork(map[string]string{ToStripe: upstream.Listener.Addr().String()})
	require.NoError(t, err)
	t.Cleanup(n.close)
	addr := n.Addr(ToStripe)

	n.proxies[ToStripe].Toxics.Lock()
	require.NoError(t, n.Reset(ToStripe))

	resp, err := upstream.Client().Get("http://" + addr)
	require.NoError(t, err, "the replacement listens on the same address")
	defer resp.Body.Close()
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}
