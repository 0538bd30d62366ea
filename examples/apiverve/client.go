package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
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

// requestError is a failure of a whole request, which is no item's fault.
type requestError struct {
	code    int // HTTP status or noResponse
	message string
}

func (e *requestError) Error() string {
	if e.code == noResponse {
		return "no response: " + e.message
	}
	return fmt.Sprintf("status %d: %s", e.code, cmp.Or(e.message, http.StatusText(e.code)))
}

type client struct{ baseURL, endpoint, key string }

var httpClient = http.Client{
	Timeout: time.Minute,
	// Following a redirect would send the API key to another host.
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// send returns one result per item, in order, or a *requestError.
func (c client) send(ctx context.Context, items []item) ([]result, error) {
	if len(items) > 1 {
		return c.sendBatch(ctx, items)
	}

	var r result
	if c.endpoint == "hmac" {
		r = c.post(ctx, "", items[0])
	} else {
		query := url.Values{}
		for name, value := range items[0] {
			query.Set(name, value)
		}
		r = c.request(ctx, http.MethodGet, "?"+query.Encode(), nil)
	}
	switch r.Code {
	case http.StatusOK, http.StatusBadRequest, http.StatusUnprocessableEntity:
		return []result{r}, nil
	}
	return nil, &requestError{r.Code, r.Error}
}

func (c client) post(ctx context.Context, suffix string, body any) result {
	encoded, _ := json.Marshal(body) // strings always encode
	return c.request(ctx, http.MethodPost, suffix, bytes.NewReader(encoded))
}

// request decodes the envelope {"status":"ok","error":null,"data":{…}}.
func (c client) request(ctx context.Context, method, suffix string, body io.Reader) result {
	req, err := http.NewRequestWithContext(ctx, method, c.baseURL+"/"+c.endpoint+suffix, body)
	if err != nil {
		return result{Code: noResponse, Error: err.Error()}
	}
	req.Header.Set("x-api-key", c.key)
	req.Header.Set("Content-Type", "application/json")
	resp, err := httpClient.Do(req)
	if err != nil {
		return result{Code: noResponse, Error: err.Error()}
	}
	defer resp.Body.Close()

	var envelope struct {
		Status, Error string
		Data          json.RawMessage
	}
	err = json.NewDecoder(resp.Body).Decode(&envelope)
	if resp.StatusCode >= 500 || resp.StatusCode == http.StatusOK && (err != nil || envelope.Status != "ok") {
		return result{Code: noResponse, Error: resp.Status + " without a result"}
	}
	return result{Code: resp.StatusCode, Data: envelope.Data, Error: envelope.Error}
}
