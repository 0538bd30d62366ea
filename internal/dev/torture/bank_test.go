//go:build slow

package torture

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The bank's page is visited, and what is decided there is what the judge expects.
func TestShoppersGoToTheBank(t *testing.T) {
	t.Parallel()
	r := calm(t, 1)
	state := map[*purchase]string{}
	for _, wants := range []struct {
		card, atBank string
		browser      bool
		ends         string
	}{{bankCard, approves, true, "paid"}, {bankCard, approves, false, "paid"}, {bankCard, refuses, true, "payment_failed"}, {bankCard, leaves, true, "payment_failed"},
		{bankDeclinedCard, approves, false, "payment_failed"}} {
		i := r.book.number()
		rnd := r.draw(uint64(i))
		p := r.purchase(i, rnd)
		p.Held, p.Card, p.AtBank, p.Browser, p.Paying = false, wants.card, wants.atBank, wants.browser, false
		r.book.enter(p)
		state[p] = wants.ends
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		if p.Browser {
			r.buyAsBrowser(ctx, p, rnd)
		} else {
			r.buyAsProgram(ctx, p, rnd)
		}
		cancel()
		require.Equal(t, wants.ends == "paid", p.Paying, "%+v", p)
		require.False(t, p.Open && p.Paying)
	}
	// The storm may have ended with the database.
	require.NoError(t, r.w.Postgres.Shutdown(t.Context(), syscall.SIGQUIT))
	require.NoError(t, r.letTimePass(t.Context()))
	require.NoError(t, r.drain(t.Context()))
	orders, err := r.orders(t.Context())
	require.NoError(t, err)
	for p, ends := range state {
		require.Equal(t, ends, orders[p.Email][0].State, "%+v", p)
	}
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
}
