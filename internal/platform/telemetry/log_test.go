package telemetry

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLogger_CorrelatesAndMasks(t *testing.T) {
	var out strings.Builder
	log := NewLogger(&out, "json", slog.LevelWarn).With("role", "web")
	ctx := Resume(t.Context(), "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	ctx = WithLogAttr(WithLogAttr(ctx, "request_id", "req_1"), "op_key", "outer")

	log.InfoContext(ctx, "below the level")
	log.WarnContext(ctx, "failed", "op_key", "inner", "error",
		errors.New("ord_abcdefghijklmnopqrstuvwxyz for ada@example.com: read tcp [::1]:80->203.0.113.9:4711: reset"))

	_, afterTime, _ := strings.Cut(out.String(), ",")
	assert.JSONEq(t, `{
		"level": "WARN", "msg": "failed", "role": "web", "request_id": "req_1", "op_key": "inner",
		"trace_id": "4bf92f3577b34da6a3ce929d0e0e4736", "span_id": "00f067aa0ba902b7",
		"error": "ord_abcdefgh… for …: read tcp [::1]:80->…: reset"
	}`, "{"+afterTime)
}
