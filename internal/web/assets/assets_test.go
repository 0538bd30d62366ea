package assets

import (
	"compress/gzip"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func get(t *testing.T, target string, header ...string) *http.Response {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, target, nil)
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, r)
	return w.Result()
}

func TestURL_IncludesContentHash(t *testing.T) {
	t.Parallel()
	require.Regexp(t, `^/assets/app\.css\?v=[0-9a-f]{10}$`, URL("app.css"))
	require.Regexp(t, `^/assets/products/enamel-mug\.svg\?v=[0-9a-f]{10}$`, URL("products/enamel-mug.svg"))
	require.Equal(t, "/assets/no-such.css", URL("no-such.css"))

	require.NotEqual(t, newFile("a.css", []byte("a{}")).version, newFile("a.css", []byte("b{}")).version)
}

func TestHandler_CachesOnlyCurrentVersion(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		URL("app.css"):             "public, max-age=31536000, immutable",
		"/assets/app.css":          "no-cache",
		"/assets/app.css?v=000000": "no-cache",
	} {
		res := get(t, target)
		require.Equal(t, http.StatusOK, res.StatusCode, target)
		require.Equal(t, want, res.Header.Get("Cache-Control"), target)
		require.Empty(t, res.Header.Get("Last-Modified"))
	}
}

func TestHandler_SetsContentType(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"app.css": "text/css; charset=utf-8", "checkout.js": "text/javascript; charset=utf-8",
		"favicon.svg": "image/svg+xml", "products/wall-clock.svg": "image/svg+xml",
	} {
		res := get(t, URL(name))
		require.Equal(t, want, res.Header.Get("Content-Type"), name)
		require.Equal(t, "nosniff", res.Header.Get("X-Content-Type-Options"), name)
	}
}

func TestHandler_NotModified(t *testing.T) {
	t.Parallel()
	etag := get(t, "/assets/app.css").Header.Get("ETag")
	require.NotEmpty(t, etag)
	require.Equal(t, http.StatusNotModified, get(t, "/assets/app.css", "If-None-Match", etag).StatusCode)
	require.Equal(t, http.StatusOK, get(t, "/assets/app.css", "If-None-Match", `"old"`).StatusCode)
}

func TestHandler_NegotiatesGzip(t *testing.T) {
	t.Parallel()
	plain := get(t, URL("app.css"))
	require.Empty(t, plain.Header.Get("Content-Encoding"))
	want, err := io.ReadAll(plain.Body)
	require.NoError(t, err)

	zipped := get(t, URL("app.css"), "Accept-Encoding", "br, gzip;q=0.8")
	require.Equal(t, "gzip", zipped.Header.Get("Content-Encoding"))
	require.NotEqual(t, plain.Header.Get("ETag"), zipped.Header.Get("ETag"))
	require.Equal(t, "Accept-Encoding", zipped.Header.Get("Vary"))
	r, err := gzip.NewReader(zipped.Body)
	require.NoError(t, err)
	got, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, want, got)

	require.Empty(t, get(t, URL("app.css"), "Accept-Encoding", "gzip;q=0, br").Header.Get("Content-Encoding"))
}

func TestHandler_RejectsUnknownPaths(t *testing.T) {
	t.Parallel()
	for _, target := range []string{
		"/assets/", "/assets/none.css", "/assets/products", "/assets/../assets.go", "/assets/assets.go",
		"/assets/%2e%2e/go.mod",
	} {
		require.Equal(t, http.StatusNotFound, get(t, target).StatusCode, target)
	}
}

func TestStylesheet_SmallAndSelfContained(t *testing.T) {
	t.Parallel()
	require.Less(t, len(byName["app.css"].plain), 20_000)
	for _, name := range []string{"app.css", "admin.css", "forms.css"} {
		css := string(byName[name].plain)
		require.NotContains(t, css, "url(", name)
		require.NotContains(t, css, "@import", name)
		require.Equal(t, strings.Count(css, "{"), strings.Count(css, "}"), name)
	}
}

// An SVG in an img element cannot run scripts or load external resources.
func TestImages_WellFormedAndSelfContained(t *testing.T) {
	t.Parallel()
	products := 0
	for name, f := range byName {
		if !strings.HasSuffix(name, ".svg") {
			continue
		}
		if strings.HasPrefix(name, "products/") {
			products++
			require.Lessf(t, len(f.plain), 16_000, "%s is too large", name)
		}
		dec := xml.NewDecoder(strings.NewReader(string(f.plain)))
		for {
			token, err := dec.Token()
			if err == io.EOF {
				break
			}
			require.NoError(t, err, name)
			if start, ok := token.(xml.StartElement); ok {
				require.NotEqual(t, "script", start.Name.Local, name)
				for _, a := range start.Attr {
					require.Falsef(t, a.Name.Local == "href" && !strings.HasPrefix(a.Value, "#"),
						"%s loads %s", name, a.Value)
				}
			}
		}
	}
	require.Equal(t, 12, products)
}
