package demo

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

// Whoever looks at the terminal sees that nothing hangs: the shopper is asked.
func TestAnOrderThatWaitsForTheBankSaysSo(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	pool, url := dbtest.Open(t)
	var out strings.Builder
	a, err := newAnnouncer(ctx, url, &out, slog.New(slog.NewTextHandler(io.Discard, nil)))
	require.NoError(t, err)
	defer a.pool.Close()
	store := orders.NewStore(pool)
	require.NoError(t, store.Seed(ctx, "usd"))
	var order orders.Order
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
		order, err = store.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"}, Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 1}}})
		return err
	}))
	require.NoError(t, a.runOnce(ctx))
	require.Contains(t, out.String(), "  placed\n")

	charge, err := operations.NewIntent(operations.Spec{Kind: payments.ChargeKind, Identity: map[string]int64{"orderId": order.ID, "attempt": 1},
		SubjectType: orders.SubjectType, SubjectID: fmt.Sprint(order.ID), Params: map[string]int64{"amount": order.Total.Amount}})
	require.NoError(t, err)
	ops := operations.NewStore(pool, operations.Options{Owner: "test"})
	lease, _, err := ops.Claim(ctx, charge, operations.ClaimOptions{})
	require.NoError(t, err)
	require.NoError(t, ops.Wait(ctx, lease, operations.Wait{After: time.Hour, Reason: payments.WaitForShopper}))
	require.NoError(t, a.runOnce(ctx))
	require.Contains(t, out.String(), "  placed, waits until the shopper has confirmed it with the bank\n")
}

// A shell beside the demo can use its API.
func TestTheSettingsHoldTheAPIKey(t *testing.T) {
	t.Parallel()
	d := &demo{Config: Config{DataDir: t.TempDir()}, keys: keys{API: "shop_abc"}}
	_, err := d.writeSettings()
	require.NoError(t, err)
	written, err := os.ReadFile(filepath.Join(d.DataDir, "env"))
	require.NoError(t, err)
	require.Contains(t, string(written), "export SHOP_API_KEY=shop_abc\n")
}
