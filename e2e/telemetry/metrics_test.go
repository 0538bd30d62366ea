//go:build slow

package telemetry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/platform/alerts"
)

const configDir = "../../deploy/observability/"

func TestAlertRules_FireAndLinkToRunbook(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("promtool", "test", "rules", configDir+"alerts_test.yml").CombinedOutput()
	require.NoError(t, err, "%s", out)

	for _, rule := range strings.Split(readFile(t, configDir+"alerts.yml"), "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		assert.Contains(t, readFile(t, configDir+"alerts_test.yml"), "alertname: "+name)
		link := regexp.MustCompile(`runbook_url: \S*(docs/\S+)#(\S+)`).FindStringSubmatch(rule)
		require.NotNil(t, link, "%s has no runbook", name)
		assert.Regexp(t, `(?im)^#+ `+strings.ReplaceAll(link[2], "-", ".")+`$`, readFile(t, "../../"+link[1]))
	}
}

func TestMetrics_AnswerDashboardQueries(t *testing.T) {
	t.Parallel()
	s := startShop(t, "SHOP_VERIFY_INTERVAL=3s")
	prometheus := startPrometheus(t, s.web.Addr(1), s.worker.Addr(0))

	for _, path := range []string{"/metrics", "/debug/pprof/heap"} {
		s.get(t, "http://"+s.web.Addr(1)+path)
		s.get(t, s.worker.URL()+path)
		status, _ := s.request(t, http.MethodGet, s.web.URL()+path, "")
		assert.Equal(t, http.StatusNotFound, status, "%s must not be public", path)
	}

	// Give every metric a value: an order, a replay, an alert, and a stuck operation.
	s.order(t)
	s.order(t)
	require.NoError(t, alerts.Raise(t.Context(), s.pool, alerts.Alert{Code: "example", Message: "Example."}))
	ops := once.NewClient(s.pool, nil)
	example := once.NewKind[int, any]("example", func(n int) once.ID { return once.ID{"n": n} })
	key, err := example.Enqueue(t.Context(), ops, 1, nil)
	require.NoError(t, err)
	op, err := ops.Claim(t.Context(), key, nil)
	require.NoError(t, err)
	require.NoError(t, op.Finish(t.Context(), nil, once.MarkStuck(nil)))

	rules, dashboardJSON := readFile(t, configDir+"alerts.yml"), readFile(t, configDir+"dashboard.json")
	queries := append(regexp.MustCompile(`shop_\w+`).FindAllString(rules+dashboardJSON, -1),
		`shop_operations{kind="example",state="stuck"} == 1`,
		`shop_attention_operations == 1 and shop_attention_oldest_age_seconds > 0`,
		`shop_operation_runs_total{kind="charge",result="succeeded"} == 1`,
		`shop_replays_total{source="http"} == 1`,
		`shop_invariant_violations{invariant="No duplicate charges"} == 0`)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	require.NoError(t, json.Unmarshal([]byte(dashboardJSON), &dashboard))
	require.NotEmpty(t, dashboard.Panels)
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
		}
	}

	for _, query := range queries {
		eventually(t, func(c *assert.CollectT) {
			require.Contains(c, s.get(c, prometheus+"/api/v1/query?query="+url.QueryEscape(query)), `"value":`, query)
		})
	}

	var traced int
	require.NoError(t, s.pool.QueryRow(t.Context(), `SELECT count(traceparent) FROM operations`).Scan(&traced))
	assert.Zero(t, traced, "tracing is off without an endpoint")
}

// startPrometheus starts a server that scrapes both addresses, and returns its URL.
func startPrometheus(t *testing.T, web, worker string) (baseURL string) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), fmt.Appendf(nil,
		"scrape_configs: [{job_name: shop, scrape_interval: 2s, static_configs: [{targets: [%q, %q]}]}]",
		web, worker), 0o600))
	log, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	defer log.Close()

	cmd := exec.CommandContext(t.Context(), "prometheus",
		"--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:0")
	cmd.Dir, cmd.Stderr = dir, log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })

	eventually(t, func(c *assert.CollectT) {
		output := readFile(c, log.Name())
		match := regexp.MustCompile(`"Listening on".* address=(\S+)\s`).FindStringSubmatch(output)
		require.NotNil(c, match, output)
		baseURL = "http://" + match[1]
	})
	return baseURL
}
