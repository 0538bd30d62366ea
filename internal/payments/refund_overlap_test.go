package payments_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/alerts"
)

// The stories share a database, so that one order's alert would be seen to hide another's.
func TestRefund_WarnsOfARefundMadeInStripeWhileItWasUnfinished(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	var want []int64
	stories := map[int64]string{}
	for story, warns := range map[string]bool{
		"request lost stripe sync":                true,
		"request lost stripe run wait sync":       true,
		"request denied stripe sync":              true,
		"request denied stripe retry sync":        true,
		"request wait stripe wait run sync":       true,
		"request denied stripe sync dismiss sync": false,
		"request denied abandon stripe sync":      false,
		"request denied stripe abandon sync":      false,
		"request denied stripe fail sync":         false,
		"request denied all sync":                 false,
		"request run stripe sync":                 false,
		"request denied retry wait stripe sync":   false,
		"stripe wait request denied retry sync":   false,
		"stripe wait stripe sync":                 false,
		"backup request run restore stripe sync":  false,
	} {
		order := f.Paid()
		stories[order.ID] = story
		var (
			key     once.Key
			remote  string
			restore func()
		)
		for step := range strings.FieldsSeq(story) {
			switch step {
			case "request":
				key = f.RequestRefund(order, "rfd_"+orders.NewToken(), 1000)
			case "lost":
				f.LoseResponse(key, pt.CreateRefund)
			case "denied":
				f.Fault("permission_denied", pt.CreateRefund, 1)
				require.Equal(t, once.Stuck, f.Run(key).State)
			case "run":
				f.Succeed(key)
			case "retry":
				require.True(t, f.Retry(key).Succeeded())
			case "abandon":
				require.Equal(t, once.Canceled, f.Abandon(key).Outcome)
			case "stripe":
				remote = f.RefundInStripe(f.IntentID(order), 1000)
			case "all":
				f.RefundInStripe(f.IntentID(order), 3600)
			case "fail":
				f.SetRefundStatus(remote, "failed", "unknown")
			case "wait":
				f.Advance(time.Minute)
			case "sync":
				require.NoError(t, f.Service.SyncIntent(t.Context(), f.IntentID(order)))
			case "dismiss":
				_, found, err := alerts.Dismiss(t.Context(), f.Pool, "refund_possibly_repeated:"+order.SubjectID())
				require.NoError(t, err)
				require.True(t, found)
			case "backup":
				restore = f.Backup()
			case "restore":
				restore()
			}
		}
		if warns {
			want = append(want, order.ID)
		}
	}

	f.Advance(365 * 24 * time.Hour)
	active, err := alerts.Active(t.Context(), f.Pool)
	require.NoError(t, err)
	var got []int64
	for _, a := range active {
		require.Equal(t, "refund_possibly_repeated", a.Condition())
		got = append(got, a.OrderID())
	}
	assert.ElementsMatch(t, want, got, "%v", stories)
}
