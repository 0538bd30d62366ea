package stories

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/templates/admin"
	"shop/templates/lab"
)

// What a button has armed goes by the name of the button.
func TestAFaultIsCalledAsItsButton(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	require.NoError(t, lab.CrashLive(storyCrash()).Render(t.Context(), &page))
	require.Contains(t, page.String(), "Freeze: the id of the PaymentIntent is stored")
	require.Contains(t, page.String(), "Kill: the money has moved")
}

// Whoever has spent the link of the demo need not stop it.
func TestTheDemoSaysBothWaysIn(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	v := admin.SignInView{State: admin.SignInLinkUsed}
	v.Demo = true
	require.NoError(t, admin.SignInPage(v).Render(t.Context(), &page))
	require.Contains(t, page.String(), "shop user add")
	require.Contains(t, page.String(), "start the demo again")
}
