package main

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"once/oncetest"
)

func TestCheckoutTakesOnlyTheTokenAndThePlanFromTheVisitor(t *testing.T) {
	t.Setenv("PACK_PRICE", "price_pack")
	t.Setenv("PRO_PRICE", "price_pro")
	f := setUp(t, oncetest.New(t))
	require.Equal(t, http.StatusUnauthorized, f.post("/checkout", "").Code)
	require.Equal(t, http.StatusUnauthorized, f.post("/checkout", "ada").Code)

	form := f.checkOut("/checkout?account=eve&credits=999")
	want := url.Values{
		"mode": {"payment"}, "customer": form["customer"], "success_url": {"http://127.0.0.1:8090/thanks"},
		"line_items[0][price]": {"price_pack"}, "line_items[0][quantity]": {"1"},
	}
	for name, value := range metadata("100") {
		want.Set("metadata["+name+"]", value.(string))
	}
	require.Equal(t, want, form)

	want.Set("mode", "subscription")
	want.Set("line_items[0][price]", "price_pro")
	for name, value := range metadata("1000") {
		want.Set("metadata["+name+"]", value.(string))
		want.Set("subscription_data[metadata]["+name+"]", value.(string))
	}
	require.Equal(t, want, f.checkOut("/checkout?plan=pro"))
}

// See https://github.com/laravel/cashier-stripe/issues/1604.
func TestRefusesASecondSubscription(t *testing.T) {
	f := newFixture(t)
	id := f.checkOut("/checkout?plan=pro").Get("customer")
	f.sim.Emit("customer.subscription.created", pro("sub_1", "active").with("customer", id))
	require.Equal(t, http.StatusConflict, f.serve("POST", "/checkout?plan=pro", "secret").Code)
	require.Equal(t, "free", f.balance().Plan, "the event has not arrived")
	f.checkOut("/checkout") // a pack

	f.after("customer.subscription.deleted", pro("sub_1", "canceled").with("customer", id))
	f.checkOut("/checkout?plan=pro")

	f.after("customer.subscription.created", pro("sub_2", "active").with("customer", "cus_made_by_hand"))
	require.Equal(t, http.StatusConflict, f.post("/checkout?plan=pro", "secret").Code)
}

func TestSuccessPageShowsThePlanBeforeItsEventArrives(t *testing.T) {
	f := newFixture(t)
	page := func() string {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/thanks", nil)
		r.SetBasicAuth("", "secret")
		f.routes.ServeHTTP(w, r)
		return w.Body.String()
	}
	require.Equal(t, http.StatusUnauthorized, f.serve("GET", "/thanks", "").Code)
	require.Contains(t, page(), "Your plan is free")

	id := f.checkOut("/checkout?plan=pro").Get("customer")
	f.sim.Emit("customer.subscription.created", pro("sub_1", "active").with("customer", id))
	require.Contains(t, page(), "Your plan is pro")

	f.sim.Emit("customer.subscription.deleted", pro("sub_1", "canceled").with("customer", id))
	f.syncWait = 0
	require.Contains(t, page(), "Your plan is pro", "with no time to read, it shows the stored plan")
}
