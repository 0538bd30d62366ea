package secrets

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func box(t *testing.T, keys ...byte) *Box {
	t.Helper()
	var all [][]byte
	for _, k := range keys {
		all = append(all, bytes.Repeat([]byte{k}, KeySize))
	}
	b, err := NewBox(all...)
	require.NoError(t, err)
	return b
}

func TestBox_DetectsTampering(t *testing.T) {
	t.Parallel()
	secret := []byte("four words do well")
	stored := box(t, 1).Seal(secret, "column/row 1")
	require.NotContains(t, string(stored), "words")
	require.NotEqual(t, stored, box(t, 1).Seal(secret, "column/row 1"), "nonces must be random")
	opened, err := box(t, 1).Open(stored, "column/row 1")
	require.NoError(t, err)
	require.Equal(t, secret, opened)
	_, err = box(t, 1).Open(stored, "column/row 2")
	require.ErrorContains(t, err, "modified or moved")

	for i := len(sealedPrefix); i < len(stored); i++ {
		changed := bytes.Clone(stored)
		changed[i] ^= 1
		_, err = box(t, 1).Open(changed, "column/row 1")
		require.Error(t, err, i)
	}
}

func TestBox_RotatesKeys(t *testing.T) {
	t.Parallel()
	secret, none := []byte("s3cret"), (*Box)(nil)
	stored := box(t, 1).Seal(secret, "p")
	_, err := box(t, 2).Open(stored, "p")
	require.ErrorIs(t, err, ErrUnknownKey)
	require.ErrorContains(t, err, "SHOP_SECRETS_KEY")
	_, err = none.Open(stored, "p")
	require.ErrorIs(t, err, ErrUnknownKey)

	rotated := box(t, 2, 1)
	opened, err := rotated.Open(stored, "p")
	require.NoError(t, err)
	require.Equal(t, secret, opened)
	require.True(t, rotated.Stale(stored))
	require.False(t, rotated.Stale(rotated.Seal(secret, "p")))

	require.True(t, rotated.Stale(secret), "plaintext needs encryption")
	opened, err = rotated.Open(secret, "p")
	require.NoError(t, err)
	require.Equal(t, secret, opened)
	require.Equal(t, secret, none.Seal(secret, "p"))
	require.False(t, none.Stale(secret))
	require.True(t, none.Stale(stored))

	_, err = NewBox([]byte("short"))
	require.ErrorContains(t, err, "5 bytes")
	nothing, err := NewBox()
	require.NoError(t, err)
	require.Nil(t, nothing)
}
