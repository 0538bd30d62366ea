package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	pt "shop/internal/payments/paymentstest"
)

func TestCharge_AlertsOnARunOfDeclines(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	decline := func(n int) (alerts int) {
		for range n {
			_, key := f.Place(pt.Declined)
			f.Run(key)
		}
		return f.Count(`SELECT count(*) FROM alerts WHERE code = 'many_declines'`)
	}
	require.Zero(t, decline(10), "as many as one storefront address can cause")
	f.Paid()
	require.Equal(t, 1, decline(11), "one valid card does not hide the run")
}
