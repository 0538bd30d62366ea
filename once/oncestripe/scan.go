package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

// scan is how far an account's list of PaymentIntents has been read into once_stripe_intents. A restore rewinds both
// together. Its integer times are Unix seconds on Stripe's clock.
type scan struct {
	// Version is random, so that a write applies only to the state for which it was prepared, even after a restore.
	Version string
	InUse   bool // the account has needed a scan, possibly under an earlier API key

	ReadFrom, ReadTo int64     // the creation times that have been read
	CurrentAt        time.Time // when the latest finished forward pass started, on the database clock

	PassesStarted, PassesFinished int64 // forward passes
	Pass                          *pass // the unfinished one, if any

	Now time.Time // when this was read, on the database clock
}

// pass is one reading of a range of the list, newest first. A forward pass reads up to the present, and a backward pass
// extends the range that has been read into the past. That takes one page at a time, so it never delays a forward pass.
type pass struct {
	From      int64     `json:"from"`
	Before    int64     `json:"before,omitzero"` // set only for a backward pass
	StartedAt time.Time `json:"started_at"`
	Cursor    string    `json:"cursor,omitzero"` // of the next page
	Newest    int64     `json:"newest,omitzero"` // the latest creation time seen
}

// indexed is a row of once_stripe_intents.
type indexed struct {
	Payment    string `json:"payment_id"`
	Intent     string `json:"intent_id"`
	Generation int    `json:"generation"`
}

// Every pass rereads the end of the previous one, which in a backlog is several pages. A process rests after such a
// pass, so that the next serves more charges.
const restPerPage, maxRest = 500 * time.Millisecond, 4 * time.Second

// scanner advances the scan. Any number may do so at once: each step applies only to the version that it has read.
type scanner struct {
	*Client
	op *once.Op // whose timeline gets the requests; nil in the background
	db store.DB
}

func (s scanner) load(ctx context.Context) (scan, error) {
	state, err := store.QueryOne[scan](ctx, s.db, `
		SELECT version::text, scope <> '' OR EXISTS (
				SELECT FROM /* schema */once_stripe_scans other
				WHERE other.scope <> '' AND split_part(other.scope, '/', 2) = split_part($1, '/', 2)
			) AS in_use,
			read_from, read_to, current_at, passes_started, passes_finished, pass, clock_timestamp() AS now
		FROM /* schema */once_stripe_scans
		WHERE scope IN ($1, '')
		ORDER BY scope DESC
		LIMIT 1`, s.scope)
	if err != nil {
		return state, fmt.Errorf("reading the position of the search: %v", err)
	}
	return state, nil
}

// advance reads one page, after starting a pass if none is unfinished. That is a backward pass if the scan does not
// reach back to from.
func (s scanner) advance(ctx context.Context, state scan, from int64) error {
	if state.Pass == nil {
		// The start is stored first, so that a charge which sees no such pass knows that all of its requests come
		// later.
		if err := s.save(ctx, state.Version, s.started(state, from), nil); err != nil {
			return err
		}
		var err error
		if state, err = s.load(ctx); err != nil {
			return err
		}
		if state.Pass == nil { // another process has finished it
			return nil
		}
	}

	created := &stripe.RangeQueryParams{GreaterThanOrEqual: state.Pass.From, LesserThan: state.Pass.Before}
	page, err := s.listIntents(ctx, s.op, &stripe.PaymentIntentListParams{CreatedRange: created}, state.Pass.Cursor)
	if e, ok := errors.AsType[*Error](err); ok && e.class() == classInvalid && state.Pass.Cursor != "" {
		state.Pass.Cursor = "" // its PaymentIntent is gone, as after deleting test data
		return s.save(ctx, state.Version, state, nil)
	}
	if err != nil {
		return err
	}
	if page.Next != "" && state.Pass.Before == 0 {
		rest := max(time.Until(s.restUntil), 0) + restPerPage
		s.restUntil = time.Now().Add(min(rest, maxRest))
	}
	var found []indexed
	for _, intent := range page.Items {
		if payment := s.paymentOf(intent); payment != "" {
			found = append(found, indexed{payment, intent.ID, generationOf(intent)})
		}
	}
	return s.save(ctx, state.Version, state.after(page), found)
}

// started returns state with a new pass.
func (s scanner) started(state scan, from int64) scan {
	if from < state.ReadFrom {
		const day = 24 * 60 * 60 // whole days, so that a backlog needs few such passes
		state.Pass = &pass{From: max(from-from%day, 0), Before: state.ReadFrom, StartedAt: state.Now}
		return state
	}
	state.Pass = &pass{From: state.ReadTo - s.overlap(), StartedAt: state.Now}
	state.PassesStarted++
	return state
}

// overlap returns how many seconds a pass rereads. A PaymentIntent is listed once its request has finished, but its
// creation time may be as early as the request. For one that outlasts the timeout, see attempt.wasMissed.
func (c *Client) overlap() int64 { return int64((c.config.Timeout + 2*time.Second).Seconds()) }

// after returns the scan as it is after the next page of its pass.
func (state scan) after(page pageOf[*stripe.PaymentIntent]) scan {
	p, oldest := *state.Pass, int64(math.MaxInt64-1)
	for _, intent := range page.Items {
		p.Newest, oldest = max(p.Newest, intent.Created), min(oldest, intent.Created)
	}
	switch p.Cursor, state.Pass = page.Next, nil; {
	case p.Cursor != "" && oldest+1 < p.Before: // the next page may have more from the oldest one's second
		state.ReadFrom = oldest + 1
	case p.Cursor != "":
		state.Pass = &p
	case p.Before != 0:
		state.ReadFrom = p.From
	default:
		state.ReadTo = max(state.ReadTo, p.Newest)
		state.CurrentAt, state.PassesFinished = p.StartedAt, state.PassesStarted
	}
	return state
}

// save stores the scan's next state together with what its page has shown, unless the scan has changed since version.
func (s scanner) save(ctx context.Context, version string, next scan, found []indexed) error {
	encodedPass, err := store.Marshal(next.Pass)
	if err != nil {
		return err
	}
	encodedIntents, err := store.Marshal(append([]indexed{}, found...))
	if err != nil {
		return err
	}
	_, err = s.db.Exec(ctx, `
		WITH saved AS (
			INSERT INTO /* schema */once_stripe_scans AS s
				(scope, read_from, read_to, current_at, passes_started, passes_finished, pass)
			SELECT $1, $3, $4, $5, $6, $7, nullif($8::text::jsonb, 'null')
			FROM /* schema */once_stripe_scans
			WHERE scope IN ($1, '') AND version = $2::text::uuid
			ON CONFLICT (scope) DO UPDATE
			SET version = excluded.version, read_from = excluded.read_from, read_to = excluded.read_to,
				current_at = excluded.current_at, passes_started = excluded.passes_started,
				passes_finished = excluded.passes_finished, pass = excluded.pass
			WHERE s.version = $2::text::uuid
			RETURNING scope
		)
		INSERT INTO /* schema */once_stripe_intents (scope, payment_id, intent_id, generation)
		SELECT scope, payment_id, intent_id, generation
		FROM saved, jsonb_to_recordset($9::text::jsonb) AS (payment_id text, intent_id text, generation bigint)
		ON CONFLICT DO NOTHING`,
		s.scope, version, next.ReadFrom, next.ReadTo, next.CurrentAt, next.PassesStarted, next.PassesFinished,
		string(encodedPass), string(encodedIntents))
	if err != nil {
		return fmt.Errorf("saving the position of the search: %w", err)
	}
	return nil
}

// listIntents reads one page of PaymentIntents. It does not use Stripe's Search API, whose results lag and so cannot
// prove that an object does not exist.
func (c *Client) listIntents(
	ctx context.Context, op *once.Op, params *stripe.PaymentIntentListParams, cursor string,
) (pageOf[*stripe.PaymentIntent], error) {
	return track(ctx, op, func(ctx context.Context) (pageOf[*stripe.PaymentIntent], once.CallInfo, error) {
		return listPage(ctx, c.requests, &params.ListParams, cursor,
			func() *stripe.Iter { return c.requests.api.PaymentIntents.List(params).Iter },
			func(intent *stripe.PaymentIntent) string { return intent.ID })
	})
}

// paymentOf returns the Payment.ID of a PaymentIntent, or "" if it is not this installation's.
func (c *Client) paymentOf(intent *stripe.PaymentIntent) string {
	if intent.Metadata[MetadataInstallation] != c.Installation() {
		return ""
	}
	return intent.Metadata[MetadataPayment]
}
