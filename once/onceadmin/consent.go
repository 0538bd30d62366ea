package onceadmin

import (
	"fmt"
	"time"

	"once/internal/store"
)

// Consent is an operator's statement, after checking at the provider, that no earlier request of an operation has taken
// effect or still can. If that is false, a retry can repeat the effect, and a canceled operation can still have it.
//
// Consent dates from when the operator was shown the operation. It is refused if the operation has run or changed
// since then, or after 20 hours, because a restore may have erased a later request whose key is about to expire.
//
// Consent ends with the next command, or when the operation becomes stuck again. Consent to send a request under an
// idempotency key also expires with that key's window. A handler that can look the effect up still does.
type Consent struct {
	By string // the operator's name, which is stored on the timeline; required
	// Token is the [Verdict.ConsentToken] from when the operator was shown the operation; required. Carry it through
	// your form and any approval.
	Token string
}

// consentLifetime is the default key window.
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

// consentToken says when an operation was shown, and which version of it. The fencing token cannot serve as the
// version, because it is issued again after a restore.
type consentToken struct{ shownAt, updatedAt time.Time }

func (t consentToken) String() string {
	return fmt.Sprintf("%x-%x", t.shownAt.UnixMicro(), t.updatedAt.UnixMicro())
}

func parseConsentToken(text string) (_ consentToken, ok bool) {
	var shownAt, updatedAt int64
	_, err := fmt.Sscanf(text, "%x-%x", &shownAt, &updatedAt)
	return consentToken{time.UnixMicro(shownAt), time.UnixMicro(updatedAt)}, err == nil
}
