package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/effects"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

const (
	pageSize     = 1000             // rows held in memory at a time
	maxClockSkew = 10 * time.Minute // how far Stripe's clock may lag behind the database's
)

// Provider reads a Stripe account. It is implemented by *stripe.Gateway.
type Provider interface {
	PaymentIntents(ctx context.Context, r stripe.Range, each func(*sdk.PaymentIntent) error) error
	Refunds(ctx context.Context, r stripe.Range, each func(*sdk.Refund) error) error
	Disputes(ctx context.Context, r stripe.Range, each func(*sdk.Dispute) error) error
	RetrieveIntent(ctx context.Context, id string) (*sdk.PaymentIntent, once.CallInfo, error)
	RetrieveRefund(ctx context.Context, id string) (*sdk.Refund, once.CallInfo, error)
}

// Sources are the systems to compare.
type Sources struct {
	Pool      *pgxpool.Pool // must not lead to a transaction pooler, because Run uses temporary tables
	Provider  Provider
	Routes    effects.Routes // the same as the relay's
	Simulator Simulator      // optional
	InboxURL  string         // origin of the mail simulator; optional
	// Since limits the check to records created or changed from then on. The zero time checks everything.
	Since time.Time
	// Strict reports a second copy of an email with the same Message-ID as a violation. By default it is a note,
	// because SMTP cannot prevent it after a crash or a restore.
	Strict bool
}

// Simulator locates the Stripe simulator. Unlike Stripe's API, it lists the idempotency key of every request.
type Simulator struct {
	URL     string // origin
	Account string // the secret key without "sk_test_"
}

const temporarySchema = `
	SET jit = off; -- compiling costs more than these queries do

	CREATE TEMPORARY TABLE stripe_intents (id text, status text, amount bigint, received bigint, refunded bigint,
		currency text, payment text, order_public_id text, generation int, created timestamptz, canceled timestamptz);
	CREATE TEMPORARY TABLE stripe_refunds (id text, status text, intent text, amount bigint, currency text,
		op_key text, created timestamptz, failed timestamptz, request text);
	CREATE TEMPORARY TABLE stripe_lost_disputes (intent text, amount bigint);
	CREATE TEMPORARY TABLE stripe_requests (id text, endpoint text, key text, object text);
	CREATE TEMPORARY TABLE inbox (message_id text, recipient text, subject text, received timestamptz,
		op_key text GENERATED ALWAYS AS (substring(message_id FROM '^([0-9a-f]{64})@')) STORED);

	CREATE TEMPORARY VIEW live_refunds AS
	SELECT * FROM stripe_refunds WHERE status NOT IN ('failed', 'canceled');`

// returnedIntents selects the PaymentIntents that were never recorded and whose money has been returned in full,
// by refunds or lost disputes. Exchange rates can make a dispute's amount differ by a few percent.
const returnedIntents = `
	SELECT i.id
	FROM stripe_intents i
	JOIN (
		SELECT intent, amount, false AS disputed FROM live_refunds
		UNION ALL
		SELECT intent, amount, true FROM stripe_lost_disputes
	) r ON r.intent = i.id
	WHERE i.status = 'succeeded' AND NOT EXISTS (SELECT FROM payments p WHERE p.provider_ref = i.id)
	GROUP BY i.id, i.received
	HAVING sum(r.amount) >= i.received * CASE WHEN bool_or(r.disputed) THEN 0.95 ELSE 1 END`

// settledOrphans selects the unrecorded PaymentIntents that an operator has marked as settled.
const settledOrphans = `SELECT provider_ref FROM settlements WHERE payment_id IS NULL AND undone_at IS NULL`

// settledReviews selects the PaymentIntents and refunds whose difference from our records an operator has settled.
const settledReviews = `SELECT provider_ref FROM payment_reviews WHERE settlement_id IS NOT NULL`

// loader copies external records into temporary tables, so that they need not fit in memory.
type loader struct {
	Sources
	conn    *pgx.Conn
	args    pgx.NamedArgs
	batch   pgx.Batch
	created stripe.Range
	cost    *int
}

func (s Sources) load(ctx context.Context, conn *pgx.Conn, args pgx.NamedArgs, cost *int) error {
	if _, err := conn.Exec(ctx, temporarySchema); err != nil {
		return fmt.Errorf("creating temporary tables: %w", err)
	}
	l := &loader{Sources: s, conn: conn, args: args, cost: cost}
	if !s.Since.IsZero() {
		l.created.Since = s.Since.Add(-maxClockSkew)
	}
	for _, step := range []func(context.Context) error{l.intents, l.refunds, l.disputes, l.requests, l.inbox} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	l.batch.Queue(`ANALYZE stripe_intents, stripe_refunds, stripe_lost_disputes, stripe_requests, inbox`)
	return l.flush(ctx)
}

func (l *loader) insert(ctx context.Context, sql string, values ...any) error {
	if l.batch.Queue(sql, values...); l.batch.Len() < pageSize {
		return nil
	}
	return l.flush(ctx)
}

func (l *loader) flush(ctx context.Context) error {
	if err := l.conn.SendBatch(ctx, &l.batch).Close(); err != nil {
		return fmt.Errorf("filling temporary tables: %w", err)
	}
	l.batch = pgx.Batch{}
	return nil
}

func (l *loader) intents(ctx context.Context) error {
	insert := func(pi *sdk.PaymentIntent) error {
		*l.cost++
		return l.insert(ctx, `INSERT INTO stripe_intents VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)`,
			pi.ID, pi.Status, pi.Amount, pi.AmountReceived, stripe.LatestCharge(pi).AmountRefunded, pi.Currency,
			pi.Metadata[stripe.MetadataPayment], pi.Metadata[stripe.MetadataOrder], stripe.Generation(pi),
			time.Unix(pi.Created, 0), time.Unix(pi.CanceledAt, 0))
	}
	if err := l.Provider.PaymentIntents(ctx, l.created, insert); err != nil {
		return err
	}
	return loadOlder(ctx, l, l.Provider.RetrieveIntent, insert, `
		SELECT provider_ref
		FROM operations
		WHERE kind = @charge AND provider_ref IS NOT NULL AND created_at >= @since AND updated_at < @start
		EXCEPT
		SELECT id FROM stripe_intents`)
}

func (l *loader) refunds(ctx context.Context) error {
	insert := func(r *sdk.Refund) error {
		*l.cost++
		return l.insert(ctx, `INSERT INTO stripe_refunds VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)`,
			r.ID, r.Status, stripe.IntentID(r.PaymentIntent), r.Amount, r.Currency, stripe.OperationOf(r),
			time.Unix(r.Created, 0), stripe.FailedAt(r), r.Metadata[stripe.MetadataRefund])
	}
	if err := l.Provider.Refunds(ctx, l.created, insert); err != nil {
		return err
	}
	return loadOlder(ctx, l, l.Provider.RetrieveRefund, insert, `
		SELECT provider_ref
		FROM refunds
		WHERE (state = 'succeeded' OR state = 'requested' AND op_key IS NULL) AND provider_ref IS NOT NULL
			AND created_at >= @since AND coalesce(finalized_at, created_at) < @start
		EXCEPT
		SELECT id FROM stripe_refunds`)
}

// loadOlder retrieves the objects that were recorded after Since but created at Stripe before it, as happens after
// an import or a restore. It stops at the first one that does not exist, which the checks then report.
func loadOlder[T any](
	ctx context.Context, l *loader, retrieve func(context.Context, string) (T, once.CallInfo, error),
	insert func(T) error, selectIDs string,
) error {
	if err := l.flush(ctx); err != nil || l.Since.IsZero() {
		return err
	}
	rows, _ := l.conn.Query(ctx, selectIDs, l.args)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("finding unlisted Stripe objects: %w", err)
	}
	for _, id := range ids {
		*l.cost += readCost
		object, call, err := retrieve(ctx, id)
		if call.Status == http.StatusNotFound {
			return nil
		}
		if err != nil {
			return fmt.Errorf("retrieving %s: %w", id, err)
		}
		if err := insert(object); err != nil {
			return err
		}
	}
	return nil
}

// disputes matter only to returnedIntents, so they are not read unless a PaymentIntent is unrecorded.
func (l *loader) disputes(ctx context.Context) error {
	var unrecorded bool
	err := l.conn.QueryRow(ctx, `
		SELECT count(*) > 0
		FROM stripe_intents i
		WHERE status = 'succeeded' AND NOT EXISTS (SELECT FROM payments WHERE provider_ref = i.id)`).Scan(&unrecorded)
	if err != nil || !unrecorded {
		return err
	}
	return l.Provider.Disputes(ctx, l.created, func(d *sdk.Dispute) error {
		*l.cost++
		if d.Status != sdk.DisputeStatusLost {
			return nil
		}
		return l.insert(ctx, `INSERT INTO stripe_lost_disputes VALUES ($1, $2)`,
			stripe.IntentID(d.PaymentIntent), d.Amount)
	})
}

func (l *loader) requests(ctx context.Context) error {
	query := url.Values{"account": {l.Simulator.Account}, "since": {"0"}, "limit": {strconv.Itoa(pageSize)}}
	for more := l.Simulator.URL != ""; more; {
		var page struct {
			Requests []struct {
				N                        int
				Time                     time.Time
				Method, Endpoint, Object string
				ID                       string `json:"request_id"`
				Key                      string `json:"idempotency_key"`
			}
		}
		if err := getJSON(ctx, l.Simulator.URL+"/_sim/requests?"+query.Encode(), &page); err != nil {
			return fmt.Errorf("reading the simulator's request log: %w", err)
		}
		for _, r := range page.Requests {
			query.Set("since", strconv.Itoa(r.N))
			if r.Method != http.MethodPost || r.Time.Before(l.Since) {
				continue
			}
			err := l.insert(ctx, `INSERT INTO stripe_requests VALUES ($1, $2, $3, $4)`,
				r.ID, r.Endpoint, r.Key, r.Object)
			if err != nil {
				return err
			}
		}
		more = len(page.Requests) == pageSize
	}
	return nil
}

func (l *loader) inbox(ctx context.Context) error {
	query := url.Values{"limit": {strconv.Itoa(pageSize)}}
	for more := l.InboxURL != ""; more; {
		var page struct {
			Messages []struct {
				ID         int
				To         []string
				Subject    string
				ReceivedAt time.Time `json:"received_at"`
				MessageID  string    `json:"message_id"`
				EntityRef  string    `json:"entity_ref_id"` // our Message-ID, if Resend has replaced it
			}
		}
		if err := getJSON(ctx, l.InboxURL+"/api/messages?"+query.Encode(), &page); err != nil {
			return fmt.Errorf("reading the inbox: %w", err)
		}
		for _, m := range page.Messages {
			query.Set("before", strconv.Itoa(m.ID))
			err := l.insert(ctx, `INSERT INTO inbox SELECT $1, lower(unnest($2::text[])), $3, $4`,
				cmp.Or(m.EntityRef, m.MessageID), m.To, postgres.CleanText(m.Subject), m.ReceivedAt)
			if err != nil {
				return err
			}
		}
		more = len(page.Messages) == pageSize
	}
	return nil
}

var httpClient = &http.Client{Timeout: 30 * time.Second}

func getJSON(ctx context.Context, address string, v any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s returned %s; check the URL", address, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(v)
}
