package once_test

import (
	"encoding/json"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// Keys and fingerprints are stored, and they depend on encoding/json and on go-json-experiment/json. The literals in
// this file were computed with Go 1.26 and that module's version of 2026-02-13. Never update them: a build that
// computes another key repeats an effect, and one that computes another fingerprint refuses a duplicate.

const escapes = "\"\\/\b\f\n\r\t\x01\x1f\x7f<>&\u0080\u2028\u2029\ufeff"

func TestKey_IsTheSameInEveryBuild(t *testing.T) {
	t.Parallel()
	for want, id := range map[once.Key]once.ID{
		"b948c5a257233a6ce798f5f3a85d28a07ed1d795b70b89090801b9c3135564c8": {"text": escapes, escapes: 1},
		// Names sort by UTF-16 code unit, which puts U+1F600 before U+FB33. UTF-8 has them the other way around.
		"d046345b9223d86c84fd62cbbad1ae8e99de41b81786b4bf86a8ab199073bbe0": {"\ufb33": "é", "😀": "𝄞\U0010ffff"},
		"f80a493431574b053d2be373a101947f766d0cde6d9a9cac1462f99294917686": {
			"min": int64(math.MinInt64), "max": uint64(math.MaxUint64), "inexact": int64(1<<53 + 1),
		},
	} {
		key, err := id.Key("charge")
		require.NoError(t, err)
		assert.Equal(t, want, key, "%q", id)
	}
}

func TestFingerprint_IsTheSameInEveryBuild(t *testing.T) {
	f := optest.New(t)
	instant := time.Date(2026, 3, 29, 1, 59, 59, 120_000_000, time.UTC)
	for want, got := range map[string]string{
		"af29fbe82ae2e0b16fbac0601e825da360324c67efc502e59d7036e030319588": fingerprint(f, "escapes", escapes),
		"81ec5c04ded9392bfa6688cc361578ec8e7c8b9f153d6f632552c43766d77fc6": fingerprint(f, "beyond the BMP",
			map[string]string{"\ufb33": "é", "😀": "𝄞\U0010ffff"}),
		"727719a3daa808ca6dfb2d182ba992eb0deda825233a57eb721e2f6ecf25c270": fingerprint(f, "integers",
			map[int64]uint64{math.MinInt64: math.MaxUint64, 10: 1<<53 + 1, 9: 0}),
		"587a38740a0e856ca9f2dc5d09939a09d09de8ce73374d3742fb81c3e067b4b2": fingerprint(f, "floats",
			[]float64{0.1, 1.0 / 3, 100, 1e-6, 1e-7, 1e20, 1e21, math.MaxFloat64, math.SmallestNonzeroFloat64}),
		"e463b94accafc7e97015c6aab5065b85a3c0b64e7c4df08dd42e3659956e389a": fingerprint(f, "short floats",
			[]float32{0.1, 1e-7, math.MaxFloat32}),
		"024ef612e22ea30cf451b708d9fdeaa2eb64e35f1ab9d4dcc1f8cf7d534fd626": fingerprint(f, "times",
			[]time.Time{{}, instant, instant.Add(1).In(time.FixedZone("", 5*3600+1800))}),
		"3c54c1ed2d26496c3d62a1796e54da500c9f41bf7fa34a5a90d7fcecddf6d880": fingerprint(f, "raw JSON",
			json.RawMessage(`{"b": [1.50, 1E2, -0.0, 123456789012345678901], "a": "\u00e9\ud83d\ude00\/"}`)),
		"c06ce35dbb5770bf39348780ff06f985796b708b73698a4245b528b3a7fc699c": fingerprint(f, "struct", struct {
			Wait    time.Duration
			Bytes   []byte
			Nil     []int
			Quoted  int64     `json:"quoted,string"`
			Omitted time.Time `json:",omitzero"`
		}{Wait: time.Hour, Bytes: []byte{0xfb, 0xff}, Quoted: 1}),
	} {
		assert.Equal(t, want, got)
	}
}

// fingerprint enqueues an operation of a new kind, and returns the fingerprint that is stored with it.
func fingerprint[P any](f optest.Fixture, name string, params P) string {
	f.T.Helper()
	kind := once.NewKind[P, string]("pinned", func(P) once.ID { return once.ID{"name": name} })
	key, err := kind.Enqueue(ctx, f.Client, params, nil)
	require.NoError(f.T, err, name)
	op, err := f.Get(ctx, key)
	require.NoError(f.T, err)
	return op.Fingerprint
}
