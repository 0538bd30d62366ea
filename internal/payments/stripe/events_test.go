package stripe

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"
)

var testSecrets = []string{"whsec_old", "whsec_new"}

func sign(body, secret string, offset time.Duration) string {
	payload := &webhook.UnsignedPayload{Payload: []byte(body), Secret: secret, Timestamp: time.Now().Add(offset)}
	return webhook.GenerateTestSignedPayload(payload).Header
}

func parse(body, signature string) (Event, error) {
	if err := VerifySignature([]byte(body), signature, testSecrets, time.Now()); err != nil {
		return Event{}, err
	}
	return ParseEvent([]byte(body))
}

// https://github.com/frain-dev/convoy/pull/2392
// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/3326
func TestVerifySignature_CoversRawBody(t *testing.T) {
	const body = `{ "id" : "evt_1", "api_version":"2023-10-16",
		"data":{"object":{"id":"pi_1","object":"payment_intent","description":"caf\u00e9 \u2028"}}}  `
	want := Event{ID: "evt_1", APIVersion: APIVersion, Object: "pi_1", PaymentIntent: "pi_1", Body: []byte(body)}
	for _, secret := range testSecrets {
		event, err := parse(body, sign(body, secret, 0))
		require.NoError(t, err)
		require.Equal(t, want, event)
	}

	for name, signature := range map[string]string{
		"missing":          "",
		"malformed":        "t=x,v1=zz",
		"wrong secret":     sign(body, "whsec_other", 0),
		"old scheme":       strings.Replace(sign(body, "whsec_new", 0), "v1=", "v0=", 1),
		"reformatted body": sign(strings.TrimSpace(body), "whsec_new", 0),
		"expired":          sign(body, "whsec_new", -6*time.Minute),
		"postdated":        sign(body, "whsec_new", 6*time.Minute),
		"decoy timestamp":  "t=1," + sign(body, "whsec_new", 24*time.Hour),
	} {
		_, err := parse(body, signature)
		require.ErrorIs(t, err, ErrSignature, name)
	}
}

func TestParseEvent_RejectsMalformedBody(t *testing.T) {
	for _, body := range []string{"", "{", "null", "[]"} {
		_, err := parse(body, sign(body, "whsec_new", 0))
		require.Error(t, err, body)
		require.NotErrorIs(t, err, ErrSignature, body)
	}
}

// https://github.com/stripe/stripe-go/issues/1333
func TestParseEvent_AcceptsOtherAPIVersions(t *testing.T) {
	const body = `{"id":"evt_1","api_version":"2015-02-18","request":"req_1",
		"data":{"object":{"id":"ch_1","object":"charge",
		"payment_intent":"pi_1","amount":"36.00","refunds":7,
		"metadata":{"operation":"op","order_id":"ord_1","payment_id":"pay_1","installation":"a"}}}}`
	event, err := parse(body, sign(body, "whsec_new", 0))
	require.NoError(t, err)
	require.True(t, event.VersionMismatch())
	require.Equal(t, "pi_1", event.PaymentIntent)
	require.EqualValues(t, "op", event.Operation)
	require.Equal(t, "ord_1", event.Order)
	require.Equal(t, "pay_1", event.Payment)
	require.Equal(t, "a", event.Installation)
}
