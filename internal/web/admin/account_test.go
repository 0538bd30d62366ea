package admin_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// With the app of a stranger nobody else gets in any more, so a stolen session
// must not be enough to set one up.
func TestAnAppTakesThePassword(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, ada := d.someone("ada", auth.Viewer)
	other := d.browser()
	other.signIn(ada.Email, password)
	for _, wrong := range []url.Values{nil, {"app_password": {"not the password"}}} {
		resp, doc := b.post("/admin/account/app", wrong)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
		require.Zero(t, doc.Find("#secret").Length())
		require.Equal(t, 1, doc.Find("#app_password[aria-invalid]").Length())
	}
	require.Zero(t, d.count(`SELECT count(*) FROM users WHERE totp_secret IS NOT NULL`))
	resp, _ := other.get("/admin/account")
	require.Equal(t, http.StatusOK, resp.StatusCode, "nobody was signed out")

	// What was begun with the password and not finished helps nobody else.
	_, doc := b.post("/admin/account/app", url.Values{"app_password": {password}})
	form := hidden(doc.Find("form[action='/admin/account/app/confirm']"))
	code, err := totp.GenerateCode(doc.Find("#secret").Text(), time.Now())
	require.NoError(t, err)
	for _, guess := range []string{"000000", code} {
		resp, doc = other.post("/admin/account/app/confirm", url.Values{"action_id": {actions.NewID()}, "code": {guess}})
		require.Equal(t, http.StatusConflict, resp.StatusCode)
		require.Zero(t, doc.Find("#secret").Length())
	}
	require.Zero(t, d.count(`SELECT count(*) FROM users WHERE totp_confirmed_at IS NOT NULL`))

	form.Set("code", "000000")
	_, err = d.pool.Exec(t.Context(), `DELETE FROM sign_in_throttle`)
	require.NoError(t, err)
	for range 5 {
		resp, doc = b.post("/admin/account/app/confirm", form)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
		require.Equal(t, 1, doc.Find("#secret").Length())
	}
	form.Set("code", code)
	resp, doc = b.post("/admin/account/app/confirm", form)
	require.Equal(t, http.StatusTooManyRequests, resp.StatusCode, "wrong codes are counted")
	require.Contains(t, doc.Text(), "Too many attempts")
}

// However often the password changes, a session ends at the latest when it would
// have ended without that.
func TestAChangedPasswordMakesNoSessionLonger(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{Absolute: 10 * time.Minute, Idle: time.Hour})
	b, _ := d.someone("ada", auth.Viewer)
	var before, after time.Time
	require.NoError(t, d.pool.QueryRow(t.Context(), `SELECT expiry FROM sessions`).Scan(&before))
	resp, _ := b.post("/admin/account/password", url.Values{"action_id": {actions.NewID()}, "current": {password}, "next": {"another four words"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	require.NoError(t, d.pool.QueryRow(t.Context(), `SELECT max(expiry) FROM sessions`).Scan(&after))
	require.Equal(t, before, after)
}
