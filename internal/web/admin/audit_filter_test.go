package admin_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// Whatever the log can hold about an operation can be asked for.
func TestTheAuditLogIsFilteredByEveryAction(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Viewer)
	_, doc := b.get("/admin/audit")
	for _, name := range actions.All {
		for _, step := range []string{"", "request.", "approve.", "reject."} {
			require.Equal(t, 1, doc.Find(`select[name=action] option[value="`+step+string(name)+`"]`).Length(), step+string(name))
		}
	}
	require.Equal(t, "Wrong code after the right password", doc.Find(`select[name=action] option[value="sign_in.code_refused"]`).Text())
}

// What an entry is about is asked for as the pages write it. What cannot be read is
// explained, and not taken for something that nobody has touched.
func TestTheAuditLogIsFilteredByWhatItIsAbout(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	resp, _ := b.post("/admin/operations/"+string(d.stuck(1, "x").Key)+"/actions/replay", url.Values{"action_id": {actions.NewID()}, "reason": {"x"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	for _, about := range []string{"payment_intent pi_1", "payment intent pi_1"} {
		_, doc := b.get("/admin/audit?" + url.Values{"about": {about}}.Encode())
		require.Equal(t, 1, doc.Find("tbody tr").Length(), about)
	}
	resp, doc := b.get("/admin/audit?about=1042")
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Contains(t, doc.Find(".notice").Text(), "like order 1042")
}
