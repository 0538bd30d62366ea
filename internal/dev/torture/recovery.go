package torture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/dev/supervisor"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

// recoverFromFaults clears all faults and waits for the shop to finish its work. Then shoppers and an operator
// resolve the cases that require an operator by design.
func (r *run) recoverFromFaults(ctx context.Context) error {
	r.setStatus("clearing faults")
	if err := retry(ctx, r.clearFaults); err != nil {
		return fmt.Errorf("clearing faults: %w", err)
	}
	for _, step := range []func(context.Context) error{r.retryUnconfirmed, r.retryFailedPayments, r.returnOrphans} {
		if err := errors.Join(step(ctx), r.drain(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// retryUnconfirmed retries purchases that never got a response. An API client reuses its key. A shopper starts a new
// checkout, but only if the order does not exist.
func (r *run) retryUnconfirmed(ctx context.Context) error {
	r.setStatus("retrying unconfirmed purchases")
	ctx, cancel := context.WithTimeout(ctx, r.DrainTimeout)
	defer cancel()
	placed, err := r.queryStrings(ctx, `SELECT email FROM orders`)
	if err != nil {
		return fmt.Errorf("reading orders: %w", err)
	}
	for _, p := range r.history.purchases.all() {
		if p.orderID == "" && !p.soldOut && (!p.browser || !slices.Contains(placed, p.email)) {
			r.buy(ctx, p)
		}
	}
	return nil
}

// unfinished selects operations that are not done, except events about orphaned payments. Those wait ten minutes
// for a matching charge. The subqueries are uncorrelated, because reading every charge for each event takes minutes.
const unfinished = `
	SELECT *
	FROM operations
	WHERE state <> 'done' AND (kind <> 'stripe-event'
		OR subject_id IN (SELECT provider_ref FROM operations WHERE kind = 'charge')
		OR params ->> 'order' IN (SELECT identity ->> 'orderId' FROM operations WHERE kind = 'charge'))`

// outstandingSQL describes each group of operations, jobs and messages that the shop has yet to finish, latest first.
//
// Operation jobs count only while they are available. Those of a killed worker stay running until River rescues
// them, and the sweeper does not depend on that. River does not use the movable clock.
const outstandingSQL = `
	SELECT format('%s %s, next due in %s s', count(*), what, round(extract(epoch FROM greatest(min(wait), '0'))))
	FROM (
		SELECT concat_ws(' ', kind, state, '(' || reason || ')'), due_at - clock_timestamp()
		FROM (` + unfinished + `) op
		WHERE state <> 'stuck'
		UNION ALL
		SELECT concat_ws(' ', kind, 'job', state), scheduled_at - now()
		FROM river_job
		WHERE kind = 'operation' AND state = 'available' OR kind = 'sync' AND finalized_at IS NULL
		UNION ALL
		SELECT topic || ' in the outbox', retry_at - clock_timestamp()
		FROM outbox_messages
		WHERE dispatched_at IS NULL
	) work (what, wait)
	GROUP BY what
	ORDER BY min(wait) DESC NULLS LAST`

// drain waits until the shop has been idle for three consecutive polls. The progress output shows what it waits for.
func (r *run) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.DrainTimeout)
	defer cancel()
	var waitingFor string
	for idle := 0; idle < 3; idle++ {
		err := errors.Join(r.retryStuckEmails(ctx), r.skipLongWaits(ctx))
		outstanding, queryErr := r.queryStrings(ctx, outstandingSQL)
		if queryErr == nil {
			waitingFor = strings.Join(outstanding, "; ")
			r.setStatus("draining: %s", cmp.Or(waitingFor, "idle"))
		}
		if err = errors.Join(err, queryErr); err != nil || len(outstanding) > 0 {
			idle = -1
		}
		if !sleep(ctx, 300*time.Millisecond) {
			return errors.Join(fmt.Errorf("work was still unfinished after %s: %s", r.DrainTimeout, waitingFor), err)
		}
	}
	return nil
}

// skipLongWaits advances the database clock when only abandoned 3D Secure challenges and the backoff of merchant
// webhooks and shipments remain.
func (r *run) skipLongWaits(ctx context.Context) error {
	var wait time.Duration
	err := r.pool.QueryRow(ctx, `
		SELECT CASE WHEN bool_and(state = 'waiting' AND (reason = $1 OR kind IN ('webhook-delivery', 'shipment')))
			THEN min(due_at) - clock_timestamp() ELSE '0' END
		FROM (`+unfinished+`) op
		WHERE state <> 'stuck'`, payments.ReasonRequiresAction).Scan(&wait)
	if err != nil || wait < time.Second {
		return err
	}
	return r.advanceClock(ctx, wait)
}

// retryStuckEmails follows the runbook for emails that an SMTP server may or may not have accepted.
func (r *run) retryStuckEmails(ctx context.Context) error {
	if r.Resend {
		return nil
	}
	filter := onceadmin.Filter{State: once.Stuck, Reason: receipts.ReasonPossiblyDelivered}
	now, err := postgres.Now(ctx, r.pool)
	if err != nil {
		return err
	}
	stuck, err := onceadmin.NewQueries(r.pool).List(ctx, filter)
	for _, op := range stuck {
		consent := &onceadmin.Consent{By: "torture", Token: onceadmin.Available(op, now).Retry.ConsentToken}
		if err := onceadmin.NewCommands(r.pool).Retry(ctx, op, consent); err != nil {
			return err
		}
		r.history.faults.add(manualEmail, 1)
	}
	return err
}

// retryFailedPayments pays again where a valid card failed because an operator abandoned its charge. The audit counts
// any other such failure as a lost order.
func (r *run) retryFailedPayments(ctx context.Context) error {
	r.setStatus("retrying failed payments")
	keys, keysErr := r.abandonedOperations(ctx)
	rows, _ := r.pool.Query(ctx, selectOrders+`
		WHERE state = 'payment_failed' AND (
			SELECT op_key
			FROM operations
			WHERE kind = 'charge' AND subject_type = 'order' AND subject_id = orders.id::text
			ORDER BY created_at DESC
			LIMIT 1
		) = ANY($1)`, keys)
	failed, err := pgx.CollectRows(rows, pgx.RowToStructByPos[order])
	if err := errors.Join(err, keysErr); err != nil {
		return fmt.Errorf("finding failed payments: %w", err)
	}

	ctx, cancel := context.WithTimeout(ctx, r.DrainTimeout)
	defer cancel()
	for _, o := range failed {
		for _, p := range r.history.purchases.all() {
			if p.email == o.Email && !slices.Contains(p.allowed, stateFailed) {
				p.orderID = cmp.Or(p.orderID, o.PublicID)
				if p.product.SKU == scarceSKU { // its hold may have ended
					p.allow(stateFailed)
					continue
				}
				r.countFault(manualPayment)
				r.newClient(p.number).payAgain(ctx, p)
			}
		}
	}
	return nil
}

// abandonedOperations returns the keys of the operations that were abandoned at the operator's request. A payment
// operation is canceled by a worker, and is omitted if the request came too late.
func (r *run) abandonedOperations(ctx context.Context) ([]string, error) {
	return r.queryStrings(ctx, `
		SELECT op_key
		FROM operation_events
		WHERE op_key = ANY($1) AND type = 'completed' AND source = 'operator'
		UNION
		SELECT op_key
		FROM operations
		WHERE op_key = ANY($1) AND cancel_requested AND outcome = 'canceled'`,
		slices.Collect(maps.Keys(r.history.abandons.all())))
}

// returnOrphans returns every orphaned payment through the dashboard, one page at a time.
func (r *run) returnOrphans(ctx context.Context) error {
	const maxPages = 20
	r.setStatus("returning orphaned payments")
	_ = r.env.Command(ctx, "reconcile").Run() // exits with an error if it finds orphans
	c := r.newClient(streamDashboard)
	for range maxPages {
		links := c.orphanLinks(ctx)
		if len(links) == 0 {
			break
		}
		for _, link := range links {
			c.submitAction(ctx, link, "")
		}
		if err := r.drain(ctx); err != nil {
			return err
		}
	}
	return nil
}

// runIsolatedKills repeatedly kills one worker in the middle of a Stripe call, and waits for the recovery.
func (r *run) runIsolatedKills(ctx context.Context) error {
	r.isolatedKillsFrom = time.Now()
	for i := range r.IsolatedKills {
		r.setStatus("isolated kill %d of %d", i+1, r.IsolatedKills)
		for _, worker := range r.env.Worker {
			if err := worker.WaitReady(ctx, time.Minute); err != nil {
				return err
			}
		}
		err := retry(ctx, func(context.Context) error { return r.killDuringCharge(ctx) })
		if err := errors.Join(err, r.resetStripe(ctx), r.drain(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// killDuringCharge places orders with slow charges, and kills a worker that runs one. It returns an error if it
// sees none in time, which can happen on a busy machine.
func (r *run) killDuringCharge(ctx context.Context) error {
	const orders = 6
	slow := object{"kind": "slow_after", "delay_ms": 1000, "count": orders}
	if err := r.armStripe(ctx, confirmEndpoint, slow); err != nil {
		return err
	}

	var buyers sync.WaitGroup
	defer buyers.Wait()
	for range orders {
		buyers.Go(func() { r.buyPlain(ctx) })
	}

	watch, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return retry(watch, r.killBusyWorker)
}

func (r *run) killBusyWorker(ctx context.Context) error {
	owners, err := r.queryStrings(ctx, `
		SELECT owner
		FROM operations
		WHERE state = 'running' AND kind = 'charge' AND provider_ref IS NOT NULL`)
	if err != nil {
		return err
	}
	for _, owner := range owners {
		for _, worker := range r.env.Worker {
			if hasPID(owner, worker.PID()) && worker.Kill() {
				return nil
			}
		}
	}
	return errors.New("no worker is running a charge")
}

func hasPID(owner string, pid int) bool { return strings.HasSuffix(owner, fmt.Sprint("/", pid)) }

// takeover is a lease that its holder never ended, and the claim that followed. Times are on the database clock.
type takeover struct {
	Key, Owner           string
	ClaimedAt, NextClaim time.Time
	Isolated             bool // this lease and the two before it expired, so the library isolates the operation
}

// checkTakeovers detects overlapping leases, and measures the time from each kill to the next claim.
func (a *auditor) checkTakeovers(ctx context.Context) error {
	rows, _ := a.pool.Query(ctx, `
		WITH claims AS (
			SELECT *, NOT EXISTS (
				SELECT
				FROM operation_events
				WHERE op_key = claim.op_key AND fence = claim.fence AND type IN ('completed', 'waiting', 'stuck')
			) AS expired
			FROM operation_events claim
			WHERE type IN ('claimed', 'taken_over')
		), sequences AS (
			SELECT *, lead(at) OVER w AS next_claim, sum(expired::int) OVER (w ROWS 2 PRECEDING) = 3 AS isolated
			FROM claims
			WINDOW w AS (PARTITION BY op_key ORDER BY fence, id)
		)
		SELECT op_key, owner, at, next_claim, isolated
		FROM sequences
		WHERE expired AND next_claim IS NOT NULL`)
	takeovers, err := pgx.CollectRows(rows, pgx.RowToStructByPos[takeover])
	if err != nil {
		return fmt.Errorf("reading takeovers: %w", err)
	}

	kills := a.kills()
	var underFaults, single, isolated []recoveryTime
	for _, t := range takeovers {
		if gap := t.NextClaim.Sub(t.ClaimedAt); gap < a.Lease {
			a.fail(&a.report.OverlappingLeases, "operation %s was claimed %s into the lease of %s", t.Key, gap, t.Owner)
		}
		claimed, next := a.clock.local(t.ClaimedAt), a.clock.local(t.NextClaim)
		i := slices.IndexFunc(kills, func(k supervisor.Lifetime) bool { // PIDs are reused, so match times too
			return claimed.After(k.Start) && claimed.Before(k.End) && next.After(k.End) && hasPID(t.Owner, k.PID)
		})
		switch {
		case i < 0: // the holder was frozen or disconnected
		case a.isIsolatedKill(kills[i]):
			single = append(single, recoveryTime{t.Key, next.Sub(kills[i].End)})
		case t.Isolated: // it waits for its turn without being claimed
			isolated = append(isolated, recoveryTime{t.Key, next.Sub(kills[i].End)})
		default:
			underFaults = append(underFaults, recoveryTime{t.Key, next.Sub(kills[i].End)})
		}
	}
	a.report.Recovery, a.report.IsolatedKillRecovery = summarize(underFaults), summarize(single)
	a.report.RecoveryInIsolation = summarize(isolated)
	return nil
}

func (r *run) isIsolatedKill(k supervisor.Lifetime) bool {
	return !r.isolatedKillsFrom.IsZero() && k.End.After(r.isolatedKillsFrom)
}

type recoveryTime struct {
	key  string
	took time.Duration
}

func summarize(times []recoveryTime) Recovery {
	n := len(times)
	if n == 0 {
		return Recovery{}
	}
	slices.SortFunc(times, func(a, b recoveryTime) int { return cmp.Compare(a.took, b.took) })
	return Recovery{
		Count: n, P50: seconds(times[n/2].took), P99: seconds(times[n*99/100].took),
		Max: seconds(times[n-1].took), Slowest: times[n-1].key,
	}
}
