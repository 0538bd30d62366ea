package once_test

import (
	"encoding/json"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"once"
	"once/internal/store"
)

// The vectors were computed independently with Node.js.
func TestDeriveKey_MatchesVectors(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile("testdata/opkey.json")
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
		key, canonical, err := deriveKey(v.Kind, []byte(v.IdentityJSON))
		require.NoError(t, err, v.IdentityJSON)
		require.Equal(t, v.Canonical, string(canonical))
		require.Equal(t, v.OpKey, string(key), v.IdentityJSON)
	}
}

// Stripe rejects a key reused across endpoints: https://github.com/activemerchant/active_merchant/pull/3554
func TestKey_DiffersPerCall(t *testing.T) {
	t.Parallel()
	key, err := once.ID{"orderId": 1, "attempt": 1}.Key("charge")
	require.NoError(t, err)
	seen := map[string]bool{}
	for _, call := range []string{"create", "confirm", "capture", "cancel", "refund"} {
		sent := key.Call(call)
		require.False(t, seen[sent])
		require.LessOrEqual(t, len(sent), 255)
		require.True(t, strings.HasPrefix(sent, string(key)))
		seen[sent] = true
	}
}

func TestDeriveKey_IgnoresFormatting(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := rapid.MapOfN(rapid.StringMatching(`[a-zA-Z0-9é€😀<]{0,8}`), rapid.Int64(), 1, -1).Draw(t, "identity")
		compact, err := json.Marshal(m)
		require.NoError(t, err)
		indented, err := json.MarshalIndent(m, " ", "\t")
		require.NoError(t, err)
		a, _, err := deriveKey("k", compact)
		require.NoError(t, err)
		b, _, err := deriveKey("k", indented)
		require.NoError(t, err)
		require.Equal(t, a, b)

		id := once.ID{}
		for name, value := range m {
			id[name] = value
		}
		same, err := id.Key("k")
		require.NoError(t, err)
		require.Equal(t, a, same)
		id["one more"] = 1
		c, err := id.Key("k")
		require.NoError(t, err)
		require.NotEqual(t, a, c)
	})
}

func FuzzDeriveKey(f *testing.F) {
	f.Add("charge", []byte(`{"orderId":1042}`))
	f.Add("", []byte(`[1e21,-0,"\u20ac"]`))
	f.Fuzz(func(t *testing.T, kind string, identity []byte) {
		key, canonical, err := deriveKey(kind, identity)
		if err != nil {
			return
		}
		again, canonicalAgain, err := deriveKey(kind, canonical)
		require.NoError(t, err)
		require.Equal(t, key, again)
		require.Equal(t, canonical, canonicalAgain)
	})
}

func TestID_KeyDependsOnlyOnTheValues(t *testing.T) {
	t.Parallel()
	for _, orderID := range []any{1042, uint16(1042), time.Duration(1042)} {
		key, err := once.ID{"refundId": once.Key("re-1"), "orderId": orderID}.Key("refund")
		require.NoError(t, err)
		require.EqualValues(t, "96ee9d6a38b9c2e7220dab74ebf182f25bffb2b1c44e1748cdec993d3e15b4e7", key)
	}

	seen := map[once.Key]bool{}
	for _, value := range []any{int64(1 << 53), int64(1<<53 + 1), uint64(math.MaxUint64), 1, "1"} {
		key, err := once.ID{"id": value}.Key("refund")
		require.NoError(t, err)
		require.False(t, seen[key], value)
		seen[key] = true
	}
}

func TestID_RejectsAmbiguousValues(t *testing.T) {
	t.Parallel()
	for name, id := range map[string]once.ID{
		"empty":                           {},
		"a time, which has a zone":        {"at": time.Now()},
		"a struct, which can hide fields": {"id": struct{ Sub, month string }{"sub_1", "2026-05"}},
		"a float":                         {"id": 0.1},
		"nil":                             {"id": nil},
		"invalid UTF-8":                   {"name": "caf\xe9"},
		"NUL":                             {"name": "a\x00"},
	} {
		key, err := id.Key("charge")
		require.Error(t, err, name)
		require.Empty(t, key, name)
	}
}

func TestDeriveKey_RejectsAmbiguousJSON(t *testing.T) {
	t.Parallel()
	for _, identity := range []string{"\"caf\xe9\"", `"\ud800"`, `{"a":1,"a":2}`, `{orderId:1}`, `1 2`, ``} {
		_, _, err := deriveKey("charge", []byte(identity))
		require.Error(t, err, identity)
	}
}

// deriveKey returns the key and the canonical form of any identity in JSON, including one that a once.ID cannot hold.
func deriveKey(kind string, identity []byte) (once.Key, []byte, error) {
	canonical, _ := store.Canonical(identity) // Key returns the same error
	key, err := store.Key(kind, identity)
	return once.Key(key), canonical, err
}
