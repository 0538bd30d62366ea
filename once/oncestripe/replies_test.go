package oncestripe

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
)

// subtest runs test with a new PaymentIntent and operation, which share the database, simulator and action of s.
func (s *scenario) subtest(name string, intent *stripe.PaymentIntentParams, test func(*testing.T, *scenario)) {
	s.t.Run(name, func(t *testing.T) {
		client := s.sim.HTTPClient()
		defer func(original http.RoundTripper) { client.Transport = original }(client.Transport)

		id := createIntent(t, s.sim, intent).ID
		kind := once.NewKind[string, any]("test", func(intent string) once.ID { return once.ID{"intent": intent} })
		key, err := kind.Enqueue(t.Context(), s.Client, id, nil)
		require.NoError(t, err)
		test(t, &scenario{Env: s.Env, t: t, sim: s.sim, intent: id, key: key})
	})
}

// cannedReply is a response that the simulator cannot be made to give.
type cannedReply struct {
	status int
	header http.Header
	body   string
}

var (
	executedHeader = http.Header{"Stripe-Should-Retry": {"false"}}
	replayedHeader = http.Header{"Idempotent-Replayed": {"true"}}

	emptyListReply = okReply(`{"object":"list","data":[]}`)
	keyInUseReply  = errorReply(409, nil, `"type":"idempotency_error","code":"idempotency_key_in_use"`)
)

func okReply(body string) cannedReply { return cannedReply{status: http.StatusOK, body: body} }

func errorReply(status int, header http.Header, fields string) cannedReply {
	return cannedReply{status, header, fmt.Sprintf(`{"error":{%s}}`, fields)}
}

func (c cannedReply) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: c.status, Header: c.header, Body: io.NopCloser(strings.NewReader(c.body))}, nil
}

// replyNext answers the next request that has a prefix, such as "GET /v1/refunds", in place of the simulator.
func (s *scenario) replyNext(prefix string, reply cannedReply) {
	used := false
	s.t.Cleanup(func() { require.True(s.t, used, "no request matched %q", prefix) })
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if !used && strings.HasPrefix(r.Method+" "+r.URL.Path, prefix) {
			used, next = true, reply
		}
		return next.RoundTrip(r)
	})
}

// listOneByOne limits each page of a list to one object.
func (s *scenario) listOneByOne() {
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=100", "limit=1", 1)
		return next.RoundTrip(r)
	})
}
