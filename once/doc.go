// Package once makes an effect happen once, although the request for it may arrive many times and the process may
// crash at any point.
//
// An operation is the record of one effect. It is a row in PostgreSQL whose [Key] is derived from what the effect is,
// such as "bill subscription 7 for May". Every duplicate therefore finds the same row. Package oncemigrate creates the
// tables. Define a [Kind] for each type of effect, and then:
//
//   - For an effect at a provider, such as Stripe or an email service, register a handler with [Kind.Handle] and record
//     operations with [Kind.EnqueueTx]. The handler sends each request through [Call], which supplies the idempotency
//     key. The handler's result is stored exactly once, together with the changes passed to [Op.OnCommit].
//   - For a change to the same database, call [Kind.RunTx]. The change and its result commit together.
//
// # Errors
//
// A plain error from a handler means that the effect may or may not have happened, so the operation is retried with
// backoff. A handler that knows more can end the operation with [Decline], [Fail] or [Cancel], make it wait with
// [Snooze], or leave it to a person, the operator, with [MarkStuck].
//
// An operation needs attention if it is stuck, or if it is still unfinished at its deadline. The deadline is normally
// 30 minutes after the operation could first run. Package onceadmin finds such operations, and has the operator's
// commands.
//
// # Leases
//
// Before a worker calls a handler, it claims the operation. The claim gives it a lease: the exclusive right to run the
// operation for a limited time, measured on the database's clock. The lease is renewed while the handler runs, and
// every run has a timeout. If the worker dies, its lease expires and the operation is due again. [Client.RunSweeper]
// finds the operations that are due and has them run.
//
// A worker that seemed dead may only have been frozen. Each claim therefore increments a number, the fencing token, and
// the database rejects any write to the operation that carries an older token.
//
// A lease normally lasts for Config.LeaseTTL. While a worker waits for a lock to commit a result, its lease can last up
// to five seconds longer.
//
// # Connections
//
// A client opens a few connections outside the pool that you give it:
//
//   - One connection renews leases, so that a busy pool cannot make them expire.
//   - If the client has no [Queue], its sweeper listens for new operations on another connection.
//   - Up to three OnCommit changes at a time wait for locked rows. If the pool has fewer than six connections, each of
//     these changes waits on an extra connection.
//
// Behind PgBouncer, the sweeper polls instead of listening. The other extra connections need room in PgBouncer's pool,
// so make it larger than the sum of your processes' pools.
//
// Inside [Kind.RunTx] and the HTTP middleware, use only the transaction that you are given. A function that also uses
// the pool holds one connection while it waits for a second. Enough such functions at once can hold every connection,
// and then none of them can finish.
//
// If a process freezes inside RunTx or a transaction of your own, it keeps that transaction's locks. Set
// idle_in_transaction_session_timeout on your connections, so that PostgreSQL releases them.
//
// If a table was analyzed while it was nearly empty, PostgreSQL may cache a plan that reads the whole table. Statements
// then slow down as the table grows, until autovacuum analyzes it again, usually within a minute. To prevent this, set
// enable_seqscan and jit to off for the pool.
//
// # Further reading
//
// README.md is the guide to using the library. DESIGN.md explains its protocols to contributors, starting with "Terms".
package once
