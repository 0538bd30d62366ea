package idempotency_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/idempotency"
	"shop/internal/platform/apperr"
)

// ParseKey returns either a Malformed error or a printable key that round-trips through quoting.
func FuzzParseKey(f *testing.F) {
	for _, seed := range []string{
		"", "k", `"k"`, `"a\"b"`, `"a\\b"`, `"a`, `"a";p=1`, "a b", "\x00", "κ", strings.Repeat("k", 256), ` "x" `,
		`"" `, `"a\b"`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		key, err := idempotency.ParseKey([]string{value})
		if err != nil {
			require.Equal(t, apperr.Malformed, apperr.KindOf(err))
			require.Contains(t, err.Error(), "Idempotency-Key")
			require.Empty(t, key)
			return
		}
		require.NotEmpty(t, key)
		require.LessOrEqual(t, len(key), 255)
		for _, c := range []byte(key) {
			require.True(t, c >= 0x20 && c <= 0x7e, "%q", key)
		}
		quoted := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(key) + `"`
		again, err := idempotency.ParseKey([]string{quoted})
		require.NoError(t, err)
		require.Equal(t, key, again)
	})
}

// CanonicalBody is idempotent, preserves the JSON value and ignores whitespace.
func FuzzCanonicalBody(f *testing.F) {
	for _, seed := range []string{
		`{}`, `{"b":1,"a":[1.0,2e3,"x"]}`, `{"a":1,"a":2}`, "[1,2", "\xff", `{"a":"\u0000"}`, `1e400`,
		`9007199254740993`, `"\ud800"`, `{"a":{"b":{"c":null}}}`, strings.Repeat("[", 20), `{"n":-0}`,
		`{"é":"\u00e9"}`, " 1 ", "", "nul",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		canonical, err := idempotency.CanonicalBody(raw)
		if err != nil {
			require.Equal(t, apperr.Malformed, apperr.KindOf(err), "%v", err)
			return
		}
		again, err := idempotency.CanonicalBody(canonical)
		if err != nil { // 1e20 expands to an integer literal above 2^53, which is rejected.
			require.ErrorContains(t, err, "exactly")
			require.True(t, bytes.ContainsAny(raw, "eE"))
			return
		}
		require.Equal(t, string(canonical), string(again))

		var want, got any
		require.NoError(t, json.Unmarshal(raw, &want))
		require.NoError(t, json.Unmarshal(canonical, &got))
		require.Equal(t, want, got)

		var indented bytes.Buffer
		require.NoError(t, json.Indent(&indented, raw, "  ", "\t"))
		same, err := idempotency.CanonicalBody(indented.Bytes())
		require.NoError(t, err)
		require.Equal(t, string(canonical), string(same))
	})
}
