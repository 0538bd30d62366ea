package oncestripe

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

// See "The charge protocol" in once/DESIGN.md. A payment is an amount to collect once, and an attempt is one operation
// that tries one card. A generation is a PaymentIntent's position in its payment's sequence, and its create key is the
// idempotency key that creates it. An attempt adopts a PaymentIntent that another attempt has paid by returning it as
// its own result.
//
// This file has the normal path, which begins at attempt.run: search, create, checkpoint, confirm. The rest is in:
//   - search.go, which finds the payment's existing PaymentIntents;
//   - charge_recovery.go, which adopts or cancels them, and handles a failed or replayed create request;
//   - charge_failure.go, which handles a failed confirm request, and ends an attempt without a payment;
//   - charge_overlap.go, which keeps concurrent attempts from both paying.

// Payment is an amount to collect once, and the card for one attempt at it.
type Payment struct {
	// ID identifies the payment, such as "sub_7/2026-05". It must be the same for every card that is tried, and after a
	// database restore. Each attempt is an operation of its own.
	ID string

	// These must be the same in every attempt.
	Amount        int64
	Currency      string
	Description   string
	Metadata      map[string]string // see MetadataPayment for the reserved keys
	MethodTypes   []string          // default "card"
	ManualCapture bool              // only authorize; see Client.Capture
	CreateParams  Params            // such as application_fee_amount, transfer_data[destination] or on_behalf_of

	// Set Customer or Since, so that the payment can be found after its idempotency keys have expired. Since is the
	// earliest time at which any attempt could have run, such as an invoice's issue date.
	//
	// Customer must be the same in every attempt. If the customer can change, as when a guest signs up, set Since and
	// leave Customer empty.
	//
	// Setting both fields guards against a Customer that changes by mistake: an attempt that finds the payment open or
	// paid under another customer is stuck as ReasonCustomerMismatch. Without Since, the change may go unnoticed.
	Customer string
	Since    time.Time

	// These describe the attempt. With neither a PaymentMethod nor a ConfirmationToken, the attempt charges nothing,
	// and succeeds only if an earlier attempt has paid.
	PaymentMethod     string
	ConfirmationToken string
	OffSession        bool   // the customer is not present, so a request for 3D Secure is a decline
	ReturnURL         string // where the customer returns after 3D Secure
	ConfirmParams     Params // such as receipt_email or shipping; a value that Stripe refuses fails the attempt

	// Timeout, if set, cancels an attempt that is still unpaid this long after it first reached Stripe. An attempt
	// that is waiting for 3D Secure has Config.AuthenticationTimeout instead.
	Timeout time.Duration

	history History // set by Requests.Charge; not embedded, because JSON could then set its fields
}

// Charged is the result of [Client.Charge]. Its Object is the PaymentIntent.
type Charged struct{ Object }

// Charge makes one attempt at a payment. Without an error, the PaymentIntent is paid or, with ManualCapture,
// authorized. If the attempt has definitely failed, the error wraps a [*Failure], and another card can be tried.
//
// If an earlier attempt has paid, Charge returns that PaymentIntent, which may since have been refunded or disputed.
//
// A card that Stripe does not know is declined with the code "resource_missing". Monitor that code: it also results
// from a publishable key of another account. An unknown saved card, which is a PaymentMethod with a Customer or
// OffSession, marks the operation stuck instead.
//
// A payment has a sequence of PaymentIntents, numbered by generation, of which at most one can still succeed. The
// idempotency key that creates a PaymentIntent depends only on the payment and the generation. The generation advances
// only when Stripe shows that the current PaymentIntent cannot be paid. Whatever a restore erases, an attempt therefore
// reaches the paid PaymentIntent before it can create another.
//
// Attempts may overlap. The attempt with the latest RunAt replaces any unpaid attempt, for example while that attempt
// waits for 3D Secure. An abandoned attempt leaves the others alone.
//
// The package's README lists the limits.
func (c *Client) Charge(ctx context.Context, op *once.Op, p Payment) (Charged, error) {
	details, err := c.charge(ctx, op, p)
	return Charged{details.Object}, err
}

func (c *Client) charge(ctx context.Context, op *once.Op, p Payment) (ChargeDetails, error) {
	return runStep(ctx, op, "charge", func() (ChargeDetails, error) { return c.runAttempt(ctx, op, p) })
}

func (c *Client) runAttempt(ctx context.Context, op *once.Op, p Payment) (ChargeDetails, error) {
	if p.ID == "" || p.Customer == "" && p.Since.IsZero() {
		return ChargeDetails{}, invalidParams("a payment needs an ID, and a Customer or Since")
	}
	if store.CleanText(p.ID) != p.ID {
		return ChargeDetails{}, invalidParams("the payment's ID must be valid UTF-8 without NUL characters")
	}
	if p.Since.After(op.UpdatedAt.Add(clockMargin)) {
		return ChargeDetails{}, invalidParams("Since is in the future, so a later attempt would not find this payment")
	}
	err := cmp.Or(c.requests.checkAccount(), p.CreateParams.check("create"), p.ConfirmParams.check("confirm"),
		checkFirstCall(op, "attempt", "", p.Amount))
	if err != nil {
		return ChargeDetails{}, err
	}
	if op.CancelRequested && op.Age() < 0 && !p.history.SingleAttempt {
		// The attempt was abandoned before its RunAt, so it has sent nothing and can simply end.
		//
		// A SingleAttempt payment does not take this shortcut, but creates and cancels a PaymentIntent. If a restore
		// erases the Abandon, the canceled PaymentIntent tells the next run not to charge (see endedBy).
		return ChargeDetails{NextGeneration: p.history.Generation}, Decide(op, failureAbandoned)
	}
	account := stripe.StringValue(c.requests.account)
	a := &attempt{
		Client: c, op: op, payment: p, seenCanceled: map[string]bool{},
		saved: checkpoint{Payment: p.ID, Account: account, Generation: max(p.history.Generation, 1)},
	}
	if err := op.Adapter().Load(checkpointName, &a.saved); err != nil {
		return ChargeDetails{}, err
	}

	if a.saved.Payment != p.ID {
		return ChargeDetails{}, invalidParams("the operation has already started payment " + a.saved.Payment +
			"; use one operation for each payment")
	}
	if a.saved.Account != account {
		return ChargeDetails{}, invalidParams(fmt.Sprintf(
			"the payment was started on the connected account %q, not on %q; "+
				"take the account from the operation's parameters", a.saved.Account, account))
	}

	err = a.run(ctx)
	if f, failed := err.(*Failure); failed && !a.canceled {
		err = a.failUnlessPaid(ctx, f)
	}
	// An operation can try only one card. If the handler reacted to this failure by calling Charge with a second card,
	// that call would return the first card's failure from the checkpoint. After markSettled, checkFirstCall refuses
	// the second call instead.
	if _, failed := err.(*Failure); failed {
		err = cmp.Or(markSettled(ctx, op, "attempt", "", p.Amount), err)
	}
	return ChargeDetails{
		Object: intentObject(a.intent), Adopted: a.saved.Adopted, Retrieved: a.retrieved,
		NextGeneration: a.nextGeneration(err),
	}, Decide(op, err)
}

// nextGeneration returns the generation at which the payment's next attempt may begin, given this attempt's error.
//
// After a success, it returns the paid PaymentIntent's generation, so that the next attempt finds that PaymentIntent
// and does not charge again. The exception is a PaymentIntent that is fully refunded or disputed: its money has gone
// back, so the next attempt may begin after it and collect the payment again.
func (a *attempt) nextGeneration(err error) int {
	if err != nil {
		return a.saved.Generation
	}
	if charge := a.intent.LatestCharge; charge != nil && (charge.Refunded || charge.Disputed) {
		return a.saved.Generation
	}
	return generationOf(a.intent)
}

// attempt is the state of a charge during one lease.
type attempt struct {
	*Client
	op      *once.Op
	payment Payment
	saved   checkpoint

	intent    *stripe.PaymentIntent // the latest state of the current PaymentIntent
	retrieved bool                  // see ChargeDetails
	created   string                // the PaymentIntent that this lease has created, if any
	canceled  bool                  // this lease has canceled the current PaymentIntent to end the attempt
	failing   bool                  // the attempt has failed or has no card, so it gives way to others; see retire

	seenCanceled map[string]bool // the other PaymentIntents that this lease has found canceled
	neededPass   int64           // see awaitScan
}

const checkpointName = "charge"

// checkpoint is the state that a charge keeps between leases.
type checkpoint struct {
	Payment        string    `json:"payment"`
	Account        string    `json:"account"`                  // see Client.Connected; empty for the platform's
	Intent         string    `json:"payment_intent,omitzero"`  // the current PaymentIntent, if any
	Generation     int       `json:"generation"`               // the generation to create if Intent cannot be paid
	Adopted        bool      `json:"adopted,omitzero"`         // see ChargeDetails
	SpentKeys      int       `json:"spent_keys,omitzero"`      // how many confirm keys are used up; see recoverConfirm
	Failure        *Failure  `json:"failure,omitzero"`         // why Intent is being canceled
	Replacing      bool      `json:"replacing,omitzero"`       // Intent is being canceled, but the attempt goes on
	AuthenticateBy time.Time `json:"authenticate_by,omitzero"` // 3D Secure deadline
}

const (
	maxGenerationsPerLease = 25
	// maxSteps limits the loop in attempt.pay, which normally needs only a few rounds. It needs more if a restore has
	// reset checkpoint.SpentKeys, because each used-up confirm key then costs a round. A later run continues from
	// there.
	maxSteps = 10
)

// run pays the current generation's PaymentIntent, and moves to the next generation whenever Stripe shows that the
// current generation cannot be paid.
func (a *attempt) run(ctx context.Context) error {
	for range maxGenerationsPerLease {
		found, err := a.create(ctx)
		if err != nil {
			return err
		}
		if found {
			if err := a.pay(ctx); err != nil {
				return err
			}
			if !a.mustStartOver() {
				return a.outcome()
			}
		}
		a.saved = checkpoint{Payment: a.saved.Payment, Account: a.saved.Account, Generation: a.saved.Generation}
		if err := a.save(ctx); err != nil {
			return err
		}
	}
	return errNoProgress
}

// mustStartOver reports whether the attempt needs a new PaymentIntent, because the current PaymentIntent was canceled
// before the card was tried. That happens in two ways:
//   - This attempt has found a rival (see hasRival), and has canceled its own PaymentIntent.
//   - Another attempt has found the PaymentIntent that this run had just created, and has canceled it as a duplicate.
func (a *attempt) mustStartOver() bool {
	byAnother := a.intent.ID == a.created && a.intent.LastPaymentError == nil && a.saved.Failure == nil &&
		a.intent.CancellationReason == stripe.PaymentIntentCancellationReasonDuplicate
	return a.intent.Status == stripe.PaymentIntentStatusCanceled && (a.saved.Replacing || byAnother)
}

// create sets a.intent to the attempt's own PaymentIntent, which it creates if necessary, or to an earlier
// PaymentIntent that is paid or processing. It reports false if the current generation cannot be paid.
//
// Even an abandoned attempt sends the create request, and then cancels the PaymentIntent. A restore may have erased a
// recent payment, which the search may miss, and only the replay of the create key would reveal it.
//
// A crash before the checkpoint leaves an unconfirmed PaymentIntent. The next run gets it from the same create key.
func (a *attempt) create(ctx context.Context) (found bool, _ error) {
	if a.saved.Intent != "" {
		return true, a.refresh(ctx, a.saved.Intent)
	}
	if err := a.checkMetadata(a.payment.Metadata, map[string]string{MetadataPayment: a.payment.ID}); err != nil {
		return false, err
	}
	noCard := a.payment.PaymentMethod == "" && a.payment.ConfirmationToken == ""
	a.failing = noCard || a.timedOut()
	if found, err := a.lookUp(ctx, expiredKeys); err != nil || found {
		return found, err
	}
	switch {
	case noCard:
		return false, failureNothingToAdopt
	case a.timedOut():
		return false, failureTimeout
	}
	if _, err := a.op.Adapter().RecordStep(); err != nil { // the checkpoint below writes the step's record
		return false, err
	}

	intent, err := track(ctx, a.op, func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
		return a.requests.CreateIntent(ctx, a.payment, a.saved.Generation)
	})
	if err != nil {
		return a.recoverCreate(ctx, intent, err)
	}
	a.intent, a.retrieved, a.created = intent, false, intent.ID
	return true, a.checkpoint(ctx)
}

// pay takes the PaymentIntent to a final status, or to a status in which the attempt must wait for Stripe or the
// customer.
func (a *attempt) pay(ctx context.Context) (err error) {
	for range maxSteps {
		switch failure := a.reasonToCancel(); {
		case !isUnpaid(a.intent):
			return nil // paid, authorized, processing or canceled
		case failure != nil || a.saved.Replacing:
			err = a.cancel(ctx, failure)
		case a.intent.Status == stripe.PaymentIntentStatusRequiresAction:
			return nil // the customer must act
		default:
			err = a.confirm(ctx)
		}
		if err != nil {
			return err
		}
	}
	return errNoProgress
}

// outcome returns the error, if any, for the status that the PaymentIntent has reached.
func (a *attempt) outcome() error {
	switch a.intent.Status {
	case stripe.PaymentIntentStatusSucceeded, stripe.PaymentIntentStatusRequiresCapture:
		return a.checkAmount()
	case stripe.PaymentIntentStatusRequiresAction:
		return a.waitForAuthentication()
	case stripe.PaymentIntentStatusProcessing:
		return a.pollLater(a.op)
	case stripe.PaymentIntentStatusCanceled:
		return a.whyCanceled(a.intent)
	}
	return unexpectedStatus(a.intent)
}

// confirm charges the card. Only confirming moves money, and a PaymentIntent can succeed only once, even after Stripe
// has dropped the idempotency key.
//
// A crash after the call leaves a payment that only Stripe knows about. The next lease holder retrieves the
// checkpointed PaymentIntent.
func (a *attempt) confirm(ctx context.Context) error {
	isNew, err := a.op.Adapter().RecordStep()
	// Before money can move, the checkpoint must say that this step may have been sent. attempt.create has normally
	// saved that record. The record is missing if an abandoned run, or version 0.3.0 of this library, created the
	// PaymentIntent.
	if isNew {
		err = a.op.Save(ctx)
	}
	if err != nil {
		return err
	}
	rival, err := a.hasRival(ctx)
	if err != nil {
		return err
	}
	if rival {
		return a.cancel(ctx, nil) // cancel our own PaymentIntent; the next generation's lookUp handles the rival
	}
	intent, err := track(ctx, a.op, func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
		return a.requests.ConfirmIntent(ctx, a.confirmKey(), a.intent.ID, a.payment)
	})
	if err != nil {
		return a.recoverConfirm(ctx, err)
	}
	a.intent = intent
	return nil
}

func (a *attempt) confirmKey() string {
	if a.saved.SpentKeys == 0 {
		return a.op.Key.Call("confirm-" + a.intent.ID)
	}
	return a.op.Key.Call(fmt.Sprintf("confirm-%s-%d", a.intent.ID, a.saved.SpentKeys+1))
}

// checkAmount returns an error unless the PaymentIntent has captured, or with ManualCapture authorized, the amount.
func (a *attempt) checkAmount() error {
	intent, p := a.intent, a.payment
	amount := intent.AmountReceived
	switch {
	case intent.Status == stripe.PaymentIntentStatusRequiresCapture && !p.ManualCapture:
		return unexpectedStatus(intent)
	case intent.Status == stripe.PaymentIntentStatusRequiresCapture:
		amount = intent.AmountCapturable
	case p.ManualCapture && intent.Amount == p.Amount:
		amount = intent.Amount // already captured, possibly in part
	}
	if amount != p.Amount || !strings.EqualFold(string(intent.Currency), p.Currency) {
		return amountMismatch(intent.ID, amount, intent.Currency, p.Amount)
	}
	return nil
}

// waitForAuthentication returns the SnoozeError with which the attempt waits for 3D Secure. The wait lasts until the
// operation is woken, or until Config.AuthenticationTimeout has passed since 3D Secure was first requested.
func (a *attempt) waitForAuthentication() error {
	if a.saved.AuthenticateBy.IsZero() {
		a.saved.AuthenticateBy = a.op.UpdatedAt.Add(a.config.AuthenticationTimeout)
		a.op.Adapter().Store(checkpointName, a.saved)
	}
	return &once.SnoozeError{
		After:  a.saved.AuthenticateBy.Sub(a.op.UpdatedAt),
		Reason: ReasonRequiresAction, ExpectedUntil: a.saved.AuthenticateBy,
	}
}

// checkpoint makes a.intent the attempt's own PaymentIntent.
func (a *attempt) checkpoint(ctx context.Context) error {
	a.saved.Intent = a.intent.ID
	a.advancePast(generationOf(a.intent))
	a.op.SetProviderRef(a.intent.ID)
	return a.save(ctx)
}

func (a *attempt) save(ctx context.Context) error {
	a.op.Adapter().Store(checkpointName, a.saved)
	return a.op.Save(ctx)
}

func (a *attempt) advancePast(generation int) {
	a.saved.Generation = max(a.saved.Generation, generation+1)
}

func (a *attempt) timedOut() bool {
	return a.payment.Timeout > 0 && sentBefore(a.op, a.payment.Timeout)
}

// isFunded reports whether a PaymentIntent is paid or authorized. It disregards refunds.
func isFunded(intent *stripe.PaymentIntent) bool {
	return intent.Status == stripe.PaymentIntentStatusSucceeded ||
		intent.Status == stripe.PaymentIntentStatusRequiresCapture
}

// isUnpaid reports whether a PaymentIntent holds no money, but could still be confirmed or authenticated.
func isUnpaid(intent *stripe.PaymentIntent) bool {
	return intent.Status == stripe.PaymentIntentStatusRequiresPaymentMethod ||
		intent.Status == stripe.PaymentIntentStatusRequiresConfirmation ||
		intent.Status == stripe.PaymentIntentStatusRequiresAction
}
