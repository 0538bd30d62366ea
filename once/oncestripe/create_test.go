package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
	"once/oncemigrate"
)

const createTransfer, version = "POST /v1/transfers", "2026-05-27.dahlia"

var customer = CreateParams{
	Name: "customers", APIVersion: version,
	Path: "/v1/customers", Params: Params{"email": "ada@example.com"}, ListBy: "email",
}

func transferOf(amount int) CreateParams {
	return CreateParams{
		Name: "transfers", APIVersion: version, Path: "/v1/transfers", ListBy: "transfer_group",
		Params: Params{
			"amount": fmt.Sprint(amount), "currency": "usd", "destination": "acct_1", "transfer_group": "order_1",
		},
	}
}

func creating(t *testing.T, p CreateParams) *scenario {
	t.Parallel()
	return start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Create(ctx, op, p)
		return err
	})
}

// retryAll gives an operator's retry, and runs the operation until it is done or stuck.
func (s *scenario) retryAll(given *onceadmin.Consent) once.Operation {
	s.t.Helper()
	require.NoError(s.t, onceadmin.NewCommands(s.Pool).Retry(s.t.Context(), s.get(), given))
	s.Drain()
	return s.get()
}

// See https://github.com/BasedHardware/omi/issues/7184.
func TestCreate_RetryAfterATopUpIsNotAReplay(t *testing.T) {
	s := creating(t, transferOf(500))
	backup := s.Backup()
	require.Equal(t, ReasonRequestRejected, s.run().Reason)
	require.Contains(t, s.retryAll(nil).Error, "balance_insufficient")

	s.Restore(backup) // both refusals are replayed
	s.sim.TopUp(2000, "usd")
	s.Drain()
	require.True(t, s.get().Succeeded())

	s.Restore(backup)
	s.Advance(72 * time.Hour)
	require.True(t, s.run().Succeeded())
	require.Len(t, s.sim.Transfers(), 1)
	require.Equal(t, s.sim.Transfers()[0].ID, s.get().ProviderRef)
}

func TestCreate_LetsTheHandlerDecideAfterARefusal(t *testing.T) {
	t.Parallel()
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Create(ctx, op, transferOf(500))
		if e, ok := errors.AsType[*Error](err); ok && e.Executed && e.Code == "balance_insufficient" {
			return once.Snooze(time.Hour)
		}
		return err
	})
	require.Equal(t, once.Waiting, s.run().State)
	s.sim.TopUp(500, "usd")
	require.True(t, s.run().Succeeded())
}

func TestCreate_NeedsConsentOnceAnUnknownRequestsKeyMayHaveExpired(t *testing.T) {
	s := creating(t, transferOf(500))
	s.sim.TopUp(2000, "usd")
	s.sim.FailNext(createTransfer, "error_500_without_effect")
	s.run()
	require.True(t, s.run().OutcomeUnknown, "the key is kept, so the 500 is replayed")
	s.Advance(25 * time.Hour)
	require.Equal(t, once.ReasonKeyExpired, s.run().Reason)
	require.Empty(t, s.sim.Transfers())

	require.True(t, s.retryAll(s.consent()).Succeeded())
	require.Len(t, s.sim.Transfers(), 1)
}

func TestCreate_KeepsItsKeyAfterAnErrorThatIsNotStored(t *testing.T) {
	s := creating(t, transferOf(500))
	s.sim.TopUp(2000, "usd")
	for _, fault := range []string{"error_500_without_effect", "rate_limit"} {
		s.sim.FailNext(createTransfer, fault)
		s.run()
	}
	require.Equal(t, once.Waiting, s.run().State)
	require.Empty(t, s.sim.Transfers(), "the first request may still create one")
}

func TestCreate_NeedsNoConsentAfterRequestsThatWereNotExecuted(t *testing.T) {
	s := creating(t, transferOf(500))
	s.sim.TopUp(500, "usd")
	s.sim.FailNext(createTransfer, "rate_limit")
	require.Equal(t, once.Waiting, s.run().State)
	s.sim.FailNext(createTransfer, "permission_denied")
	require.Equal(t, ReasonPermissionDenied, s.run().Reason)
	s.Advance(72 * time.Hour)
	require.True(t, s.retryAll(nil).Succeeded())
}

func TestCreate_FindsAnErasedCustomerWhoseEmailHasChanged(t *testing.T) {
	s := creating(t, customer)
	backup := s.Backup()
	id := s.run().ProviderRef
	_, err := s.sim.API.Customers.Update(id, &stripe.CustomerParams{Email: new("lovelace@example.com")})
	require.NoError(t, err)
	s.Restore(backup)
	s.Advance(72 * time.Hour)

	s.sim.FailNext("GET /v1/customers/search", "drop_before")
	require.Equal(t, once.Waiting, s.run().State)
	op := s.run()
	require.True(t, op.Succeeded())
	require.Equal(t, id, op.ProviderRef)
}

func TestCreate_MakesALateCustomerThatSearchDoesNotFind(t *testing.T) {
	s := creating(t, customer)
	other, err := s.sim.API.Customers.New(&stripe.CustomerParams{Metadata: map[string]string{
		MetadataReference: s.get().Key.Call("customers"), MetadataInstallation: "staging",
	}})
	require.NoError(t, err)
	s.Advance(72 * time.Hour)
	op := s.run()
	require.True(t, op.Succeeded())
	require.NotEqual(t, other.ID, op.ProviderRef)
}

// Stripe's search is not available in India.
func TestCreate_NeedsConsentForALateCustomerIfSearchIsRefused(t *testing.T) {
	s := creating(t, customer)
	s.Advance(72 * time.Hour)
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if r.URL.Path == "/v1/customers/search" {
			s.sim.FailNext("", "invalid_request")
		}
		return next.RoundTrip(r)
	})
	require.Equal(t, once.ReasonKeyExpired, s.run().Reason)
	stuck := s.Backup()
	require.NoError(t, onceadmin.NewCommands(s.Pool).Abandon(t.Context(), s.get(), s.consent()))
	s.Drain()
	require.Equal(t, once.Canceled, s.get().Outcome)

	s.Restore(stuck)
	require.True(t, s.retryAll(s.consent()).Succeeded())
}

func TestCreate_AbandonAsksStripe(t *testing.T) {
	for fault, want := range map[string]once.Outcome{"rate_limit": once.Canceled, "drop_after": once.Succeeded} {
		t.Run(fault, func(t *testing.T) {
			s := creating(t, transferOf(500))
			s.sim.TopUp(500, "usd")
			s.sim.FailNext(createTransfer, fault)
			s.run()
			s.abandon()
			s.Drain()
			require.Equal(t, want, s.get().Outcome)
			require.Equal(t, want == once.Succeeded, len(s.sim.Transfers()) == 1)
		})
	}
}

func TestCreate_IsNotPassedOverByAReleaseThatRenamesIt(t *testing.T) {
	t.Parallel()
	for _, upgraded := range []bool{false, true} {
		p := transferOf(900)
		s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			_, err := c.Create(ctx, op, p)
			return err
		})
		s.sim.TopUp(2000, "usd")
		s.sim.FailNext(createTransfer, "drop_after")
		s.run()
		if upgraded { // 0.3.0 recorded no step
			s.Exec(`UPDATE operations SET checkpoint = checkpoint - $1::text`, "step:"+p.Name)
			s.migrateAgain()
		}
		p.Name = "seller"
		require.Equal(t, once.ReasonStepSkipped, s.run().Reason)
		require.Len(t, s.sim.Transfers(), 1)
	}
}

// migrateAgain converts the checkpoints of 0.3.0.
func (s *scenario) migrateAgain() {
	s.Exec(`ALTER TABLE operations DROP needs_consent CASCADE`)
	for _, name := range []string{
		"011_copy_refund_checkpoint", "013_store_consent_and_steps", "015_separate_handler_values",
	} {
		migration, err := oncemigrate.Files.ReadFile(name + ".up.sql")
		require.NoError(s.t, err)
		s.Exec(string(migration))
	}
}

func TestCreate_RefusesWhatItCannotMakeSafe(t *testing.T) {
	t.Parallel()
	var p CreateParams
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Create(ctx, op, p)
		return err
	})
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		t.Errorf("%+v was sent to %s", p, r.URL)
		return next.RoundTrip(r)
	})
	for _, change := range []func(){
		func() { p.Path = "/v1/payment_intents" },
		func() { p.Path = "/v1/refunds" },
		func() { p.Path = "/v1/charges/ch_1/refunds" },
		func() { p.Path = "/v1/transfers/../refunds" },
		func() { p.Path = "/v1/transfers?limit=1" },
		func() { p.Path = "" },
		func() { p.ListBy = "" },
		func() { p.ListBy = "customer" },
		func() { p.ListBy = "currency" },
		func() { p.Path, p.ListBy = "/v1/topups", "amount" },
		func() { p.Path, p.ListBy = "/v1/customers/cus_1/subscriptions", "" },
		func() { p.Params["source_transaction"] = "ch_1" },
		func() { p.Path, p.ListBy = "/v1/transfers/tr_1/reversals", "currency" },
		func() { p.Name = "" },
		func() { p.APIVersion = "" },
		func() { p.Name = "two\nlines" },
		func() { p.Params["metadata["+MetadataReference+"]"] = "x" },
		func() { p.Metadata = map[string]string{MetadataReference: "x"} },
		func() { p.Metadata = map[string]string{MetadataInstallation: "48213"} },
	} {
		p = transferOf(500)
		change()
		require.Equal(t, once.ReasonInvalidParams, s.run().Reason, "%+v", p)
	}
}

func TestCreate_NeedsANameForASecondObjectOfOneType(t *testing.T) {
	t.Parallel()
	second := transferOf(200)
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) (err error) {
		if _, err = c.Create(ctx, op, transferOf(100)); err == nil {
			_, err = c.Create(ctx, op, second)
		}
		return err
	})
	s.sim.TopUp(500, "usd")
	require.Equal(t, once.ReasonInvalidStep, s.run().Reason)
	second.Name = "bonus"
	require.True(t, s.run().Succeeded())
	require.Len(t, s.sim.Transfers(), 2)
	require.Equal(t, s.sim.Transfers()[0].ID, s.get().ProviderRef)
}

func TestCreate_ListsByItsFilter(t *testing.T) {
	cr := newCreator(t, CreateParams{
		Name: "object", APIVersion: version,
		Params: Params{"customer": "cus_1", "destination": "acct_1", "source_transaction": "ch_1"},
	})
	var requested string
	cr.intercept(func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
		requested = r.Method + " " + r.URL.RequestURI()
		return nil, io.EOF
	})
	for _, test := range []struct{ path, listBy, query string }{
		{"/v1/subscriptions", "customer", "customer=cus_1&limit=100&status=all"},
		{"/v1/transfers", "destination", "destination=acct_1&limit=100"},
		{"/v1/customers/cus_1/balance_transactions", "", "limit=100"},
	} {
		cr.params.Path, cr.params.ListBy = test.path, test.listBy
		cr.run()
		require.Equal(t, "GET "+test.path+"?"+test.query, requested)
	}
}

func TestCreate_KeepsItsFilterOutOfErrors(t *testing.T) {
	s := creating(t, customer)
	s.sim.FailNext("", "drop_before")
	message := s.run().Error
	require.Contains(t, message, "/v1/customers")
	require.NotContains(t, message, "example.com")
}

func TestCreate_SendsItsVersionWithEveryRequest(t *testing.T) {
	t.Parallel()
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Create(ctx, op, customer)
		return cmp.Or(err, once.Snooze(time.Hour))
	})
	var versions []string
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		versions = append(versions, r.Header.Values("Stripe-Version")...)
		return next.RoundTrip(r)
	})
	s.run()
	s.run()
	require.Equal(t, []string{version, version, version}, versions, "the list, the create and the retrieve")
}

func TestCreate_KeepsAnEarlierReleasesRequestWithTheOldDefaults(t *testing.T) {
	t.Parallel()
	p := transferOf(500)
	p.Name, p.APIVersion = "", ""
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Create(ctx, op, p)
		return err
	})
	s.sim.TopUp(2000, "usd")
	s.Exec(`
		UPDATE operations
		SET checkpoint = jsonb_build_object('create:transfers', jsonb_build_object('generation', 2, 'sent_at', now()))`)
	require.Contains(t, s.run().Error, `the Name "transfers" and the APIVersion "2023-10-16"`)

	p.Name, p.APIVersion = "transfers", "2023-10-16"
	var sent http.Header
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		sent = r.Header
		return next.RoundTrip(r)
	})
	require.True(t, s.retryAll(nil).Succeeded())
	require.Equal(t, s.key.Call("transfers")+"-2", sent.Get("Idempotency-Key"))
	require.Equal(t, "2023-10-16", sent.Get("Stripe-Version"))
	require.Equal(t, map[string]string{"create_reference": s.key.Call("transfers")}, s.sim.Transfers()[0].Metadata)
}

func TestCreate_DoesNotAdoptAnotherAmount(t *testing.T) {
	t.Parallel()
	p := transferOf(900)
	p.Params["currency"] = "USD"
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Create(ctx, op, p)
		return err
	})
	s.sim.TopUp(5000, "usd")
	backup := s.Backup()
	s.run()
	s.Restore(backup)
	require.True(t, s.run().Succeeded())

	s.Restore(backup)
	p = transferOf(2500)
	op := s.run()
	require.Equal(t, ReasonAmountMismatch, op.Reason)
	require.Equal(t, s.sim.Transfers()[0].ID, op.ProviderRef)
	require.Equal(t, ReasonAmountMismatch, s.retryAll(nil).Reason)

	resolution := onceadmin.Resolution{Outcome: once.Failed, Note: "paid the rest by hand"}
	require.NoError(t, onceadmin.NewCommands(s.Pool).Resolve(t.Context(), s.get(), resolution))
	require.Len(t, s.sim.Transfers(), 1)
}

func TestCreate_ReportsAnObjectThatItCouldNotFindAgain(t *testing.T) {
	for problem, text := range map[string]string{"another transfer_group": "order_1", "lacks": MetadataReference} {
		t.Run(problem, func(t *testing.T) {
			s := creating(t, transferOf(500))
			s.sim.TopUp(2000, "usd")
			s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
				if r.Method == http.MethodPost { // Stripe stores something else
					body, _ := io.ReadAll(r.Body)
					changed := strings.Replace(string(body), text, strings.ToUpper(text), 1)
					r.Body = io.NopCloser(strings.NewReader(changed))
				}
				return next.RoundTrip(r)
			})
			op := s.run()
			require.Equal(t, ReasonUnlistedObject, op.Reason)
			require.Contains(t, op.Error, problem)

			s.Advance(72 * time.Hour)
			require.True(t, s.retryAll(nil).Succeeded())
			require.Len(t, s.sim.Transfers(), 1)
		})
	}
}
