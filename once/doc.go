// Package once makes an effect happen once, although the request for it may arrive many times and the process may
// crash at any point.
//
// An operation is a row in PostgreSQL whose [Key] is derived from what the operation is, such as "bill subscription 7
// for May". Every duplicate therefore finds the same row. Define a [Kind] for each type of effect, and then:
//
//   - For an external effect, register a handler with [Kind.Handle] and record operations with [Kind.EnqueueTx].
//     The handler runs under a lease and reaches its provider through [Call], which supplies the idempotency key.
//     Its result is stored exactly once, together with the changes passed to [Op.OnCommit].
//   - For a change to the same database, call [Kind.RunTx]. The change and its result commit together.
//
// A handler's error means that the outcome is unknown, and the operation is retried with backoff. [Decline], [Fail],
// [Cancel], [Snooze] and [MarkStuck] say otherwise. An operation needs attention if it is stuck, or unfinished at its
// deadline, which is 30 minutes after it could first run.
//
// [Client.RunSweeper] delivers operations that are due, including those whose worker has died. Each claim increments
// a fencing token on which every later write depends, so a worker that has lost its lease cannot change anything.
// Lease times come from the database clock. A lease is renewed for as long as its handler runs, and every run has a
// timeout. Package oncemigrate creates the tables.
//
// A commit that waits for a lock extends its lease by up to five seconds beyond Config.LeaseTTL.
//
// # Connections
//
// Leases are renewed on one connection outside the pool, and a sweeper without a Queue listens for notifications on
// another. Up to three OnCommit changes at a time wait for rows that are locked. If the pool has fewer than six
// connections, they do so outside it. Behind PgBouncer, the sweeper polls instead, and the others share PgBouncer's
// pool. Make that larger than the sum of your processes' pools.
//
// Inside [Kind.RunTx] and the HTTP middleware, use only tx. Functions that also use the pool can all wait for each
// other's connections, as in any transaction.
//
// A frozen process keeps the locks of your transactions and of RunTx. Set idle_in_transaction_session_timeout on your
// connections.
//
// A plan that is cached while an analyzed table has only a few pages reads the whole table until autovacuum analyzes it
// again, usually within a minute. Setting enable_seqscan and jit to off for the pool prevents that.
package once
