// Package assets embeds and serves the stylesheets, scripts and images.
package assets

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed *.css *.js *.svg products/*.svg
var files embed.FS

type file struct {
	contentType    string
	version        string // prefix of the content's SHA-256
	plain, gzipped []byte
}

// contentTypes avoids the system MIME table, which varies between machines.
var contentTypes = map[string]string{
	".css": "text/css; charset=utf-8",
	".js":  "text/javascript; charset=utf-8",
	".svg": "image/svg+xml",
}

var byName = map[string]file{}

func init() { MustAdd(files) }

// MustAdd adds the files of fsys to the assets, and panics if it cannot read them. Call it only from an init function.
func MustAdd(fsys fs.FS) {
	m, err := readAll(fsys)
	if err != nil {
		panic(err)
	}
	maps.Copy(byName, m)
}

// URL returns an asset's path with a cache-busting version, such as "/assets/app.css?v=…". An unknown name gets no
// version.
func URL(name string) string {
	f, ok := byName[name]
	if !ok {
		return "/assets/" + name
	}
	return "/assets/" + name + "?v=" + f.version
}

func readAll(fsys fs.FS) (map[string]file, error) {
	m := map[string]file{}
	err := fs.WalkDir(fsys, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(fsys, name)
		if err != nil {
			return err
		}
		m[name] = newFile(name, content)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading embedded assets: %w", err)
	}
	return m, nil
}

func newFile(name string, content []byte) file {
	sum := sha256.Sum256(content)
	f := file{contentType: contentTypes[path.Ext(name)], version: hex.EncodeToString(sum[:])[:10], plain: content}

	var zipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&zipped, gzip.BestCompression) // the level is valid
	_, _ = w.Write(content)                                    // writing to a buffer cannot fail
	_ = w.Close()
	if zipped.Len() < len(content) {
		f.gzipped = zipped.Bytes()
	}
	return f
}

// Handler serves /assets/. Responses are cacheable for a year if the URL has the current version, and must be
// revalidated otherwise.
func Handler() http.Handler { return http.HandlerFunc(serve) }

func serve(w http.ResponseWriter, r *http.Request) {
	f, ok := byName[strings.TrimPrefix(r.URL.Path, "/assets/")]
	if !ok {
		w.Header().Set("Cache-Control", "no-cache")
		http.Error(w, "asset not found", http.StatusNotFound)
		return
	}

	h := w.Header()
	h.Set("Content-Type", f.contentType)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Vary", "Accept-Encoding")
	h.Set("Cache-Control", "no-cache")
	if r.URL.Query().Get("v") == f.version {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}

	body, etag := f.plain, f.version
	if f.gzipped != nil && acceptsGzip(r.Header.Get("Accept-Encoding")) {
		h.Set("Content-Encoding", "gzip")
		body, etag = f.gzipped, f.version+"-gzip" // each encoding needs its own ETag
	}
	h.Set("ETag", `"`+etag+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}

// acceptsGzip reports whether Accept-Encoding lists gzip with a nonzero weight (RFC 9110, section 12.5.3).
func acceptsGzip(header string) bool {
	for part := range strings.SplitSeq(header, ",") {
		coding, params, _ := strings.Cut(part, ";")
		if !strings.EqualFold(strings.TrimSpace(coding), "gzip") {
			continue
		}
		weight := strings.TrimSpace(params)
		return weight != "q=0" && weight != "q=0.0" && weight != "q=0.00" && weight != "q=0.000"
	}
	return false
}
