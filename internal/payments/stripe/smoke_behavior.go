package stripe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once/oncestripe"
)

// The checks in this file send single requests, to test what the protocol assumes about Stripe. Two assumptions cannot
// be tested on demand: that a 500 is stored like any other response, and that a key is kept for 24 hours.

const (
	intentsPath = "/v1/payment_intents"
	refundsPath = "/v1/refunds"

	// Error types and codes.
	errorKeyConflict     = "idempotency_error"
	errorUnexpectedState = "payment_intent_unexpected_state"
)

func intentPath(id string) string { return intentsPath + "/" + id }

// replayResponse also checks that the stored response outlives the PaymentIntent's cancellation.
func (s *smokeCheck) replayResponse(ctx context.Context) error {
	key := rand.Text()
	first, err := s.createIntent(ctx, key, smokeAmount)
	if err != nil {
		return err
	}
	if _, err := s.post(ctx, rand.Text(), intentPath(first.ID)+"/cancel", nil); err != nil {
		return err
	}
	second, err := s.createIntent(ctx, key, smokeAmount)
	if err != nil {
		return err
	}
	return errors.Join(
		expect("the second response's PaymentIntent", second.ID, first.ID),
		expect("Idempotent-Replayed of the first response", first.replayed, false),
		expect("Idempotent-Replayed of the second response", second.replayed, true),
	)
}

func (s *smokeCheck) replayError(ctx context.Context) error {
	intent, err := s.createIntent(ctx, rand.Text(), smokeAmount)
	if err != nil {
		return err
	}
	key := rand.Text()
	first := s.confirm(ctx, key, intent.ID, cardDeclined)
	if err := expectError("the first confirmation", first, "card_error"); err != nil {
		return err
	}
	second := s.confirm(ctx, key, intent.ID, cardDeclined)
	if err := expectError("the second confirmation", second, "card_error"); err != nil {
		return err
	}
	return expect("Idempotent-Replayed of the second decline", oncestripe.AsError(second).Replayed(), true)
}

func (s *smokeCheck) reuseKeyWithOtherParams(ctx context.Context) error {
	key := rand.Text()
	if _, err := s.createIntent(ctx, key, smokeAmount); err != nil {
		return err
	}
	_, err := s.createIntent(ctx, key, smokePartAmount)
	return expectError("a request with another amount", err, errorKeyConflict)
}

// reuseKeyOnOtherEndpoint sends a refund and an update of the metadata in both orders, as abandoning a refund can.
func (s *smokeCheck) reuseKeyOnOtherEndpoint(ctx context.Context) error {
	id, err := s.createPaidIntent(ctx)
	if err != nil {
		return err
	}
	updateKey, refundKey := rand.Text(), rand.Text()
	if err := errors.Join(s.mark(ctx, updateKey, id), s.createRefund(ctx, refundKey, id, smokeAmount/4)); err != nil {
		return err
	}
	refundErr, updateErr := s.createRefund(ctx, updateKey, id, smokeAmount/4), s.mark(ctx, refundKey, id)
	return errors.Join(
		expectError("a refund with an update's key", refundErr, errorKeyConflict),
		expectError("an update with a refund's key", updateErr, errorKeyConflict),
	)
}

// markExecutedErrors compares a refund that Stripe refuses with one that fails validation.
func (s *smokeCheck) markExecutedErrors(ctx context.Context) error {
	id, err := s.createPaidIntent(ctx)
	if err != nil {
		return err
	}
	if err := s.createRefund(ctx, rand.Text(), id, smokeAmount); err != nil {
		return err
	}
	_, refused := s.post(ctx, rand.Text(), refundsPath, url.Values{"payment_intent": {id}})
	if err := expectError("a second full refund", refused, "charge_already_refunded"); err != nil {
		return err
	}
	_, invalid := s.post(ctx, rand.Text(), refundsPath, url.Values{"payment_intent": {id}, "unknown": {"1"}})
	if err := expectError("a refund with an unknown parameter", invalid, "parameter_unknown"); err != nil {
		return err
	}
	if !oncestripe.AsError(refused).Executed {
		return fmt.Errorf("an executed error lacks the header: %w", refused)
	}
	if oncestripe.AsError(invalid).Executed {
		return fmt.Errorf("a validation error has the header: %w", invalid)
	}
	return nil
}

func (s *smokeCheck) changePaidIntent(ctx context.Context) error {
	id, err := s.createPaidIntent(ctx)
	if err != nil {
		return err
	}
	confirmErr := s.confirm(ctx, rand.Text(), id, cardValid)
	_, cancelErr := s.post(ctx, rand.Text(), intentPath(id)+"/cancel", nil)
	return errors.Join(
		expectError("confirming "+id, confirmErr, errorUnexpectedState),
		expectError("canceling "+id, cancelErr, errorUnexpectedState),
	)
}

func (s *smokeCheck) confirmCanceledIntent(ctx context.Context) error {
	intent, err := s.createIntent(ctx, rand.Text(), smokeAmount)
	if err != nil {
		return err
	}
	if _, err := s.post(ctx, rand.Text(), intentPath(intent.ID)+"/cancel", nil); err != nil {
		return err
	}
	return expectError("confirming "+intent.ID, s.confirm(ctx, rand.Text(), intent.ID, cardValid), errorUnexpectedState)
}

func (s *smokeCheck) listNewIntent(ctx context.Context) error {
	intent, err := s.createIntent(ctx, rand.Text(), smokeAmount)
	if err != nil {
		return err
	}
	listed := false
	err = s.gateway.PaymentIntents(ctx, Range{Since: time.Unix(intent.Created, 0)}, func(pi *sdk.PaymentIntent) error {
		listed = listed || pi.ID == intent.ID
		return nil
	})
	if err != nil {
		return fmt.Errorf("listing PaymentIntents: %w", err)
	}
	if !listed {
		return fmt.Errorf("%s is not listed", intent.ID)
	}
	return nil
}

func (s *smokeCheck) listNewRefund(ctx context.Context) error {
	id, err := s.createPaidIntent(ctx)
	if err != nil {
		return err
	}
	if err := s.createRefund(ctx, rand.Text(), id, smokeAmount); err != nil {
		return err
	}
	return s.expectRefunded(ctx, id, smokeAmount)
}

func (s *smokeCheck) updateMetadata(ctx context.Context) error {
	id, err := s.createPaidIntent(ctx)
	if err != nil {
		return err
	}
	if err := s.mark(ctx, rand.Text(), id); err != nil {
		return err
	}
	pi, _, err := s.gateway.RetrieveIntent(ctx, id)
	if err != nil {
		return fmt.Errorf("retrieving %s: %w", id, err)
	}
	return errors.Join(
		expect("the new metadata of "+id, pi.Metadata["marker"], s.payment),
		expect("the earlier metadata of "+id, pi.Metadata[MetadataInstallation], smokeInstallation),
	)
}

func (s *smokeCheck) readDate(ctx context.Context) error {
	intent, err := s.createIntent(ctx, rand.Text(), smokeAmount)
	if err != nil {
		return err
	}
	header, created := intent.LastResponse.Header.Get("Date"), time.Unix(intent.Created, 0).UTC()
	if date, err := http.ParseTime(header); err != nil || date.Sub(created).Abs() > time.Minute {
		return fmt.Errorf("the header is %q, but %s was created at %s", header, intent.ID, created)
	}
	return nil
}

func (s *smokeCheck) createIntent(ctx context.Context, key string, amount int) (smokeObject, error) {
	return s.post(ctx, key, intentsPath, url.Values{
		"amount": {strconv.Itoa(amount)}, "currency": {"usd"}, "payment_method_types[0]": {"card"},
		"description": {smokeDescription}, "metadata[" + MetadataInstallation + "]": {smokeInstallation},
	})
}

func (s *smokeCheck) createPaidIntent(ctx context.Context) (id string, _ error) {
	intent, err := s.createIntent(ctx, rand.Text(), smokeAmount)
	if err != nil {
		return "", err
	}
	return intent.ID, s.confirm(ctx, rand.Text(), intent.ID, cardValid)
}

func (s *smokeCheck) confirm(ctx context.Context, key, id, card string) error {
	_, err := s.post(ctx, key, intentPath(id)+"/confirm", url.Values{"payment_method": {card}})
	return err
}

// mark adds to a PaymentIntent's metadata.
func (s *smokeCheck) mark(ctx context.Context, key, id string) error {
	_, err := s.post(ctx, key, intentPath(id), url.Values{"metadata[marker]": {s.payment}})
	return err
}

func (s *smokeCheck) createRefund(ctx context.Context, key, id string, amount int) error {
	_, err := s.post(ctx, key, refundsPath, url.Values{"payment_intent": {id}, "amount": {strconv.Itoa(amount)}})
	return err
}

// expectError returns an error unless a request has failed with the given type or code.
func expectError(request string, err error, want string) error {
	if err == nil {
		return fmt.Errorf("%s succeeded, expected %s", request, want)
	}
	if e := oncestripe.AsError(err); e.Type != want && e.Code != want {
		return fmt.Errorf("%s: expected %s: %w", request, want, err)
	}
	return nil
}
