package onceadmin

import (
	"fmt"
	"time"

	"once/internal/store"
)

// See "Abandon and consent" in once/DESIGN.md for how a worker uses consent.

// Consent is an operator's statement, after checking at the provider, that no earlier request of an operation has taken
// effect or still can. If the statement is wrong, Retry can repeat the effect, and Abandon can cancel an operation
// whose effect happens anyway.
//
// Consent dates from when the operator was shown the operation, and covers only the requests sent before then. It is
// therefore refused if the operation has run or changed since.
//
// Consent is also refused after 20 hours. Suppose that a run sends a request after the operator's check, and a database
// restore erases that run. The operation looks unchanged, so the consent is accepted and the request is sent again.
// That is safe only while the provider still remembers the idempotency key.
//
// Consent ends with the next command, or when the operation becomes stuck again. Consent to send a request also runs
// out before that request's idempotency key could expire. For a once.Step, it lasts five sixths of KeyLifetime from
// when the operator was shown the operation. Even with consent, a handler that can look the effect up does so first.
type Consent struct {
	By string // the operator's name, which is stored on the timeline; required
	// Token is the [Verdict.ConsentToken] from when the operator was shown the operation; required. Carry it through
	// your form and any approval.
	Token string
}

// consentLifetime is how long the library relies on an idempotency key by default: 24 hours, less a safety margin.
const consentLifetime = 20 * time.Hour

func (c *Consent) name() string {
	if c == nil {
		return ""
	}
	return store.CleanText(c.By)
}

func (c *Consent) time() *time.Time {
	if c == nil {
		return nil
	}
	token, _ := parseConsentToken(c.Token) // Verdict.Check refuses a malformed one
	return &token.shownAt
}

// consentToken says when an operation was shown to an operator. It uses the operation's UpdatedAt to identify the
// version that was shown. The fencing token would not do, because a restore rewinds it and later runs reuse its values.
type consentToken struct{ shownAt, updatedAt time.Time }

func (t consentToken) String() string {
	return fmt.Sprintf("%x-%x", t.shownAt.UnixMicro(), t.updatedAt.UnixMicro())
}

func parseConsentToken(text string) (_ consentToken, ok bool) {
	var shownAt, updatedAt int64
	_, err := fmt.Sscanf(text, "%x-%x", &shownAt, &updatedAt)
	return consentToken{time.UnixMicro(shownAt), time.UnixMicro(updatedAt)}, err == nil
}
