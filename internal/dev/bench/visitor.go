package bench

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"time"

	"github.com/PuerkitoBio/goquery"
)

// visitor is somebody who is signed in to a dashboard.
type visitor struct {
	web   string
	http  *http.Client
	asset map[string]int // bytes of what pages load, by address, compressed
}

// answer is what a page came back as.
type answer struct {
	took  time.Duration // until the last byte was read
	bytes int           // compressed, as a browser gets it
	html  []byte        // not compressed; of anything else it is its text
}

func signIn(ctx context.Context, web, email, password string) (*visitor, error) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, fmt.Errorf("making a cookie jar: %w", err)
	}
	v := &visitor{web: web, asset: map[string]int{}, http: &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{DisableCompression: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	form := url.Values{"email": {email}, "password": {password}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, web+"/admin/sign-in", strings.NewReader(form.Encode()))
	if err != nil {
		return nil, fmt.Errorf("preparing to sign in: %w", err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := v.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("signing in: %w", err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusSeeOther {
		return nil, fmt.Errorf("signing in: the dashboard answered %s, and 303 was expected", resp.Status)
	}
	return v, nil
}

// get asks for a page as a browser does. An answer other than 200 is an error:
// what is refused is fast and says nothing.
func (v *visitor) get(ctx context.Context, path string) (a answer, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, v.web+path, nil)
	if err != nil {
		return a, fmt.Errorf("preparing to ask for %s: %w", path, err)
	}
	req.Header.Set("Accept-Encoding", "gzip")
	start := time.Now()
	resp, err := v.http.Do(req)
	if err != nil {
		return a, fmt.Errorf("asking for %s: %w", path, err)
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	a.took = time.Since(start)
	if err != nil {
		return a, fmt.Errorf("reading %s: %w", path, err)
	}
	if resp.StatusCode != http.StatusOK {
		return a, fmt.Errorf("asking for %s: the dashboard answered %s", path, resp.Status)
	}
	a.bytes, a.html = len(raw), raw
	if resp.Header.Get("Content-Encoding") != "gzip" {
		a.bytes, err = zipped(raw) // what it is behind a proxy that compresses
		return a, err
	}
	z, err := gzip.NewReader(bytes.NewReader(raw))
	if err != nil {
		return a, fmt.Errorf("unpacking %s: %w", path, err)
	}
	a.html, err = io.ReadAll(z)
	if err != nil {
		return a, fmt.Errorf("unpacking %s: %w", path, err)
	}
	return a, nil
}

func zipped(raw []byte) (int, error) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, err := z.Write(raw)
	if err = errors.Join(err, z.Close()); err != nil {
		return 0, fmt.Errorf("compressing: %w", err)
	}
	return b.Len(), nil
}

// weigh is what a page and everything that it loads weighs, compressed.
func (v *visitor) weigh(ctx context.Context, a answer) (int, error) {
	doc, err := goquery.NewDocumentFromReader(bytes.NewReader(a.html))
	if err != nil {
		return 0, fmt.Errorf("reading a page: %w", err)
	}
	whole := a.bytes
	for _, load := range doc.Find(`link[rel="stylesheet"], link[rel="icon"], script[src], img[src]`).EachIter() {
		path := load.AttrOr("href", load.AttrOr("src", ""))
		if !strings.HasPrefix(path, "/") {
			continue // a picture in the page itself
		}
		if _, known := v.asset[path]; !known {
			one, err := v.get(ctx, path)
			if err != nil {
				return 0, err
			}
			v.asset[path] = one.bytes
		}
		whole += v.asset[path]
	}
	return whole, nil
}
