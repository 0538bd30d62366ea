// Package oncehttp runs an HTTP request once per idempotency key and replays its response to every retry.
//
// [Middleware] requires the Idempotency-Key header
// (https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/), and makes a POST safe to retry. It is
// a thin shell over [Store.Do], which suits other routers, other error formats, and keys that come from elsewhere,
// such as a hidden form field.
//
// # The transaction
//
// The handler makes its changes, and enqueues any operations, in the transaction that it is given. They commit with
// the key and the response, so a crash leaves either all three or none. The middleware therefore owns the transaction,
// and Commit returns an error. To roll the changes back, respond with a status of 400 or above.
//
// # What is replayed
//
// Most 4xx responses are replayed, as a success is, so a corrected request needs a new key. A 401, 429 or 5xx is not
// stored, because the same request may succeed later.
//
// # IDs
//
// A database restore can erase a request, and the client's retry then runs it again. Derive the IDs of new objects from
// the key that the handler is given, so that the second run creates the same ones.
//
// By default, a stored response expires after 24 hours. A request with the same key then runs again, and derives the ID
// of an object that already exists. There are two ways to prevent that. A TTL of [Forever] keeps replaying the
// response. [Options.BindKeys] keeps only a link to the object, and answers the late request with 409.
//
// # What is stored
//
// Requests are stored as operations; the package has no tables of its own. Call PurgeExpired in package onceadmin
// from time to time to delete the expired ones.
//
// By default, a request's query and body are stored only as a fingerprint. The fingerprint is a plain SHA-256, so
// someone who can read it can check a guess at the body. The scope, method, path and key are stored as they are. So is
// the response, because it has to be replayed.
package oncehttp
