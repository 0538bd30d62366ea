package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/platform/alerts"
)

// A run of declines is declineRun of the latest declineSample charges, within declineWindow. It need not be unbroken,
// because a card tester finds valid cards too. One storefront address is throttled before it can cause one.
const (
	declineRun    = 20
	declineSample = 25
	declineWindow = 30 * time.Minute
)

// alertOnDeclines raises an alert if the latest charges, from any source, are a run of declines.
func alertOnDeclines(ctx context.Context, tx pgx.Tx) error {
	latest, err := onceadmin.NewQueries(tx).List(ctx,
		onceadmin.Filter{Kind: ChargeKind, State: once.Done, Limit: declineSample})
	if err != nil {
		return err
	}
	declined := 0
	for _, op := range latest {
		if op.Outcome == once.Declined && time.Since(*op.FinishedAt) < declineWindow {
			declined++
		}
	}
	if declined < declineRun {
		return nil
	}
	return alerts.Raise(ctx, tx, alerts.Alert{
		Code: "many_declines",
		Message: fmt.Sprintf("%d of the latest %d charges were declined. Review recent orders for card testing, "+
			"a leaked API key or a Radar rule that blocks too much.", declined, len(latest)),
	})
}
