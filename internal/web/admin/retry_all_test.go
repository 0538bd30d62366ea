package admin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
)

const retryAllLink = `a[href$="/actions/retry_all"]`

// addStuckCharges adds charges of $1.00 with a range of numbers as their keys.
func (f *fixture) addStuckCharges(first, last int, reason string) {
	f.Exec(`
		INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, fingerprint, state, reason, error,
			params, needs_consent)
		SELECT lpad(n::text, 64, '0'), 'charge', '{}', 'test', n, repeat('0', 64), 'stuck', $3, 'rejected',
			'{"amount": 100, "currency": "usd"}', $3 = 'key_expired'
		FROM generate_series($1::int, $2::int) n`, first, last, reason)
}

func TestRetryAll_RetriesWhatWasConfirmedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	f.addStuckCharges(1, 3, "permission_denied")
	f.addStuckCharges(4, 5, "key_expired")
	require.Zero(t, f.newUser("vic", auth.Viewer).get("/admin").count(retryAllLink))
	overview := ada.get("/admin")
	require.Equal(t, 1, overview.count(retryAllLink))

	path := overview.href(retryAllLink)
	page := ada.get(path).want(200, "Runs 3 operations again")
	form := newForm("as_of", page.value("[name=as_of]"))
	f.addStuckCharges(6, 6, "permission_denied")
	ada.post(path, with(form, "reason", "")).want(422)
	ada.post(path, with(form, "as_of", "")).want(400)
	ada.get(ada.post(path, form).redirect()).want(200, "Retried 3 and skipped 1")
	ada.get(ada.post(path, form).redirect()).want(200, "Already submitted")
	require.Equal(t, 1, f.audited("retry_all"))
	require.Equal(t, 3, f.Count(`SELECT count(*) FROM operations WHERE state = 'pending'`))

	f.addStuckCharges(7, 2010, "permission_denied")
	ada.get(path).want(200, "Runs 2,000 operations again", "This skips 5 operations")
}

func TestRetryAll_LeavesOutWhatNeedsConsentForAnyReason(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	f.addStuckCharges(1, 3, "new_reason")
	f.Exec(`UPDATE operations SET needs_consent = subject_id <> '1' WHERE kind = 'charge'`)
	ada.get(ada.get("/admin").href(retryAllLink)).want(200, "Runs 1 operation again", "This skips 2 operations")

	f.Exec(`UPDATE operations SET needs_consent = true WHERE kind = 'charge'`)
	require.Zero(t, ada.get("/admin").count(retryAllLink))
}
