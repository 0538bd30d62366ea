package installation

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeriveID_DependsOnlyOnSecretPrefixAndSeed(t *testing.T) {
	t.Parallel()
	ours, theirs := Installation{secret: []byte("a")}, Installation{secret: []byte("b")}
	id := ours.DeriveID("ord", "k1")
	require.Regexp(t, `^ord_[a-z2-7]{26}$`, id)
	require.Equal(t, id, ours.DeriveID("ord", "k1"))
	require.NotEqual(t, id, ours.DeriveID("ord", "k2"))
	require.NotEqual(t, id, theirs.DeriveID("ord", "k1"))
	require.NotEqual(t, id[4:], ours.DeriveID("rfd", "k1")[4:], "a refund ID must not reveal an order ID")
}
