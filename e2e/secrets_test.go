//go:build slow

package e2e

import (
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// signInByPassword makes an account on the command line and uses it, so that the
// hash of its password has been through every part that handles one.
func (s *shopper) signInByPassword(d *demo) {
	s.t.Helper()
	email := newEmail("account")
	password, said := d.addUser(s.t, email, "viewer")
	require.Empty(s.t, leaksIn("the command", said, passwordHash, password))
	require.Equal(s.t, 1, d.count(`SELECT count(*) FROM users WHERE email = $1 AND starts_with(password_hash, $2)`, email, passwordHash))
	in := newShopper(s.t, d.ShopURL).post("/admin/sign-in", url.Values{"email": {email}, "password": {password}})
	require.Equal(s.t, http.StatusSeeOther, in.Status, in.Body)
}

// TestSecrets_StayWhereTheyBelong takes orders down every road on which a
// secret travels, and looks for it everywhere afterwards. The same search runs
// once more after the last test.
func TestSecrets_StayWhereTheyBelong(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	s := newShopper(t, d.ShopURL)
	s.signIn(d)
	s.signInByPassword(d)
	seen := map[string]bool{}
	look := func(path string) answer {
		a := s.get(path)
		seen[path] = true
		require.Empty(t, leaksIn(path, a.Body, passwordHash))
		for name, values := range a.Header {
			require.Empty(t, leaksIn(path+" in "+name, strings.Join(values, " ")))
		}
		return a
	}

	// One that is refused at first, one that Stripe answers badly, one that the bank asks about.
	var bought []order
	for _, way := range []struct {
		method, fault string
		quantity      int
	}{
		{"pm_card_visa_chargeDeclined", "", 11},
		{"pm_card_visa", "unauthorized", 13},
		{"pm_card_visa", "html_502_with_effect", 14},
		{"pm_card_visa", "truncate", 15},
		{"pm_card_threeDSecure2Required", "", 16},
	} {
		if way.fault != "" {
			d.misbehave(t, way.fault, confirmEndpoint, int64(way.quantity)*5400, 0, 1)
		}
		s.fill("linen-apron", way.quantity)
		look("/cart")
		look("/checkout")
		email := newEmail("secret")
		form := s.checkout("Ada Lovelace", email)
		form.Set("payment_method", way.method)
		placed := s.post("/checkout", form)
		require.Equal(t, http.StatusSeeOther, placed.Status, placed.Body)
		look(placed.Header.Get("Location"))
		bought = append(bought, d.onlyOrder(t, email))
	}
	declined, asked := bought[0], bought[len(bought)-1]
	eventually(t, func() bool { return len(d.orders(t, "id = $1 AND state = 'payment_failed'", declined.ID)) == 1 }, "a decline")
	look("/orders/" + declined.PublicID)
	again := s.post("/orders/"+declined.PublicID+"/pay", s.anotherCard(declined, "pm_card_visa"))
	require.Equal(t, http.StatusSeeOther, again.Status)

	// To the bank's page, and back with what the bank adds to the address.
	path := "/orders/" + asked.PublicID
	eventually(t, func() bool { return strings.Contains(s.get(path).Body, path+"/authenticate") }, "the bank to ask the shopper")
	look(path)
	toBank := s.get(path + "/authenticate") // the one address that may hold a secret is not a page of ours
	require.Equal(t, http.StatusSeeOther, toBank.Status)
	fromBank := s.post(toBank.Header.Get("Location"), url.Values{"result": {"approve"}})
	require.Equal(t, http.StatusSeeOther, fromBank.Status, fromBank.Body)
	back := fromBank.Header.Get("Location")
	require.Contains(t, back, "_secret_", "the way back carries no secret, so this proves nothing")
	require.Equal(t, http.StatusSeeOther, s.get(back).Status)

	for _, o := range bought {
		d.completed(t, o)
		look("/orders/" + o.PublicID)
		for _, kind := range []string{"charge", "receipt-email"} {
			for _, op := range d.operations(t, o, kind) {
				look("/admin/operations/" + op.Key)
			}
		}
		mail := d.onlyMail(t, o.Email)
		require.Empty(t, leaksIn("the mail", mail.Text+mail.HTML+mail.Subject))
	}
	look("/admin/operations")
	look("/admin/people")
	require.Greater(t, len(seen), 15, "pages looked at")

	leaks, err := findSecrets(d)
	require.NoError(t, err)
	require.Empty(t, leaks)
}

// TestSecrets_AreFoundWhenTheyAreThere holds the search itself to what it is for.
func TestSecrets_AreFoundWhenTheyAreThere(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"pi_3Abc_secret_9xYz", "Bearer sk_test_simabc", "rk_live_1", "whsec_abc=", "card 4242424242424242", "4000 0000 0000 9995"} {
		require.NotEmpty(t, leaksIn("a text", "before "+text+" after"), text)
	}
	require.NotEmpty(t, leaksIn("a text", "the key shop_abc is in it", "shop_abc"))
	require.Empty(t, leaksIn("a text", "the confirmation token ctoken_1Abc and the card ending in 4242 are no secrets; sk_test_… is a name"))
	raw, err := os.ReadFile("secrets_test.go")
	require.NoError(t, err)
	require.NotEmpty(t, leaksIn("this file", string(raw)))
}
