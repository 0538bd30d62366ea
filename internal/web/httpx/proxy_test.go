package httpx

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// https://github.com/goauthentik/authentik/issues/25679
func TestProxies_FindTheClient(t *testing.T) {
	t.Parallel()
	proxies, err := ParseProxies([]string{"10.0.0.0/8", "::ffff:192.0.2.1"})
	require.NoError(t, err)
	for _, tc := range []struct {
		peer, header, want string
		readable           bool
	}{
		{"10.0.0.1", "203.0.113.7:50000", "203.0.113.7", true},
		{"10.0.0.1", "[2001:db8::7]:50000", "2001:db8::7", true},
		{"10.0.0.1", "2001:db8::7:50000", "2001:db8::7", true},
		{"10.0.0.1", "[2001:db8::7]", "2001:db8::7", true},
		{"10.0.0.1", "2001:db8::7", "2001:db8::7", true},
		{"10.0.0.1", "[fe80::7%eth0]:50000", "fe80::7", true},
		{"192.0.2.1", "[::ffff:203.0.113.7]:50000", "203.0.113.7", true},
		{"10.0.0.1", "198.51.100.1\n203.0.113.7:1, ::ffff:10.0.0.3\n10.0.0.2:2", "203.0.113.7", true},
		{"10.0.0.1", "forged, 203.0.113.7:1", "203.0.113.7", true},
		{"10.0.0.1", "10.0.0.2:1", "10.0.0.2", true},
		{"203.0.113.7", "198.51.100.1", "203.0.113.7", true},
		{"203.0.113.7", "forged", "203.0.113.7", true},
		{"10.0.0.1", "198.51.100.1, unknown, 10.0.0.2", "10.0.0.2", false},
		{"10.0.0.1", "198.51.100.1,", "10.0.0.1", false},
		{"10.0.0.1", "203.0.113.7:http", "10.0.0.1", false},
	} {
		client, readable := proxies.client(netip.MustParseAddr(tc.peer), strings.Split(tc.header, "\n"))
		require.Equal(t, tc.want, client.String(), tc.header)
		require.Equal(t, tc.readable, readable, tc.header)
	}
}
