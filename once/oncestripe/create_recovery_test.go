package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
)

// reasonCreated is why the operation of a creator waits after Create has succeeded.
const reasonCreated once.Reason = "created"

// creator is a scenario whose handler calls Create in every run, and keeps the results.
type creator struct {
	*scenario
	params CreateParams
	object Object
	err    error
}

func newCreator(t *testing.T, p CreateParams) *creator {
	t.Parallel()
	cr := &creator{params: p}
	cr.scenario = start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		cr.object, cr.err = c.Create(ctx, op, cr.params)
		return cmp.Or[error](cr.err, &once.SnoozeError{Reason: reasonCreated})
	})
	cr.sim.TopUp(100_000, "usd")
	return cr
}

// createdJSON returns the object of the step with the given name, as Stripe would show it.
func (s *scenario) createdJSON(name, fields string) string {
	return fmt.Sprintf(`{"id":"obj_1","object":"any","metadata":{%q:%q},%s}`,
		MetadataReference, s.key.Call(name), fields)
}

func TestCreate_ChangesItsKeyOnlyAfterAStoredRefusal(t *testing.T) {
	cr := newCreator(t, transferOf(500))
	const conflict = `"type":"idempotency_error"`
	for name, test := range map[string]struct {
		reply cannedReply
		want  string // the generation that is sent a day later, or "" if the first may still take effect
	}{
		"refusal":           {errorReply(400, executedHeader, `"code":"new"`), "-2"},
		"replayed refusal":  {errorReply(404, replayedHeader, `"code":"new"`), "-2"},
		"invalid request":   {errorReply(400, nil, `"code":"parameter_unknown"`), "-1"},
		"500":               {errorReply(500, executedHeader, `"type":"api_error"`), ""},
		"replayed 500":      {errorReply(500, replayedHeader, `"type":"api_error"`), ""},
		"conflict":          {errorReply(400, executedHeader, conflict), ""},
		"replayed conflict": {errorReply(400, replayedHeader, conflict), ""},
		"key in use":        {keyInUseReply, ""},
		"no ID":             {okReply(`{}`), ""},
	} {
		cr.subtest(name, held, func(t *testing.T, s *scenario) {
			s.replyNext(createTransfer, test.reply)
			require.NotEqual(t, reasonCreated, s.run().Reason)
			s.Advance(25 * time.Hour)
			var keys string
			s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
				keys += r.Header.Get("Idempotency-Key")
				return next.RoundTrip(r)
			})
			if op := s.run(); test.want == "" {
				require.Equal(t, once.ReasonKeyExpired, op.Reason)
				require.Empty(t, keys)
			} else {
				require.Equal(t, reasonCreated, op.Reason)
				require.Equal(t, s.key.Call("transfers")+test.want, keys)
			}
		})
	}
}

func TestCreate_IsSentWithConsentForOneKeyWindow(t *testing.T) {
	s := creating(t, transferOf(500))
	s.sim.FailNext(createTransfer, "error_500_without_effect")
	s.run()
	s.Advance(25 * time.Hour)
	s.run()
	s.sim.FailNext(createTransfer, "error_500_without_effect")
	require.Equal(t, once.Waiting, s.operate(onceadmin.Commands.Retry, s.consent()).State)
	s.Advance(25 * time.Hour)
	require.Equal(t, once.ReasonKeyExpired, s.run().Reason, "the consent does not cover the new 500")
}

func TestCreate_SendsNothingIfItsLastWriteRevealsAnAbandon(t *testing.T) {
	s := creating(t, transferOf(500))
	s.sim.TopUp(500, "usd")
	s.Exec(`
		CREATE FUNCTION abandon() RETURNS trigger LANGUAGE plpgsql
			AS 'BEGIN NEW.cancel_requested = true; RETURN NEW; END';
		CREATE TRIGGER abandon BEFORE UPDATE ON operations
			FOR EACH ROW WHEN (NEW.checkpoint ? 'create:transfers') EXECUTE FUNCTION abandon()`)
	s.Drain()
	require.Equal(t, once.Canceled, s.get().Outcome)
	require.Empty(t, s.sim.Transfers())
}

func TestCreate_SendsNothingUntilItHasReadTheWholeList(t *testing.T) {
	cr := newCreator(t, transferOf(500))
	for _, reply := range []cannedReply{
		okReply(`{"object":"balance"}`),
		okReply(`{"object":"list","data":{}}`),
		errorReply(400, executedHeader, `"code":"new"`),
	} {
		cr.replyNext("GET /v1/transfers", reply)
		require.Equal(t, once.Stuck, cr.run().State, reply.body)
		e, ok := errors.AsType[*Error](cr.err)
		require.False(t, ok && e.Executed, "a refused list does not prove that there is no object")
	}
	require.Empty(t, cr.sim.Transfers())

	cr.sim.FailNext(createTransfer, "error_500_with_effect")
	cr.run()
	cr.subtest("a later transfer of the group", held, func(t *testing.T, s *scenario) {
		require.Equal(t, reasonCreated, s.run().Reason)
		require.Len(t, s.sim.Transfers(), 2)
	})
	cr.listOneByOne()
	require.Equal(t, cr.sim.Transfers()[0].ID, cr.run().ProviderRef)
}

// Search results lag, so they cannot replace the list.
func TestCreate_SearchesOnlyForALateCustomerThatIsNotListed(t *testing.T) {
	cr := newCreator(t, customer)
	cr.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if r.URL.Path == "/v1/customers/search" {
			t.Error("searched for the customer")
		}
		return next.RoundTrip(r)
	})
	cr.sim.FailNext("POST /v1/customers", "drop_after")
	cr.run()
	cr.Advance(72 * time.Hour)
	cr.sim.FailNext("GET /v1/customers", "rate_limit")
	require.Empty(t, cr.run().ProviderRef)
	require.Equal(t, reasonCreated, cr.run().Reason)
}

func TestCreate_ReturnsTheObjectsCurrentState(t *testing.T) {
	cr := newCreator(t, transferOf(500))
	const retrieve = "GET /v1/transfers/obj_1"
	cr.replyNext(createTransfer, cannedReply{200, replayedHeader, cr.createdJSON("transfers", `"status":"pending"`)})
	cr.replyNext(retrieve, okReply(cr.createdJSON("transfers", `"status":"failed"`)))
	require.Equal(t, reasonCreated, cr.run().Reason)
	require.Equal(t, "failed", cr.object.Status, "a replayed response is out of date")

	for _, deleted := range []cannedReply{
		okReply(`{"id":"obj_1","object":"any","deleted":true}`), errorReply(404, nil, `"code":"resource_missing"`),
	} {
		cr.replyNext(retrieve, deleted)
		require.Equal(t, reasonCreated, cr.run().Reason, deleted.body)
		require.Equal(t, "obj_1", cr.object.ID)
	}

	cr.abandon()
	require.NoError(t, cr.err, "an Abandon does not undo the step")
	require.Equal(t, "obj_1", cr.object.ID)
	require.Empty(t, cr.sim.Transfers())
}

func TestCreate_ComparesAListedObjectWithItsParams(t *testing.T) {
	cr := newCreator(t, transferOf(500))
	for fields, want := range map[string]once.Reason{
		`"amount":500,"currency":"eur"`:    ReasonAmountMismatch,
		`"amount":501,"currency":"usd"`:    ReasonAmountMismatch,
		`"transfer_group":null`:            ReasonUnlistedObject,
		`"destination":"acct_2"`:           reasonCreated,
		`"transfer_group":{"id":"nested"}`: reasonCreated,
	} {
		cr.subtest(fields, held, func(t *testing.T, s *scenario) {
			list := `{"object":"list","data":[` + s.createdJSON("transfers", fields) + `]}`
			s.replyNext("GET /v1/transfers", okReply(list))
			require.Equal(t, want, s.run().Reason)
			require.Equal(t, "obj_1", s.get().ProviderRef)
		})
	}
}
