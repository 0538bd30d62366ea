package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"time"
)

// An item is the parameters of one API call.
type item map[string]string

// noResponse is the code of an item without a usable response. It may have cost a credit.
const noResponse = 0

// result is the response to one item.
type result struct {
	Code  int             `json:"code"` // HTTP status
	Data  json.RawMessage `json:"data,omitempty"`
	Error string          `json:"error,omitempty"`
}

type client struct{ baseURL, endpoint, key string }

var httpClient = http.Client{
	Timeout: time.Minute,
	// Following a redirect would send the API key to another host.
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// send returns one result per item, in order. An error applies to the whole request and is not retryable.
func (c client) send(ctx context.Context, items []item) ([]result, error) {
	if len(items) > 1 {
		return c.sendBatch(ctx, items)
	}
	r, err := c.sendOne(ctx, items[0])
	if err != nil {
		return nil, err
	}
	return []result{r}, nil
}

func (c client) sendOne(ctx context.Context, it item) (result, error) {
	if c.endpoint == "hmac" {
		return c.post(ctx, "", it)
	}
	query := url.Values{}
	for name, value := range it {
		query.Set(name, value)
	}
	return c.request(ctx, http.MethodGet, "?"+query.Encode(), nil)
}

func (c client) post(ctx context.Context, suffix string, body any) (result, error) {
	encoded, _ := json.Marshal(body) // strings always encode
	return c.request(ctx, http.MethodPost, suffix, bytes.NewReader(encoded))
}

func (c client) request(ctx context.Context, method, suffix string, body io.Reader) (result, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.baseURL+"/"+c.endpoint+suffix, body)
	if err != nil {
		return result{}, err
	}
	req.Header.Set("x-api-key", c.key)
	req.Header.Set("Content-Type", "application/json")

	var data []byte
	resp, err := httpClient.Do(req)
	if err == nil {
		defer resp.Body.Close()
		data, err = io.ReadAll(resp.Body)
	}
	if err != nil {
		log.Printf("no response: %v", cmp.Or(errors.Unwrap(err), err)) // without the URL, which contains the item
		return result{Code: noResponse}, nil
	}
	return decode(resp.StatusCode, data)
}

// decode reads the envelope {"status":"ok","error":null,"data":{…}}.
func decode(code int, body []byte) (result, error) {
	var envelope struct {
		Status, Error string
		Data          json.RawMessage
	}
	body = bytes.ToValidUTF8(body, []byte("\uFFFD")) // PostgreSQL stores only valid UTF-8
	_ = json.Unmarshal(body, &envelope)              // any other body leaves Status empty

	switch {
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return result{}, fmt.Errorf("the API returned %d; check APIVERVE_API_KEY", code)
	case code >= http.StatusBadGateway: // from a gateway, or the API is down
		return result{Code: noResponse}, nil
	case code == http.StatusOK && envelope.Status == "error":
		return result{Code: http.StatusBadRequest, Error: envelope.Error}, nil
	case shouldResend(code), code == http.StatusOK && envelope.Status == "ok", code >= 400 && envelope.Status != "":
		return result{Code: code, Data: envelope.Data, Error: envelope.Error}, nil
	}
	return result{}, fmt.Errorf("unexpected response %d %.200q; check the URL and the endpoint", code, body)
}
