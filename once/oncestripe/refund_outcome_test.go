package oncestripe

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
)

// refundIDs returns the refunds of the scenario's payment that have not failed, oldest first.
func (s *scenario) refundIDs() (ids []string) {
	for _, refund := range s.sim.Refunds() {
		if refund.PaymentIntent == s.intent {
			ids = append(ids, refund.Refund)
		}
	}
	return ids
}

func (s *scenario) changeRefund(id, change string) {
	s.t.Helper()
	url := s.sim.URL + "/_sim/refunds/default/" + id
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, url, strings.NewReader(change))
	require.NoError(s.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := s.sim.HTTPClient().Do(request)
	require.NoError(s.t, err)
	require.NoError(s.t, response.Body.Close())
	require.Less(s.t, response.StatusCode, 300)
}

// refundAs refunds $1 of the scenario's payment in the name of an operation.
func (s *scenario) refundAs(operation string) {
	s.t.Helper()
	_, err := s.sim.API.Refunds.New(&stripe.RefundParams{
		PaymentIntent: &s.intent, Amount: stripe.Int64(100), Metadata: map[string]string{MetadataOperation: operation},
	})
	require.NoError(s.t, err)
}

func TestRefund_ReportsItsCurrentStatus(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	for _, test := range []struct {
		change  string
		outcome once.Outcome
		cause   string
	}{
		{`{"status":"succeeded"}`, once.Succeeded, ""},
		{`{"status":"failed","failure_reason":"lost_or_stolen_card"}`, once.Failed, "reported lost or stolen"},
		{`{"status":"canceled"}`, once.Failed, "canceled in Stripe"},
	} {
		s.subtest(test.change, paid, func(t *testing.T, s *scenario) {
			s.sim.FailNext(createRefund, "drop_after")
			s.run()
			id := s.refundIDs()[0]
			s.changeRefund(id, `{"status":"pending"}`)
			s.replyNext("GET /v1/refunds", emptyListReply) // as if the first request arrived just after the list
			require.Equal(t, ReasonProcessing, s.run().Reason, "the replayed response still says succeeded")

			s.changeRefund(id, test.change)
			op := s.run()
			require.Equal(t, test.outcome, op.Outcome)
			require.Contains(t, op.Error, test.cause)
			require.Equal(t, id, op.ProviderRef)
		})
	}

	s.subtest("behind a later refund with a copy of its metadata", paid, func(t *testing.T, s *scenario) {
		s.sim.FailNext(createRefund, "error_500_with_effect")
		s.run()
		s.refundAs(string(s.key))
		s.listOneByOne()
		require.True(t, s.run().Succeeded())
		require.Equal(t, s.refundIDs()[0], s.get().ProviderRef)
	})
}

func TestRefund_SucceedsOnlyForWhatWasRequested(t *testing.T) {
	t.Parallel()
	var calls []RefundParams
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, _ string) (err error) {
		for _, p := range calls {
			_, err = c.Refund(ctx, op, p)
		}
		return cmp.Or[error](err, &once.SnoozeError{Reason: "refunded"})
	})
	refund := func(s *scenario, params ...RefundParams) once.Reason {
		calls = params
		return s.run().Reason
	}
	of := func(s *scenario, amount int64) RefundParams {
		return RefundParams{PaymentIntent: s.intent, Amount: amount}
	}
	require.Equal(t, once.ReasonInvalidParams, refund(s, RefundParams{Amount: 500}))

	s.subtest("the remainder ignores Amount", paid, func(t *testing.T, s *scenario) {
		for _, amount := range []int64{100, 200} {
			p := RefundParams{PaymentIntent: s.intent, Amount: amount, Remainder: true}
			require.EqualValues(t, "refunded", refund(s, p))
		}
		require.EqualValues(t, 1800, s.sim.Refunds()[0].Amount)
	})
	s.subtest("another amount", paid, func(t *testing.T, s *scenario) {
		s.sim.FailNext(createRefund, "drop_after")
		refund(s, of(s, 500))
		require.Equal(t, ReasonAmountMismatch, refund(s, of(s, 600)))
	})
	otherPayment := of(s, 500)
	s.subtest("another payment", paid, func(t *testing.T, s *scenario) {
		refund(s, of(s, 500))
		require.Equal(t, once.ReasonInvalidParams, refund(s, otherPayment))
	})
	s.subtest("a smaller refund after a refusal", paid, func(t *testing.T, s *scenario) {
		require.Equal(t, once.ReasonInvalidParams, refund(s, of(s, 1801), of(s, 500)))
	})
	s.subtest("a retry within the run", paid, func(t *testing.T, s *scenario) {
		s.sim.FailNext(createRefund, "drop_after")
		require.EqualValues(t, "refunded", refund(s, of(s, 500), of(s, 500)))
		require.Len(t, s.refundIDs(), 1)
	})
}

func TestRefund_EndsOnlyAfterAnErrorThatIsARefusal(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	const sent = `\d+ \w+`
	for _, test := range []struct {
		reply  cannedReply
		state  once.State
		marker string
	}{
		{errorReply(400, nil, `"code":"charge_disputed"`), once.Done, "ended charge_disputed"},
		{errorReply(400, nil, `"message":"Your Stripe balance is low."`), once.Done, "ended balance_insufficient"},
		{errorReply(400, nil, `"param":"amount"`), once.Done, "ended invalid_amount"},
		{errorReply(402, executedHeader, `"code":"new"`), once.Done, "ended new"},
		{errorReply(400, replayedHeader, `"message":"No."`), once.Done, "ended refund_refused"},
		{errorReply(400, nil, `"code":"parameter_unknown"`), once.Stuck, sent},
		{errorReply(500, replayedHeader, `"type":"api_error"`), once.Waiting, sent},
	} {
		s.subtest(test.reply.body, paid, func(t *testing.T, s *scenario) {
			if test.reply.header != nil { // a stored response uses up the key
				params := stripe.Params{IdempotencyKey: new(s.key.Call("refund"))}
				_, err := s.sim.API.Customers.New(&stripe.CustomerParams{Params: params})
				require.NoError(t, err)
			}
			s.replyNext(createRefund, test.reply)
			op := s.run()
			require.Equal(t, test.state, op.State)
			require.Equal(t, test.state == once.Done, op.Outcome == once.Failed)
			require.Regexp(t, "^"+test.marker+"$", s.marker())
		})
	}
}

func TestRefund_IsAbandonedOnlyWithProofThatItHadNoEffect(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	const update = "POST /v1/payment_intents"
	for name, test := range map[string]struct {
		fault, request string
		reply          cannedReply
		want           once.State
	}{
		"the key is in use":       {"drop_before", update, keyInUseReply, once.Waiting},
		"the marker is forbidden": {"drop_before", update, errorReply(403, nil, `"message":"No."`), once.Stuck},
		"the metadata is full":    {"drop_before", update, errorReply(400, nil, `"param":"metadata"`), once.Waiting},
		"the replay is unavailable": {
			"error_500_without_effect", createRefund, errorReply(503, nil, `"type":"api_error"`), once.Waiting,
		},
		"the replay is a refusal": {
			"error_500_without_effect", createRefund, errorReply(400, replayedHeader, `"code":"new"`), once.Done,
		},
	} {
		s.subtest(name, paid, func(t *testing.T, s *scenario) {
			s.sim.FailNext(createRefund, test.fault)
			s.run()
			s.replyNext(test.request, test.reply)
			op := s.abandon()
			require.Equal(t, test.want, op.State)
			require.Equal(t, test.want == once.Done, op.Outcome == once.Canceled)
			require.Empty(t, s.refundIDs())
		})
	}
}

func TestRefund_RemovesOnlyTheSentMarkersOfListedRefunds(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	recent, old := fmt.Sprint(s.Now().Unix()), fmt.Sprint(s.Now().Add(-21*time.Hour).Unix())
	s.setMetadata(map[string]string{markerName("listed"): old, markerName("lost"): old, markerName("ended"): "ended"})
	s.refundAs("listed")
	s.refundAs("ended")
	require.True(t, s.run().Succeeded())
	require.Equal(t, map[string]string{
		markerName("lost"): old, markerName("ended"): "ended", markerName(string(s.key)): s.marker(),
	}, s.metadata())

	s.subtest("waits for room only behind a recent marker", paid, func(t *testing.T, s *scenario) {
		s.addMarkers(49, old)
		s.setMetadata(map[string]string{"shipped_at": recent})
		require.Equal(t, ReasonMetadataFull, s.run().Reason)
		s.addMarkers(1, recent)
		require.Equal(t, ReasonProviderBusy, s.run().Reason)
	})
	s.subtest("needs no more room for a retry", paid, func(t *testing.T, s *scenario) {
		s.addMarkers(49, "ended")
		s.sim.FailNext(createRefund, "rate_limit")
		s.run()
		require.True(t, s.run().Succeeded())
	})
}
