package oncehttp

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

const (
	// RequestKind is the default for Options.Kind.
	RequestKind = "http-request"
	// Forever is the Options.TTL of responses that never expire.
	Forever time.Duration = -1
)

// Options configures a Store. Every field is optional.
type Options struct {
	Kind      string        // the kind of the operations; default RequestKind
	ScopeType string        // what Identity.Scope names; becomes the operations' subject type; default "account"
	TTL       time.Duration // how long a response is replayed before its key can be reused; default 24 hours
	MaxWait   time.Duration // how long a retry waits for the original request to finish; default 2 seconds
	// BindKeys keeps a key that created an object from being reused after the TTL. A request has created an object
	// if its response has status 201 or 202 and a Location.
	BindKeys bool
	// StoreBody also stores the body, in plain text, if it is a JSON object and the request has no query. Hash or leave
	// out passwords first. Changing this option does not affect which requests are duplicates.
	StoreBody bool
}

// Store runs requests and keeps their responses.
type Store struct {
	backend   Backend
	storeBody bool
}

// NewStore returns a Store that records requests as the client's operations. opts may be nil.
func NewStore(client *once.Client, opts *Options) *Store {
	opts = cmp.Or(opts, &Options{})
	return &Store{backend: newOperations(client, *opts), storeBody: opts.StoreBody}
}

// NewCustomStore returns a Store that keeps idempotency keys and their responses in backend, instead of in the
// library's operations. The backend should commit them together with the handler's changes. Otherwise a crash can leave
// the changes without their key, and a retry of the request repeats them.
func NewCustomStore(backend Backend) *Store { return &Store{backend: backend} }

// A Handler performs a request in tx. It should derive the IDs of new objects from key.
// The Store ends the transaction: tx.Commit returns an error. If the handler calls tx.Rollback and then reports
// success, the request fails.
type Handler func(ctx context.Context, tx pgx.Tx, key once.Key) (Response, error)

var (
	errNoScope      = errors.New("the request has no scope; use a constant if all callers may share their keys")
	errInvitesRetry = errors.New("the response invites a retry")
)

// Do calls handler and stores its response, or returns the stored response if r is a duplicate.
//
//   - A response below 400 commits with the handler's changes, and is replayed.
//   - A response that invites a retry rolls them back and is not stored, so the retry runs. These are 401, 407, 408,
//     421, 423, 425, 429, every 5xx, and any other 4xx with a Retry-After header. An error does the same.
//   - Any other 4xx rolls them back, and is replayed.
//
// Besides handler's and the database's errors, Do returns an [*Error] with CodeKeyMissing, CodeKeyInUse,
// CodeKeyReused or CodeKeyExpired.
func (s *Store) Do(ctx context.Context, r Request, handler Handler) (Result, error) {
	if r.Scope == "" {
		return Result{}, errNoScope
	}
	if r.Key == "" {
		return Result{}, &Error{Code: CodeKeyMissing, Message: "The request has no idempotency key."}
	}

	var response Response
	run := func(ctx context.Context, tx pgx.Tx, key once.Key) (_ Response, err error) {
		if response, err = handler(ctx, store.ManagedTx{Tx: tx}, key); err != nil {
			return Response{}, err
		}
		response.RequestID = r.ID
		if response.invitesRetry() {
			return Response{}, errInvitesRetry
		}
		return response.replayable(), nil
	}
	result, err := s.backend.Run(ctx, s.entry(r), run)
	switch {
	case errors.Is(err, errInvitesRetry):
		return Result{Response: response}, nil
	case err != nil:
		return Result{}, err
	case !result.Replayed:
		result.Header = response.Header
	}
	return result, nil
}

func (s *Store) entry(r Request) Entry {
	canonical := r.canonical()
	e := Entry{Identity: r.Identity, Fingerprint: fmt.Sprintf("%x", sha256.Sum256(canonical)), RequestID: r.ID}
	if s.storeBody {
		e.body = canonical
	}
	return e
}

// A Backend keeps a Store's keys and responses. The Store decides what is the same request and what may be stored.
type Backend interface {
	// Run calls handler in a transaction and stores its response, or replays the one stored for e.Identity.
	// A status of 400 or above rolls the transaction back. So does an error, which Run returns, storing nothing.
	// If Run can neither call handler nor replay a response, it returns an [*Error].
	Run(ctx context.Context, e Entry, handler Handler) (Result, error)
}

// Entry is a request as a Backend sees it.
type Entry struct {
	Identity    Identity
	Fingerprint string // a SHA-256 in hex, which is the same for requests with an equivalent query and body
	RequestID   string

	body json.RawMessage // nil without Options.StoreBody
}

// operations is the Backend that stores a request as an operation.
type operations struct {
	client *once.Client
	kind   once.Kind[params, Response]
	opts   Options
}

// params is an Entry as an operation's parameters. Its JSON is only the request's body, or null without
// Options.StoreBody.
type params Entry

func (p params) MarshalJSON() ([]byte, error) { return p.body.MarshalJSON() }

func newOperations(client *once.Client, opts Options) *operations {
	opts.TTL = max(0, cmp.Or(opts.TTL, 24*time.Hour)) // for RunTx, 0 means forever
	kind := once.NewKind[params, Response](cmp.Or(opts.Kind, RequestKind),
		func(p params) once.ID { return p.Identity.ID() }).
		WithSubject(func(p params) (string, string) { return cmp.Or(opts.ScopeType, "account"), p.Identity.Scope }).
		WithLocation(func(r Response) string {
			if opts.BindKeys && (r.Status == http.StatusCreated || r.Status == http.StatusAccepted) {
				return r.Location
			}
			return ""
		})
	return &operations{client: client, kind: kind, opts: opts}
}

func (o *operations) Run(ctx context.Context, e Entry, handler Handler) (Result, error) {
	opts := &once.TxOptions{
		Source: "http", RequestID: e.RequestID, TTL: o.opts.TTL, MaxWait: o.opts.MaxWait, Fingerprint: e.Fingerprint,
	}
	run, err := o.kind.RunTx(ctx, o.client, params(e), opts,
		func(ctx context.Context, tx pgx.Tx, key once.Key) (Response, error) {
			response, err := handler(ctx, tx, key)
			// A handler's error must store nothing, so turn a FinalError into a plain error. RunTx would otherwise
			// store it as the request's outcome, with an empty response, and no retry could run.
			if errors.As(err, new(*once.FinalError)) {
				return response, errors.New(err.Error())
			}
			if err == nil && response.Status >= http.StatusBadRequest {
				return response, once.Fail(fmt.Errorf("rejected with status %d", response.Status))
			}
			return response, err
		})

	// The handler can return errors such as ErrExpired too, from an operation of its own. Such an error is about this
	// request only if RunTx has also returned the request's stored operation.
	exists := run.Key != ""
	switch {
	case errors.Is(err, once.ErrInFlight):
		return Result{}, &Error{
			Code: CodeKeyInUse, Err: err,
			Message: "A request with this idempotency key is still in progress. Retry shortly.",
		}
	case errors.Is(err, once.ErrExpired) && exists:
		return Result{}, &Error{
			Code: CodeKeyExpired, Err: err, Location: run.Location,
			Message: "This idempotency key has already created " + run.Location + ", and its response has expired.",
		}
	case errors.Is(err, once.ErrFingerprint) && exists:
		return Result{}, &Error{
			Code: CodeKeyReused, Err: err, OriginalRequest: run.Value.RequestID, OriginalParams: run.Params,
			Message: "This idempotency key was used with a different query or body. Use a new key for a new request.",
		}
	case err != nil:
		return Result{}, err
	case !run.Succeeded() && run.Value.Status == 0: // an operator has resolved it, so it has no response
		run.Value.Status = http.StatusInternalServerError
	}
	return Result{
		Response: run.Value, Operation: run.Key, Replayed: run.Replayed, ExpiresAt: run.ExpiresAt,
	}, nil
}
