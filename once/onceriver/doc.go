// Package onceriver delivers operations through the River job queue (https://riverqueue.com), v0.12.0 or later.
//
// Without a queue, the sweeper runs up to Config.Concurrency handlers itself. To run them on your River workers
// instead, add a [Worker] to your River client, and pass a [Queue] for that client to SetQueue. EnqueueTx then inserts
// the job in your transaction. Migrate and start River as you do for other jobs.
//
// Jobs go to river.QueueDefault, unless [Queue.Names] gives their kind another queue. River works only the queues in
// its Config, so list each of them there.
//
// Keep running the sweeper, because it delivers the retries. A job only delivers an operation. Everything else is in
// the operation's row, so a duplicate job is harmless and the sweeper replaces a lost job.
//
// # Setup
//
// This package is a module of its own, so that only its users depend on River. Add it as you added the library:
//
//	go mod edit -require once/onceriver@v0.0.0
//	go mod edit -replace once/onceriver=../shop/once/onceriver
package onceriver
