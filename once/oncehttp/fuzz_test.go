package oncehttp_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once/oncehttp"
)

// ParseKey returns either an error or a printable key that round-trips through quoting.
func FuzzParseKey(f *testing.F) {
	for _, seed := range []string{
		"", "k", `"k"`, `"a\"b"`, `"a\\b"`, `"a`, `"a";p=1`, "a b", "\x00", "κ", strings.Repeat("k", 256), ` "x" `,
		`"" `, `"a\b"`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		key, err := oncehttp.ParseKey([]string{value})
		if err != nil {
			require.Equal(t, oncehttp.CodeKeyMalformed, codeOf(err))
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
		again, err := oncehttp.ParseKey([]string{quoted})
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
		canonical, err := oncehttp.CanonicalBody(raw)
		if err != nil {
			require.Equal(t, oncehttp.CodeBodyMalformed, codeOf(err), "%v", err)
			return
		}
		again, err := oncehttp.CanonicalBody(canonical)
		require.NoError(t, err)
		require.Equal(t, string(canonical), string(again))

		var want, got any
		require.NoError(t, json.Unmarshal(raw, &want))
		require.NoError(t, json.Unmarshal(canonical, &got))
		require.Equal(t, want, got)

		var indented bytes.Buffer
		require.NoError(t, json.Indent(&indented, raw, "  ", "\t"))
		same, err := oncehttp.CanonicalBody(indented.Bytes())
		require.NoError(t, err)
		require.Equal(t, string(canonical), string(same))
	})
}

func TestCanonicalBody_KeepsIntegersExact(t *testing.T) {
	t.Parallel()
	canonical, err := oncehttp.CanonicalBody([]byte(`[9007199254740993, 2.0, 1e3]`))
	require.NoError(t, err)
	require.Equal(t, `[9007199254740993,2,1000]`, string(canonical))

	for _, tooLarge := range []string{`1e400`, `-1e400`, strings.Repeat("9", 400)} {
		_, err := oncehttp.CanonicalBody([]byte(tooLarge))
		require.ErrorContains(t, err, "too large")
	}
}

func codeOf(err error) string {
	if e, ok := errors.AsType[*oncehttp.Error](err); ok {
		return e.Code
	}
	return ""
}
