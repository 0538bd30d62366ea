package opstore_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/opstore"
)

func TestDeriveKey_MatchesTheLibrarysVectors(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile("../../../once/testdata/opkey.json")
	require.NoError(t, err)
	var file struct {
		Vectors []struct {
			Kind         string `json:"kind"`
			IdentityJSON string `json:"identity_json"`
			Canonical    string `json:"canonical"`
			OpKey        string `json:"op_key"`
		} `json:"vectors"`
	}
	require.NoError(t, json.Unmarshal(raw, &file))
	require.Greater(t, len(file.Vectors), 30)
	for _, v := range file.Vectors {
		key, canonical, err := opstore.DeriveKey(v.Kind, []byte(v.IdentityJSON))
		require.NoError(t, err, v.IdentityJSON)
		require.Equal(t, v.Canonical, string(canonical))
		require.Equal(t, v.OpKey, string(key), v.IdentityJSON)
	}
}
