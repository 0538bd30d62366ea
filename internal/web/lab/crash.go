package lab

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/fault"
	"shop/internal/web/httpx"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// stripeFaults are the simulator's misbehaviours that the page offers.
var stripeFaults = []views.CrashStripe{
	{Kind: "html_502_with_effect", Says: "Charges, but a gateway answers 502"},
	{Kind: "drop_after", Says: "Charges, then the line is dead"},
	{Kind: "error_500_with_effect", Says: "Charges, but says 500"},
	{Kind: "broken_json", Says: "Charges, with an answer nobody can read"},
	{Kind: "slow_after", Says: "Charges, and answers too late"},
	{Kind: "unavailable", Says: "Does nothing and says 503"},
	{Kind: "rate_limit", Says: "Says 429"},
}

func (l *lab) crash(c *gin.Context, status int, notice ui.Notice) error {
	view, err := l.crashView(c.Request.Context())
	if err != nil {
		return err
	}
	view.Notice = notice
	return httpx.Render(c, status, views.CrashPage(view))
}

// live is the moving part alone.
func (l *lab) live(c *gin.Context) error {
	view, err := l.crashView(c.Request.Context())
	if err != nil {
		return err
	}
	return httpx.Render(c, http.StatusOK, views.CrashLive(view))
}

// shownStrikes is how many of the last strikes are listed.
const shownStrikes = 6

func (l *lab) crashView(ctx context.Context) (views.CrashView, error) {
	view := views.CrashView{Shell: l.shell(), Lease: l.Ops.LeaseTTL(), Groups: groups()}
	if l.StripeURL != "" {
		view.Stripe, view.StripeURL = stripeFaults, l.StripeURL
	}
	armed, err := l.Faults.Armed()
	if err != nil {
		return view, err
	}
	for _, f := range armed {
		view.Armed = append(view.Armed, views.CrashArmed{Where: where(f.Point), Mode: string(f.Mode)})
	}
	struck, err := l.Faults.Recent()
	if err != nil {
		return view, err
	}
	keys := []operations.Key{}
	for i := len(struck) - 1; i >= 0 && len(view.Struck) < shownStrikes; i-- {
		s := struck[i]
		place, _ := fault.Find(s.Point)
		view.Struck = append(view.Struck, views.CrashStruck{At: s.At, Where: place.When, Cut: place.Recovery,
			Mode: string(s.Mode), Role: s.Role, PID: s.PID})
		keys = append(keys, operations.Key(s.Operation))
	}
	found, err := l.Ops.Queries().List(ctx, operations.Filter{Keys: keys, Limit: shownStrikes})
	if err != nil {
		return view, err
	}
	for i, key := range keys {
		if at := slices.IndexFunc(found, func(op operations.Operation) bool { return op.Key == key }); at >= 0 {
			view.Struck[i].Operation, view.Struck[i].URL = title(found[at]), "/admin/operations/"+string(key)
		}
	}
	view.Moving = len(armed) > 0 || (len(struck) > 0 && time.Since(struck[len(struck)-1].At) < time.Minute)
	if view.Recovered, err = l.recovered(ctx, found); err != nil {
		return view, err
	}
	view.Score, view.ScoreNote = l.score.look(ctx, l.Sources)
	return view, nil
}

func where(point string) string {
	place, _ := fault.Find(point)
	return place.When
}

// arm sets the fault that the form names.
func (l *lab) arm(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	f := fault.Fault{Point: form.Get("point"), Mode: fault.Mode(form.Get("mode"))}
	switch f.Mode {
	case fault.Delay:
		f.For = 3 * time.Second
	case fault.Freeze:
		f.For = l.Ops.LeaseTTL() + 2*time.Second // past the lease, so that it wakes up with an old fence
	}
	if err := f.Validate(); err != nil {
		return apperr.New(apperr.Invalid, "This fault cannot be armed: %s.", err)
	}
	if err := l.Faults.Arm(f); err != nil {
		return err
	}
	return httpx.SeeOther(c, "/lab/break")
}

func (l *lab) disarm(c *gin.Context) error {
	if err := l.Faults.Disarm(); err != nil {
		return err
	}
	return httpx.SeeOther(c, "/lab/break")
}
