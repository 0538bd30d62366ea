// Package oncetest tests that handlers make their effects happen once.
//
// [Run] repeats a test with a crash at every step, with every request failing in several ways, and across restores.
// [New] returns the same environment without faults, for a test that tells one particular story.
//
// Both need TEST_DATABASE_URL to name a PostgreSQL server on which they may create databases. Nothing sleeps: the
// environment moves the database's clock instead.
//
// # Repeating a story with faults
//
// A story is what your test does, such as subscribing and then canceling. Give each of its actions its own [Env.Do].
// [Run] repeats the story in many scenarios, each a subtest in which something else goes wrong. A scenario must end
// with the same outcomes, results, effects and table contents as the story does without faults. Only times, generated
// IDs, and whatever you name in Env.IgnoreTables and Env.IgnoreKinds may differ.
//
// [Run] also fails if an operation is stuck even without a fault, unless the test sets Env.ExpectStuck. If your service
// has event routes, build it inside [Env.Start], so that Run can restart it after a restore.
//
// # Testing one failure
//
// Start from [New], and use [Env.Drain], [Env.Advance], [Env.Backup], [Env.Restore] and the simulator's FailNext.
// Nothing sleeps. Drain fails if an operation keeps retrying; to test that state, call Env.Client.Sweep instead.
//
// # Test databases
//
// Each scenario gets a new database on the server at TEST_DATABASE_URL, whose role needs CREATEDB. It is a copy of a
// migrated template, and is dropped when the scenario ends. The template, once_template_<hash>, stays on the server for
// the next run. Each role keeps its ten newest templates, and you can drop them at any time, such as after you change
// template1. Tests are faster with fsync=off, which suits only a server that has no data that you need.
//
// # What Run cannot catch
//
// Run repeats one story with one worker, so it cannot catch:
//
//   - An identity that merges two intended effects, such as a hash of the request. Test two of them yourself.
//   - A Payment.ID that differs between cards, or an OnCommit that is not idempotent per payment, unless your test
//     tries a second card. Nor can it catch a missing OnFailure, unless your test has a decline.
//   - A route that grants a purchase for an unpaid Checkout Session, or that lacks the event type
//     checkout.session.async_payment_succeeded, unless your test emits those events.
//   - State that depends on the order of events, unless your test ends in another state than it begins with.
//   - A Sync handler that stores its data outside OnCommit. That goes wrong when two runs overlap, and here none do.
//   - An event whose real payload differs from the object that you emit, or a type to which your endpoint is not
//     subscribed.
//   - An oncestripe CreateParams.ListBy filter that real Stripe treats differently, or whose value changes later.
//   - A Stripe object that is deleted after your handler has created it.
//   - A request built from a table, setting or variable that changes later, or an ID from a counter other than a
//     sequence.
//   - A wrong time or generated ID in a table, a value in the wrong row, or what a restore does to your tables.
//   - A date or an hour from time.Now in an identity, a key or a request, because the real clock hardly moves in a
//     test.
//   - A handler that misreads an HTTP status that Run does not inject, such as 409, whose meaning depends on the
//     provider.
//   - A Lookup whose real source lags, or a KeyLifetime that is wrong in both the step and env.KeyLifetime.
//   - A request that bypasses env.HTTPClient.
//   - A scope for oncehttp.Middleware that changes when the caller's credential is rotated.
//   - A change between releases: to a kind's name, its identity, a step's name or the parameters' fields.
package oncetest
