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

func TestASecretIsOpenedOnlyWhereItBelongs(t *testing.T) {
	t.Parallel()
	secret := []byte("four words do well")
	stored := box(t, 1).Seal(secret, "column/row 1")
	require.NotContains(t, string(stored), "words")
	require.NotEqual(t, stored, box(t, 1).Seal(secret, "column/row 1"), "the same secret never looks the same")
	opened, err := box(t, 1).Open(stored, "column/row 1")
	require.NoError(t, err)
	require.Equal(t, secret, opened)
	_, err = box(t, 1).Open(stored, "column/row 2")
	require.ErrorContains(t, err, "moved from another place")
	for i := len(mark); i < len(stored); i++ {
		changed := bytes.Clone(stored)
		changed[i] ^= 1
		_, err = box(t, 1).Open(changed, "column/row 1")
		require.Error(t, err, i)
	}
}

func TestKeysAreRolled(t *testing.T) {
	t.Parallel()
	secret, none := []byte("s3cret"), (*Box)(nil)
	stored := box(t, 1).Seal(secret, "p")
	_, err := box(t, 2).Open(stored, "p")
	require.ErrorIs(t, err, ErrKey)
	require.ErrorContains(t, err, "SHOP_SECRETS_KEY")
	_, err = none.Open(stored, "p")
	require.ErrorIs(t, err, ErrKey)
	rolled := box(t, 2, 1)
	opened, err := rolled.Open(stored, "p")
	require.NoError(t, err)
	require.Equal(t, secret, opened)
	require.True(t, rolled.Stale(stored))
	require.False(t, rolled.Stale(rolled.Seal(secret, "p")))
	require.True(t, rolled.Stale(secret), "what was never sealed is sealed at the next start")
	opened, err = rolled.Open(secret, "p")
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
