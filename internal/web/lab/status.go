package lab

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"shop/internal/platform/fault"
	"shop/internal/platform/opstore"
	"shop/internal/verify"
	"shop/internal/web/httpx"
	views "shop/templates/lab"
)

const maxTriggeredFaults = 6

// statusFragment serves the part of the crash lab that lab.js polls.
func (l *lab) statusFragment(c *gin.Context) error {
	status, err := l.status(c.Request.Context())
	if err != nil {
		return err
	}
	return httpx.Render(c, http.StatusOK, views.CrashStatus(status))
}

func (l *lab) status(ctx context.Context) (s views.Status, err error) {
	armed, err := l.Faults.Armed()
	if err != nil {
		return s, err
	}
	for _, f := range armed {
		point, _ := fault.Find(f.Point)
		s.Armed = append(s.Armed, views.Fault{Mode: string(f.Mode), When: point.When})
	}

	var affected []once.Operation
	if s.Triggered, affected, err = l.triggeredFaults(ctx); err != nil {
		return s, err
	}
	if s.Recoveries, err = l.recoveries(ctx, affected); err != nil {
		return s, err
	}

	s.Active = len(s.Armed) > 0 || (len(s.Triggered) > 0 && time.Since(s.Triggered[0].At) < time.Minute)

	verified, err := verify.LoadStatus(ctx, l.Pool)
	s.InvariantsStale = verified.Error != ""
	for _, r := range verified.Report.Results {
		s.Invariants = append(s.Invariants, views.Invariant{
			Title: r.Title, OK: r.OK, Checked: r.Checked, Failed: r.Failed, Pending: r.Pending,
		})
	}
	return s, err
}

// triggeredFaults returns the latest faults, newest first, and the operations that they affected.
func (l *lab) triggeredFaults(ctx context.Context) ([]views.TriggeredFault, []once.Operation, error) {
	recent, err := l.Faults.Recent()
	if err != nil || len(recent) == 0 {
		return nil, nil, err
	}
	recent = recent[max(0, len(recent)-maxTriggeredFaults):]

	var keys []once.Key
	for _, f := range recent {
		keys = append(keys, once.Key(f.Operation))
	}
	affected, err := opstore.NewQueries(l.Pool).List(ctx, opstore.Filter{Keys: keys, Limit: len(keys)})
	if err != nil {
		return nil, nil, err
	}

	var faults []views.TriggeredFault
	for i, f := range slices.Backward(recent) {
		point, _ := fault.Find(f.Point)
		v := views.TriggeredFault{
			Fault: views.Fault{Mode: string(f.Mode), When: point.When},
			At:    f.At, Process: fmt.Sprintf("%s %d", f.Role, f.PID), Recovery: point.Recovery,
		}
		for _, op := range affected {
			if op.Key == keys[i] {
				v.Operation, v.OperationURL = title(op), "/admin/operations/"+string(op.Key)
			}
		}
		faults = append(faults, v)
	}
	return faults, affected, nil
}
