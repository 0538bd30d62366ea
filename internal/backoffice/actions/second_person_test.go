package actions_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/gin-gonic/gin"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/web/admin"
	"shop/internal/web/httpx"
)

func init() { gin.SetMode(gin.ReleaseMode) } // before any test makes a router

func twoPeople(t *testing.T) *world {
	return newWorld(t, actions.Config{SecondPersonAbove: map[string]int64{"usd": 1000}})
}

// formFor signs somebody in at the dashboard, and returns what the form of an action
// on an operation says to them each time it is opened.
func (w *world) formFor(who auth.Actor, name actions.Name, key operations.Key) func() string {
	w.t.Helper()
	k, router, people := httpx.NewKit(quiet, false), gin.New(), auth.NewStore(w.pool)
	router.ContextWithFallback = true
	admin.Register(router.Group("/admin", httpx.Identify), k, admin.Config{}, admin.Deps{Pool: w.pool, Ops: w.ops, Orders: w.orders, Access: people, Actions: w.actions, Log: quiet})
	get := func(path string, cookies ...*http.Cookie) *http.Response {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		for _, c := range cookies {
			r.AddCookie(c)
		}
		answer := httptest.NewRecorder()
		router.ServeHTTP(answer, r)
		return answer.Result()
	}
	require.NoError(w.t, people.AddLink(context.Background(), "letmein", who.ID, time.Hour))
	signedIn := get("/admin/sign-in?token=letmein").Cookies()
	return func() string {
		w.t.Helper()
		resp := get("/admin/operations/"+string(key)+"/actions/"+string(name), signedIn...)
		require.Equal(w.t, http.StatusOK, resp.StatusCode)
		doc, err := goquery.NewDocumentFromReader(resp.Body)
		require.NoError(w.t, err)
		return doc.Find("form.act").Text()
	}
}

func TestALargeRefundTakesTwoPeople(t *testing.T) {
	t.Parallel()
	w := twoPeople(t)
	ctx := context.Background()
	order, charge := w.paid()
	require.Greater(t, order.Total.Amount, int64(2500))
	require.True(t, w.may(charge.Key, actions.Refund, ada).SecondPerson)

	// What the form says and what is done are the same, to the cent.
	form := w.formFor(ada, actions.Refund, charge.Key)
	const nothingYet = "Nothing happens before another operator approves it"
	require.Contains(t, form(), "Up to $10.00 moves at once")
	small := ask(actions.Refund, charge.Key, ada)
	small.Amount = 600
	require.False(t, w.do(small).Waiting, "a small one is done at once")
	require.Contains(t, form(), "Up to $4.00 moves at once")
	require.NotContains(t, form(), nothingYet)
	split := ask(actions.Refund, charge.Key, ada)
	split.Amount = 401
	require.True(t, w.do(split).Waiting, "the second small one makes a large one")
	rest := ask(actions.Refund, charge.Key, ada)
	rest.Amount = 400
	require.False(t, w.do(rest).Waiting)
	require.Contains(t, form(), nothingYet)
	require.NotContains(t, form(), "at once")

	r := ask(actions.Refund, charge.Key, ada)
	r.Amount = 1500
	require.True(t, w.do(r).Waiting)
	require.True(t, w.do(r).Waiting, "the same form is the same request")
	w.drain()
	require.Equal(t, 1000, w.count(`SELECT sum(amount) FROM refunds`), "nothing happens before somebody else agrees")
	open, err := w.actions.Waiting(ctx, actions.WaitingAfter{}, 10)
	require.NoError(t, err)
	require.Len(t, open, 2)

	_, err = w.actions.Decide(ctx, r.ID, ada, true, "looks fine to me", "")
	require.Equal(t, apperr.Forbidden, apperr.KindOf(err), "nobody approves what they asked for")
	_, err = w.actions.Decide(ctx, r.ID, vic, true, "x", "")
	require.Equal(t, apperr.Forbidden, apperr.KindOf(err))
	_, err = w.actions.Decide(ctx, r.ID, bob, true, " ", "")
	require.Equal(t, apperr.Invalid, apperr.KindOf(err))
	_, err = w.actions.Decide(ctx, "act_nothing", bob, true, "x", "")
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
	res, err := w.actions.Decide(ctx, r.ID, bob, true, "checked the ticket", "")
	require.NoError(t, err)
	require.Equal(t, "Ada", res.Entry.ActorName)
	require.Contains(t, string(res.Entry.After), `"approved_by": "Bob"`)
	_, err = w.actions.Decide(ctx, split.ID, ada, false, "not needed any more", "")
	require.NoError(t, err, "one may take back what one asked for")
	w.drain()
	require.Equal(t, 2500, w.count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))
	require.True(t, w.do(r).Repeat, "the form that asked for it is spent")
	require.True(t, w.do(split).Waiting, "and so is the one that was rejected")
	w.drain()
	require.Equal(t, 2500, w.count(`SELECT sum(amount) FROM refunds`))
	w.requireMovedOnce()
}

// Many who decide at once: it is done one time, by one of them.
func TestApprovingRaces(t *testing.T) {
	t.Parallel()
	for range 4 {
		w := twoPeople(t)
		_, charge := w.paid()
		r := ask(actions.Refund, charge.Key, ada)
		r.Amount = 1500
		require.True(t, w.do(r).Waiting)
		var wg sync.WaitGroup
		errs := make([]error, 8)
		for i := range errs {
			who := auth.Actor{ID: bob.ID + string(rune('a'+i)), Name: "Bob", Role: auth.Operator}
			wg.Go(func() { _, errs[i] = w.actions.Decide(context.Background(), r.ID, who, i%2 == 0, "decided", "") })
		}
		wg.Wait()
		decided := 0
		approved := false
		for i, err := range errs {
			if err == nil {
				decided++
				approved = i%2 == 0
				continue
			}
			require.Equal(t, apperr.Conflict, apperr.KindOf(err), err)
		}
		require.Equal(t, 1, decided)
		w.drain()
		refunds := 0
		if approved {
			refunds = 1
		}
		require.Equal(t, refunds, w.count(`SELECT count(*) FROM refunds`))
		w.requireMovedOnce()
	}
}

// What was safe when it was asked for may not be any more when it is approved.
func TestApprovingAsksAgainWhetherItIsSafe(t *testing.T) {
	t.Parallel()
	w := twoPeople(t)
	ctx := context.Background()
	order, charge := w.paid()
	var waiting []actions.Request
	for range 2 {
		r := ask(actions.Refund, charge.Key, ada)
		r.Amount = order.Total.Amount
		require.True(t, w.do(r).Waiting)
		waiting = append(waiting, r)
		// What is asked for cannot be asked for again while it can be approved.
		require.Contains(t, w.may(charge.Key, actions.Refund, bob).WhyNot, "It waits for a second person")
		w.exec(`UPDATE action_requests SET requested_at = requested_at - interval '25 hours'`)
	}
	w.exec(`UPDATE action_requests SET requested_at = clock_timestamp()`)
	_, err := w.actions.Decide(ctx, waiting[0].ID, bob, true, "fine", "")
	require.NoError(t, err)
	_, err = w.actions.Decide(ctx, waiting[1].ID, bob, true, "fine", "")
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "all of it is on its way back")
	asked, err := w.actions.Asked(ctx, waiting[1].ID)
	require.NoError(t, err)
	require.Equal(t, "open", asked.State, "what failed has not been decided")
	_, err = w.pool.Exec(ctx, `UPDATE action_requests SET requested_at = requested_at - interval '25 hours'`)
	require.NoError(t, err)
	_, err = w.actions.Decide(ctx, waiting[1].ID, bob, true, "fine", "")
	require.ErrorContains(t, err, "more than 24 hours")
	require.ErrorContains(t, w.actions.MayApprove(ctx, ada, actions.Refund, ada.ID, time.Now().Add(-25*time.Hour)), "more than 24 hours",
		"whoever asked is not sent to look for somebody else")
	undecided, err := w.actions.Waiting(ctx, actions.WaitingAfter{}, 10)
	require.NoError(t, err)
	require.Len(t, undecided, 1)
	require.True(t, undecided[0].Late)
	w.drain()
	w.requireMovedOnce()
}
