//go:build slow

package outbox

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

func TestListsReadNoTableWhole(t *testing.T) {
	t.Parallel()
	pool := dbtest.Untended(t)
	require.NoError(t, seed.Run(context.Background(), pool, seed.Size{Operations: 30_000, Events: 1}, func(int) {}))
	for name, f := range map[string]Filter{"everything": {}, "pending": {Status: "pending"}, "parked": {Status: "parked"}, "published": {Status: "published"},
		"an order": {SubjectType: "order", SubjectID: "1042"}} {
		for _, after := range []int64{0, 5000} {
			f.After, f.Limit = after, 51
			sql, args := f.listSQL()
			t.Run(name, func(t *testing.T) { dbtest.ReadsNoTableWhole(t, pool, sql, args, "outbox_messages") })
		}
	}
	dbtest.ReadsNoTableWhole(t, pool, strings.Replace(ofRequestSQL, "$1", "@request", 1), pgx.NamedArgs{"request": "req_nothing"}, "outbox_messages")
}
