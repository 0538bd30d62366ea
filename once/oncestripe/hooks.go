package oncestripe

import (
	"context"
	"time"

	"once"
	"once/oncestripe/internal/shared"
)

// hooks gives package stripeshared, which documents these methods, what this package does not export.
type hooks struct{}

func init() { shared.Hooks = hooks{} }

type aroundFunc = func(ctx context.Context, send func() (once.CallInfo, *Error)) *Error

func (hooks) Requests(c *Client) any { return c.requests }

func (hooks) Decide(op *once.Op, err error) error { return decide(op, err) }

func (hooks) VerifySignature(body []byte, header string, secrets ...string) error {
	return verifySignature(body, header, secrets...)
}

func (hooks) WithAround(config Config, around aroundFunc) *Config {
	config.around = around
	return &config
}

func (hooks) Charge(
	ctx context.Context, c *Client, op *once.Op, p Payment, history shared.History,
) (Object, shared.Details, error) {
	p.history = history
	charged, err := c.Charge(ctx, op, p)
	return charged.Object, charged.details, err
}

func (hooks) Throttled(retryAfter time.Duration, message string) *Error {
	return &Error{Message: message, throttled: true, retryAfter: retryAfter}
}

func (hooks) Diagnose(e *Error) shared.Diagnosis {
	return shared.Diagnosis{
		Cause: e.cause(), Throttled: e.throttled, Replayed: e.replayed, RateLimited: e.rateLimited(),
		Unauthorized: e.unauthorized(), Unavailable: e.class() == classUnknown,
	}
}
