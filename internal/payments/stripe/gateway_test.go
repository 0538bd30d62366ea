package stripe

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once/oncestripe"
	"shop/internal/dev/testutil/simtest"
)

func testIntent(order string) oncestripe.Payment {
	return oncestripe.Payment{
		ID: order, Amount: 3600, Currency: "usd", Metadata: map[string]string{MetadataOrder: order},
	}
}

func newTestGateway(baseURL, installation string) *Gateway {
	return NewGateway(Config{SecretKey: "sk_test_gateway", BaseURL: baseURL, Installation: installation, PageSize: 2})
}

func createIntent(t *testing.T, g *Gateway, payment string) string {
	t.Helper()
	pi, _, err := g.requests.CreateIntent(t.Context(), testIntent(payment), 1)
	require.NoError(t, err)
	return pi.ID
}

func listIntents(t *testing.T, g *Gateway) (ids []string) {
	t.Helper()
	require.NoError(t, g.PaymentIntents(t.Context(), Range{}, func(pi *sdk.PaymentIntent) error {
		ids = append(ids, pi.ID)
		return nil
	}))
	return ids
}

// https://github.com/stripe/stripe-mock/issues/25
func TestCreateIntent_ReplaysOnlyIdenticalRequests(t *testing.T) {
	g := newTestGateway(simtest.Stripe(t), "a")
	id := createIntent(t, g, "ord_1")

	pi, call, err := g.requests.CreateIntent(t.Context(), testIntent("ord_1"), 1)
	require.NoError(t, err)
	require.Equal(t, id, pi.ID)
	require.True(t, call.Replayed)
	require.Equal(t, fmt.Sprintf("a.%x:create-1", sha256.Sum256([]byte(`payment:{"paymentId":"ord_1"}`))), call.Key)

	changed := testIntent("ord_1")
	changed.Amount++
	_, _, err = g.requests.CreateIntent(t.Context(), changed, 1)
	require.Equal(t, "idempotency_error", oncestripe.AsError(err).Type)
	require.Equal(t, []string{id}, listIntents(t, g))

	next, _, err := g.requests.CreateIntent(t.Context(), testIntent("ord_1"), 2)
	require.NoError(t, err)
	require.NotEqual(t, id, next.ID)
	require.Equal(t, "ord_1", next.Metadata[MetadataPayment])
	require.Equal(t, 2, Generation(next))
}

func TestGateway_IsolatesInstallations(t *testing.T) {
	simulator := simtest.Stripe(t)
	a, b := newTestGateway(simulator, "a"), newTestGateway(simulator, "b")
	first := createIntent(t, a, "ord_1")
	createIntent(t, newTestGateway(simulator, ""), "ord_1") // another application's

	require.Empty(t, listIntents(t, b))

	second := createIntent(t, b, "ord_1")
	require.NotEqual(t, first, second)
	require.Equal(t, []string{first}, listIntents(t, a))
	require.Equal(t, []string{second}, listIntents(t, b))
}
