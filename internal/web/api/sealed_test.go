package api_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/secrets"
	"shop/internal/webhooks"
)

// A copy of the database signs nothing in the shop's name.
func TestASigningSecretIsNotReadableInTheDatabase(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	endpoint := w.post("/webhook_endpoints", "e", `{"url":"http://127.0.0.1:9/hooks"}`)
	require.Equal(t, http.StatusCreated, endpoint.status, endpoint.raw)
	id := endpoint.text(t, "id")
	tell := func() string { return w.get("/webhook_endpoints/"+id+"/secret").text(t, "secret") }
	secret := tell()
	raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	require.NoError(t, err)
	require.Len(t, raw, 32)
	readable := func() bool {
		dump := dbtest.Dump(t, w.pool)
		require.Contains(t, dump, id)
		return strings.Contains(dump, hex.EncodeToString(raw)) || strings.Contains(dump, strings.TrimPrefix(secret, "whsec_"))
	}
	require.False(t, readable())

	// One from before the key was set goes on working, and is sealed at the next start.
	_, err = w.pool.Exec(ctx, `UPDATE webhook_endpoints SET secret = $2 WHERE id = $1`, id, raw)
	require.NoError(t, err)
	require.True(t, readable())
	require.Equal(t, secret, tell())
	n, err := webhooks.ReencryptSecrets(ctx, w.pool, nil)
	require.NoError(t, err)
	require.Zero(t, n)
	for want := range 2 {
		n, err = webhooks.ReencryptSecrets(ctx, w.pool, w.box)
		require.NoError(t, err)
		require.Equal(t, 1-want, n, "what is sealed stays as it is")
	}
	require.False(t, readable())
	require.Equal(t, secret, tell())

	// Without its key, or with another, a start says so instead of signing wrongly.
	next := bytes.Repeat([]byte("n"), secrets.KeySize)
	other, err := secrets.NewBox(next)
	require.NoError(t, err)
	for _, box := range []*secrets.Box{nil, other} {
		_, err = webhooks.ReencryptSecrets(ctx, w.pool, box)
		require.ErrorIs(t, err, secrets.ErrKey)
		require.ErrorContains(t, err, id)
		_, err = webhooks.Secret(ctx, w.pool, box, id)
		require.ErrorIs(t, err, secrets.ErrKey)
	}
	rolled, err := secrets.NewBox(next, bytes.Repeat([]byte("k"), secrets.KeySize))
	require.NoError(t, err)
	n, err = webhooks.ReencryptSecrets(ctx, w.pool, rolled)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	again, err := webhooks.Secret(ctx, w.pool, other, id)
	require.NoError(t, err, "the old key is not needed any more")
	require.Equal(t, secret, again)
}
