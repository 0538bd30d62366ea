package admin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/alerts"
)

func TestAlert_IsDismissedUntilItRecurs(t *testing.T) {
	t.Parallel()
	const path, button = "/admin/alerts/sync_dropped", "form[action='/admin/alerts/sync_dropped'] button"
	f := newFixture(t)
	ada, viewer := f.newUser("ada", auth.Operator), f.newUser("vic", auth.Viewer)
	alert := alerts.Alert{Code: "sync_dropped", Message: "Syncing pi_1 failed."}
	require.NoError(t, alerts.Raise(t.Context(), f.Pool, alert))

	require.Zero(t, viewer.get("/admin").want(200, alert.Message).count(button))
	viewer.post(path, nil).want(403)
	for range 2 {
		ada.post(path, nil).want(303)
	}
	ada.get("/admin").want(200, "Nothing needs attention")
	require.Equal(t, 1, f.audited("alert.dismiss"))
	ada.get("/admin/audit?action=alert.dismiss").want(200, "sync_dropped")

	require.NoError(t, alerts.Raise(t.Context(), f.Pool, alert))
	require.Equal(t, 1, ada.get("/admin").count(button))
}
