package mail

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/resend/resend-go/v3"
)

// Resend is a Transport for Resend's HTTP API. Resend supports idempotency keys, so a retry after a lost response
// is not delivered twice. See https://resend.com/docs/dashboard/emails/idempotency-keys.
type Resend struct {
	client *resend.Client
	from   string
}

// NewResend returns a transport for the API at baseURL, normally https://api.resend.com.
func NewResend(apiKey, baseURL, from string) (*Resend, error) {
	u, err := url.Parse(strings.TrimRight(baseURL, "/") + "/")
	if err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, fmt.Errorf("invalid Resend URL %q; use the form https://api.resend.com", baseURL)
	}
	if err := validateSender(from); err != nil {
		return nil, err
	}
	client := resend.NewCustomClient(&http.Client{Timeout: timeout, Transport: errorTransport{}}, apiKey)
	client.BaseURL = u
	return &Resend{client: client, from: from}, nil
}

// Name implements [Transport].
func (r *Resend) Name() string { return "resend" }

// KeyTTL implements [Transport].
func (r *Resend) KeyTTL() time.Duration { return 24 * time.Hour }

// Send implements [Transport]. Resend assigns its own Message-ID, so m.MessageID is sent as X-Entity-Ref-ID.
func (r *Resend) Send(ctx context.Context, m Message) (string, error) {
	sent, err := r.client.Emails.SendWithOptions(ctx, &resend.SendEmailRequest{
		From: r.from, To: []string{m.recipient()}, Subject: m.Subject, Html: m.HTML, Text: m.Text,
		Headers: map[string]string{"X-Entity-Ref-ID": "<" + m.MessageID + ">"},
	}, &resend.SendEmailOptions{IdempotencyKey: m.Key})

	response, responded := errors.AsType[*resendError](err)
	netErr, _ := errors.AsType[*net.OpError](err)
	switch {
	case err == nil && sent.Id != "":
		return "resend " + sent.Id, nil
	case err == nil:
		return "", fmt.Errorf("%w: Resend returned no email ID", ErrOutcomeUnknown)
	case responded && response.Name == "invalid_idempotent_request":
		// The key was used with a different body, so this email has been sent. The body changes when a template is
		// updated, or when an order gets a new number after a database restore.
		return "resend already accepted this idempotency key", nil
	case responded:
		return "", response.classify()
	case netErr != nil && netErr.Op == "dial":
		return "", fmt.Errorf("connecting to Resend: %w", err)
	}
	return "", fmt.Errorf("%w: calling Resend: %w", ErrOutcomeUnknown, err)
}

// resendError is an error response. See https://resend.com/docs/api-reference/errors.
type resendError struct {
	Name, Message string

	status     int
	retryAfter time.Duration
}

func (e *resendError) Error() string {
	return fmt.Sprintf("resend returned %d %s: %s", e.status, e.Name, e.Message)
}

func (e *resendError) classify() error {
	switch {
	case e.status == http.StatusConflict, e.status >= http.StatusInternalServerError:
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, e)
	case e.Name == "validation_error" && strings.Contains(e.Message, "`to`"): // only the message names the field
		return fmt.Errorf("%w: %w", ErrRejected, e)
	}
	return e
}

// errorTransport converts redirects and error responses to *resendError. The SDK's errors omit the status and name.
type errorTransport struct{}

// RoundTrip implements http.RoundTripper.
func (errorTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || resp.StatusCode < http.StatusMultipleChoices {
		return resp, err
	}
	defer resp.Body.Close()

	seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After"))
	e := &resendError{status: resp.StatusCode, retryAfter: time.Duration(min(seconds, 3600)) * time.Second}
	_ = json.NewDecoder(io.LimitReader(resp.Body, 64<<10)).Decode(e) // without a JSON body, the status decides
	return nil, e
}
