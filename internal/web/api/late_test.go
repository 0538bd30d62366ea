package api_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/orders"
)

// eventually is a body that begins with something else.
type eventually func()

func (first eventually) Read([]byte) (int, error) {
	first()
	return 0, io.EOF
}

// ada makes and ends keys.
var ada = auth.Actor{ID: auth.CommandLine, Name: "ada", Role: auth.Admin}

// A key that was revoked opens nothing, also to a request that had begun before.
func TestAKeyIsCheckedWhenTheBodyHasCome(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	secret, key, err := w.access.CreateKey(t.Context(), ada, "x", auth.KeyParams{Merchant: orders.DefaultMerchant})
	require.NoError(t, err)
	req, err := http.NewRequest(http.MethodPost, w.url+"/api/v1/orders", io.MultiReader(eventually(func() {
		if _, err := w.access.RevokeKey(t.Context(), ada, "it leaked", key.ID); err != nil {
			t.Error(err)
		}
	}), strings.NewReader(good)))
	require.NoError(t, err)
	req.Header.Set("Authorization", "Bearer "+secret)
	req.Header.Set("Idempotency-Key", "k")
	req.Header.Set("Expect", "100-continue") // the body is sent when the server begins to read it
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	require.Zero(t, w.count(`SELECT count(*) FROM orders`))
}
