package jsonbody_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/jsonbody"
)

func TestNormalize_AcceptsUTF8(t *testing.T) {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	for _, body := range []string{"", "1", `["a=b"]`, "{\"é\":\"\ufeff\"}"} {
		for _, bom := range []string{"", "\ufeff"} {
			got, err := jsonbody.Normalize(header, []byte(bom+body))
			require.NoError(t, err)
			require.Equal(t, body, string(got))
		}
	}
}

func TestNormalize_NamesTheEncoding(t *testing.T) {
	for want, bodies := range map[string][]string{
		"UTF-16":       {"\xff\xfe{\x00}\x00", "\xfe\xff\x00{\x00}", "{\x00}\x00", "\x00{\x00}"},
		"UTF-32":       {"\xff\xfe\x00\x001\x00\x00\x00", "\x00\x00\xfe\xff", "1\x00\x00\x00", "\x00\x00\x001"},
		"Latin-1":      {"\"caf\xe9\""},
		"gzip":         {"\x1f\x8b\x08\x00"},
		"form-encoded": {"amount=100", "lines[0][sku]=mug&name=Ada", "lines%5B0%5D=mug"},
		"multipart":    {"--boundary\r\n"},
	} {
		for _, body := range bodies {
			_, err := jsonbody.Normalize(http.Header{"Content-Type": {"multipart/form-data"}}, []byte(body))
			require.ErrorContains(t, err, want, "%q", body)
		}
	}

	_, err := jsonbody.Normalize(http.Header{"Content-Encoding": {"br"}}, []byte("\x8b\x00\x80{}\x03"))
	require.ErrorContains(t, err, "compressed with br")
}
