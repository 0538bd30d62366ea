//go:build slow

package telemetry

import (
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"shop/internal/dev/fault"
	"shop/internal/dev/supervisor"
)

// collector receives OTLP over HTTP.
type collector struct {
	mu       sync.Mutex
	received []byte // concatenated protobuf messages decode as their union
}

func (c *collector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if body, err := io.ReadAll(r.Body); err == nil {
		c.received = append(c.received, body...)
	}
}

// paths returns each trace's spans as "root > … > span", and the raw data. It omits a span until all its ancestors
// have arrived.
func (c *collector) paths(t require.TestingT) (byTraceID map[string][]string, raw string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var data otlp.TracesData
	require.NoError(t, proto.Unmarshal(c.received, &data))

	children := map[string][]*otlp.Span{}
	for _, resource := range data.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				children[string(span.ParentSpanId)] = append(children[string(span.ParentSpanId)], span)
			}
		}
	}

	byTraceID = map[string][]string{}
	var walk func(parent, prefix string)
	walk = func(parent, prefix string) {
		for _, span := range children[parent] {
			id := hex.EncodeToString(span.TraceId)
			byTraceID[id] = append(byTraceID[id], prefix+span.Name)
			walk(string(span.SpanId), prefix+span.Name+" > ")
		}
	}
	walk("", "")
	return byTraceID, string(c.received)
}

func TestTrace_FollowsOrderAcrossTakeover(t *testing.T) {
	t.Parallel()
	var spans collector
	receiver := httptest.NewServer(&spans)
	t.Cleanup(receiver.Close)

	faultsDir := t.TempDir()
	faults, err := fault.OpenDir(faultsDir, "test")
	require.NoError(t, err)
	require.NoError(t, faults.Arm(fault.Fault{Point: "charge.claim.after", Mode: fault.Error}))
	s := startShop(t, "OTEL_EXPORTER_OTLP_ENDPOINT="+receiver.URL, "OTEL_BSP_SCHEDULE_DELAY=100",
		"SHOP_TRACE_URL=https://traces.example/{trace_id}", "SHOP_FAULTS_DIR="+faultsDir, "SHOP_LEASE=4s")

	orderID := s.order(t)
	s.get(t, s.web.URL()+"/orders/"+orderID)
	s.get(t, s.web.URL()+"/admin/sign-in?token="+signInToken)
	s.request(t, "INVENTED", s.web.URL()+"/unknown/"+orderID, "")

	const (
		request = "POST /api/v1/orders"
		charge  = request + " > outbox order.placed > operation charge"
		receipt = charge + " > outbox order.paid > river.work > operation receipt-email"
	)
	var key, traceID string
	eventually(t, func(c *assert.CollectT) {
		require.NoError(c, s.pool.QueryRow(t.Context(),
			`SELECT op_key, split_part(traceparent, '-', 2) FROM operations WHERE kind = 'charge'`).
			Scan(&key, &traceID))
		paths, _ := spans.paths(c)
		for i, path := range paths[traceID] { // a status check can also claim the charge, from a job in another trace
			paths[traceID][i] = strings.Replace(path, "river.work > operation charge", "operation charge", 1)
		}
		require.Subset(c, paths[traceID], []string{
			request + " > INSERT", charge + " > charge create", charge + " > charge confirm",
			receipt + " > receipt-email smtp",
		})
	})
	assert.Contains(t, s.get(t, s.web.URL()+"/admin/operations/"+key), `href="https://traces.example/`+traceID+`"`)

	metrics := s.get(t, s.worker.URL()+"/metrics") + s.get(t, "http://"+s.web.Addr(1)+"/metrics")
	assert.Regexp(t, `(?m)^shop_takeovers_total [1-9]`, metrics)

	supervisor.Stop(s.web, s.worker)
	logs := logOf(t, s.web) + logOf(t, s.worker)
	for line := range strings.Lines(logs) {
		assert.True(t, json.Valid([]byte(line)), line)
	}
	assert.Regexp(t, `"route":"/api/v1/orders".*"request_id":"req_.*"trace_id":"`+traceID, logs)
	assert.Regexp(t, `"level":"WARN","msg":"job failed".*"op_key":"`+key+`.*"trace_id":"`+traceID, logs)

	paths, raw := spans.paths(t)
	for _, trace := range paths {
		// Jobs for fetched Stripe events have traces of their own.
		assert.Regexp(t, `^(GET|POST|_OTHER|river\.work)\b`, trace[0], "polling must not start a trace")
	}
	assert.False(t, strings.Contains(raw, "127.0.0.1"), "spans contain a client address")
	for name, output := range map[string]string{"spans": raw, "logs": logs, "metrics": metrics} {
		for _, private := range []string{orderID, signInToken, apiKey, "ada@ex", "Lovelace", "sk_test_", "INVENTED"} {
			assert.False(t, strings.Contains(output, private), "%s contain %s", name, private)
		}
	}
}
