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

// The scan reads an account's list of PaymentIntents, and records which payment each belongs to. The search (search.go)
// needs it for payments without a customer, because Stripe cannot filter a list by metadata. All charges and processes
// share the scan. See "The search and the scan" in once/DESIGN.md.
//
// These are its terms:
//   - The scope identifies a scan. It is derived from the installation, Config.ScanName or else the API key, and any
//     connected account.
//   - The position is the range of creation times that has been read. It is stored in once_stripe_scans, and the
//     PaymentIntents that were found are stored in once_stripe_intents.
//   - A pass reads one range of the list, newest first, a page at a time. A forward pass extends the position to the
//     present. A backward pass extends it into the past, for a payment that is older than the scan.
//   - The overlap is the end of the previous forward pass, which the next forward pass reads again.
//   - A goal is how far the scan must get before a charge can rely on it.
//
// This file reads and saves one page. scan_progress.go repeats that until a goal is met, and search.go chooses a
// charge's goal.
//
// Any change must keep this rule: the position never covers a page whose PaymentIntents are not stored. Otherwise a
// charge would take a paid payment for a new one. scanner.save therefore writes both in one statement, so that a crash
// or a restore loses both or neither.

// scan is the stored state of one scan. Its integer times are Unix seconds on Stripe's clock.
type scan struct {
	// Version changes with every write; see scanner.save. It is random, because a restore would reissue a counter.
	Version string
	InUse   bool // a scan is stored for this account, under any API key or ScanName; see awaitOtherCustomers

	ReadFrom, ReadTo int64     // the creation times that have been read
	CurrentAt        time.Time // when the latest finished forward pass started, on the database clock

	PassesStarted, PassesFinished int64 // forward passes
	Pass                          *pass // the unfinished pass, if any

	Now time.Time // when this state was loaded, on the database clock
}

// pass is one reading of a range of creation times: [From, Before) for a backward pass, and up to the present for a
// forward pass. Only one pass is unfinished at a time. A backward pass therefore normally ends after a single page, so
// that a long history does not hold up the charges that need a forward pass.
type pass struct {
	From      int64     `json:"from"`
	Before    int64     `json:"before,omitzero"` // set only for a backward pass
	StartedAt time.Time `json:"started_at"`
	Cursor    string    `json:"cursor,omitzero"` // where the next page begins; see pageOf.Next
	Newest    int64     `json:"newest,omitzero"` // the latest creation time seen
}

// indexed is a row of once_stripe_intents.
type indexed struct {
	Payment    string `json:"payment_id"`
	Intent     string `json:"intent_id"`
	Generation int    `json:"generation"`
}

// restPerPage and maxRest set how long a process pauses between passes: restPerPage for each page of a forward pass
// after the first, up to maxRest.
//
// A backlog of charges creates PaymentIntents so fast that the overlap fills several pages, which every forward pass
// reads again. The pause saves requests, because all charges that arrive during it share the next pass.
const restPerPage, maxRest = 500 * time.Millisecond, 4 * time.Second

// scanner advances the scan. Any number of scanners may run at once: if two read the same page, only the first saves
// it.
type scanner struct {
	*Client
	op *once.Op // the operation whose timeline shows the requests; nil in the background
	db store.DB
}

// load returns the scan's state. If the scope has no row yet, load returns the initial state, which the migration has
// stored under the empty scope. That state's position is an hour before the tables were created.
//
// InUse is set if any scope with the same connected account has a row. The connected account is the part of a scope
// after the slash, and is empty for the platform's own account.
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

// advance reads and saves the next page of the unfinished pass. If there is no such pass, it first starts a new pass,
// which scanner.started chooses.
func (s scanner) advance(ctx context.Context, state scan, from int64) error {
	if state.Pass == nil {
		// Store the pass before sending its first request. attempt.awaitScan needs a pass that reads Stripe only after
		// the charge has loaded the state, and so waits for pass number PassesStarted+1. If a pass could send a request
		// before it was counted, that pass might hold a page that is too old.
		if err := s.save(ctx, state.Version, s.started(state, from), nil); err != nil {
			return err
		}
		var err error
		if state, err = s.load(ctx); err != nil {
			return err
		}
		if state.Pass == nil { // another process has finished the pass
			return nil
		}
	}

	created := &stripe.RangeQueryParams{GreaterThanOrEqual: state.Pass.From, LesserThan: state.Pass.Before}
	page, err := s.listIntents(ctx, s.op, &stripe.PaymentIntentListParams{CreatedRange: created}, state.Pass.Cursor)
	if e, ok := errors.AsType[*Error](err); ok && e.class() == classInvalid && state.Pass.Cursor != "" {
		// The cursor names a PaymentIntent that is gone, as after deleting test data. Restart the pass.
		state.Pass.Cursor = ""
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

// started returns state with a new pass. The argument from is the earliest creation time that the caller needs. The
// pass goes backward if the scan has not yet read back that far, and forward otherwise.
func (s scanner) started(state scan, from int64) scan {
	if from < state.ReadFrom {
		const day = 24 * 60 * 60 // round down to a whole day, so that payments of the same day share their passes
		state.Pass = &pass{From: max(from-from%day, 0), Before: state.ReadFrom, StartedAt: state.Now}
		return state
	}
	state.Pass = &pass{From: state.ReadTo - s.overlap(), StartedAt: state.Now}
	state.PassesStarted++
	return state
}

// overlap returns how many seconds of the previous forward pass the next pass reads again. Stripe may date a
// PaymentIntent from the start of its create request, but lists it only at the end. It can therefore appear in a range
// that has already been read. The overlap covers requests that end within our timeout; attempt.wasMissed handles slower
// requests.
func (c *Client) overlap() int64 { return int64((c.config.Timeout + 2*time.Second).Seconds()) }

// after returns the state that results from reading page, which is the next page of the unfinished pass.
func (state scan) after(page pageOf[*stripe.PaymentIntent]) scan {
	p, oldest := *state.Pass, int64(math.MaxInt64-1)
	for _, intent := range page.Items {
		p.Newest, oldest = max(p.Newest, intent.Created), min(oldest, intent.Created)
	}
	switch p.Cursor, state.Pass = page.Next, nil; {
	case p.Cursor != "" && oldest+1 < p.Before: // a backward pass has made progress, and ends early
		// The oldest second does not count as read, because the next page may have more PaymentIntents from it.
		state.ReadFrom = oldest + 1
	case p.Cursor != "": // the pass goes on
		state.Pass = &p
	case p.Before != 0: // a backward pass has read its last page
		state.ReadFrom = p.From
	default: // a forward pass has read its last page
		state.ReadTo = max(state.ReadTo, p.Newest)
		state.CurrentAt, state.PassesFinished = p.StartedAt, state.PassesStarted
	}
	return state
}

// save stores the scan's next state together with the PaymentIntents that a page has shown. If the stored version is no
// longer the given version, it stores nothing and returns nil, so callers must load the state again.
//
// Without that condition, a restore could erase page 1 while we are reading page 2, and saving page 2 would mark both
// pages as read.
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
