package stripe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseEvent_RejectsMalformedBody(t *testing.T) {
	for _, body := range []string{"", "{", "null", "[]"} {
		_, err := ParseEvent([]byte(body))
		require.Error(t, err, body)
	}
}

// https://github.com/stripe/stripe-go/issues/1333
func TestParseEvent_AcceptsOtherAPIVersions(t *testing.T) {
	const body = `{"id":"evt_1","api_version":"2015-02-18","request":"req_1",
		"data":{"object":{"id":"ch_1","object":"charge",
		"payment_intent":"pi_1","amount":"36.00","refunds":7,
		"metadata":{"operation":"op","order_id":"ord_1","payment_id":"pay_1","installation":"a"}}}}`
	event, err := ParseEvent([]byte(body))
	require.NoError(t, err)
	require.Equal(t, "2015-02-18", event.APIVersion)
	require.Equal(t, "pi_1", event.PaymentIntent)
	require.EqualValues(t, "op", event.Operation)
	require.Equal(t, "ord_1", event.Order)
	require.Equal(t, "pay_1", event.Payment)
	require.Equal(t, "a", event.Installation)
}
