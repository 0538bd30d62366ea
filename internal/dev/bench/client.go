package bench

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"time"

	"github.com/PuerkitoBio/goquery"
)

// client is a signed-in dashboard session.
type client struct {
	origin     string
	http       *http.Client
	assetSizes map[string]int // gzipped bytes by path
}

type response struct {
	body      []byte // uncompressed
	gzipBytes int
	latency   time.Duration // time to last byte
}

func signIn(ctx context.Context, origin, email, password string) (*client, error) {
	jar, _ := cookiejar.New(nil) // never fails
	c := &client{origin: origin, assetSizes: map[string]int{}, http: &http.Client{
		Jar: jar, Timeout: time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}

	form := strings.NewReader(url.Values{"email": {email}, "password": {password}}.Encode())
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, origin+"/admin/sign-in", form)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusSeeOther {
		return nil, fmt.Errorf("unexpected status %s", resp.Status)
	}
	return c, nil
}

// get fetches path. Any status but 200 is an error, because error pages are misleadingly fast.
func (c *client) get(ctx context.Context, path string) (response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.origin+path, nil)
	if err != nil {
		return response{}, err
	}
	req.Header.Set("Accept-Encoding", "gzip") // also disables transparent decompression

	start := time.Now()
	resp, err := c.http.Do(req)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return response{}, fmt.Errorf("fetching %s: %s", path, resp.Status)
	}
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return response{}, fmt.Errorf("reading %s: %w", path, err)
	}
	latency := time.Since(start)

	if resp.Header.Get("Content-Encoding") != "gzip" {
		return response{raw, gzipSize(raw), latency}, nil // assume that a reverse proxy compresses it
	}
	z, err := gzip.NewReader(bytes.NewReader(raw))
	if err != nil {
		return response{}, fmt.Errorf("decompressing %s: %w", path, err)
	}
	body, err := io.ReadAll(z)
	return response{body, len(raw), latency}, err
}

func gzipSize(data []byte) int {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(data) // writing to a buffer cannot fail
	_ = z.Close()
	return b.Len()
}

// assetBytes returns the gzipped size of the styles, scripts and images that a page loads.
func (c *client) assetBytes(ctx context.Context, page []byte) (total int, err error) {
	doc, err := goquery.NewDocumentFromReader(bytes.NewReader(page))
	if err != nil {
		return 0, fmt.Errorf("parsing HTML: %w", err)
	}
	for _, element := range doc.Find(`link[rel="stylesheet"], link[rel="icon"], script[src], img[src]`).EachIter() {
		path := element.AttrOr("href", element.AttrOr("src", ""))
		if _, cached := c.assetSizes[path]; !cached && strings.HasPrefix(path, "/") {
			asset, err := c.get(ctx, path)
			if err != nil {
				return 0, err
			}
			c.assetSizes[path] = asset.gzipBytes
		}
		total += c.assetSizes[path]
	}
	return total, nil
}
