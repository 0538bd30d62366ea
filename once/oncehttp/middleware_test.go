package oncehttp_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/testdb"
	"once/oncehttp"
)

// service inserts a row for each request that runs, and then calls respond.
type service struct {
	*testing.T
	pool    *pgxpool.Pool
	store   *oncehttp.Store
	account string
	respond http.HandlerFunc
}

func newService(t *testing.T, opts *oncehttp.Options) *service {
	t.Parallel()
	pool := testdb.Template{}.Clone(t).Pool
	_, err := pool.Exec(t.Context(), `CREATE TABLE notes (id text)`)
	require.NoError(t, err)
	store := oncehttp.NewStore(once.NewClient(pool, nil), opts)
	return &service{T: t, pool: pool, store: store, account: "a", respond: status(http.StatusCreated)}
}

// status responds with a status and pairs of header names and values.
func status(code int, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Add(header[i], header[i+1])
		}
		w.WriteHeader(code)
	}
}

func (s *service) post(target, key, body string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, target, strings.NewReader(body))
	r.Header.Set(oncehttp.Header, key)
	oncehttp.Middleware(s.store, func(*http.Request) string { return s.account },
		func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
			_, err := tx.Exec(r.Context(), `INSERT INTO notes VALUES ($1)`, key)
			require.NoError(s, err)
			s.respond(w, r)
		}).ServeHTTP(w, r)
	return w
}

func (s *service) effects() (n int) {
	require.NoError(s, s.pool.QueryRow(s.Context(), `SELECT count(*) FROM notes`).Scan(&n))
	return n
}

func TestMiddleware_ComparesDuplicates(t *testing.T) {
	s := newService(t, nil)
	const replay, mismatch, runs = "replay", "mismatch", "runs"
	for i, c := range []struct{ target, body, target2, body2, want string }{
		{"/", `{"x":1,"y":2}`, "/", `{"y":2.0, "x":1}`, replay},
		{"/", `{"x":1}`, "/", `{"x":2}`, mismatch},
		{"/", `{"x":9007199254740993}`, "/", `{"x":9007199254740992}`, mismatch},
		{"/", `{"x":1e400}`, "/", `{"x":1e401}`, mismatch},
		{"/", `{"x":"\u0000"}`, "/", `{"x":"\ufffd"}`, mismatch},
		{"/", `[1, 2]`, "/", `[1,2]`, replay},
		{"/", ``, "/", `null`, mismatch},
		{"/", "a=1", "/", "a=1", replay},
		{"/", "\xff\x00", "/", "\xfe\x00", mismatch},
		{"/?a=1&b=2", `{"x":1}`, "/?b=2&a=1", `{ "x":1}`, replay},
		{"/?a=x+y&b=%2f", ``, "/?%61=x%20y&b=/", ``, replay},
		{"/", `{}`, "/?", `{}`, replay},
		{"/", `{}`, "/?a=1", `{}`, mismatch},
		{"/?a=1", `{}`, "/?a=2", `{}`, mismatch},
		{"/?a=1", `{"x":1}`, "/?a=1", `{"x":2}`, mismatch},
		{"/?a=1&a=2", ``, "/?a=2&a=1", ``, mismatch},
		{"/?a=1;b=2", ``, "/?a=1;b=3", ``, mismatch},
		{"/?a=1", `2`, "/?a=12", ``, mismatch},
		{"/a-b", ``, "/a%2db", ``, replay},
		{"/%00%ff", ``, "/%00%FF", ``, replay},
		{"/a/b", ``, "/a%2Fb", ``, runs},
	} {
		key := strconv.Itoa(i)
		require.Equal(t, http.StatusCreated, s.post(c.target, key, c.body).Code, c)
		before := s.effects()
		w := s.post(c.target2, `"`+key+`"`, c.body2)
		require.Equal(t, c.want == replay, w.Header().Get("Idempotent-Replayed") == "true", c)
		require.Equal(t, c.want == mismatch, w.Code == http.StatusUnprocessableEntity, c)
		require.Equal(t, c.want == runs, s.effects() > before, c)
	}
}

func TestMiddleware_KeepsScopesApart(t *testing.T) {
	s := newService(t, nil)
	s.post("/", "k", "")
	s.account = "b"
	s.post("/", "k", "")
	require.Equal(t, 2, s.effects())

	s.account = ""
	require.Equal(t, http.StatusInternalServerError, s.post("/", "k", "").Code)
	require.Equal(t, 2, s.effects())
}

func TestMiddleware_RejectsInvalidRequests(t *testing.T) {
	s := newService(t, nil)
	require.Equal(t, http.StatusBadRequest, s.post("/", "", "").Code)
	require.Equal(t, http.StatusRequestEntityTooLarge, s.post("/", "k", strings.Repeat("x", 1<<20+1)).Code)
	require.Zero(t, s.effects())
}

func TestMiddleware_RollsBackAndReplaysRefusals(t *testing.T) {
	s := newService(t, nil)
	for _, code := range []int{400, 402, 403, 404, 409, 422} {
		for _, s.respond = range []http.HandlerFunc{status(code), status(http.StatusCreated)} {
			require.Equal(t, code, s.post("/", strconv.Itoa(code), "").Code)
		}
	}
	require.Zero(t, s.effects())
}

func TestMiddleware_DoesNotStoreResponsesThatInviteARetry(t *testing.T) {
	s := newService(t, nil)
	for i, c := range []struct {
		code       int
		retryAfter string
	}{{401, ""}, {408, ""}, {409, "7"}, {413, "7"}, {425, ""}, {429, ""}, {429, "7"}, {500, ""}, {503, "7"}} {
		s.respond = status(c.code, "Retry-After", c.retryAfter)
		w := s.post("/", strconv.Itoa(i), "")
		require.Equal(t, c.code, w.Code)
		require.Equal(t, c.retryAfter, w.Header().Get("Retry-After"))

		s.respond = status(http.StatusCreated)
		require.Equal(t, http.StatusCreated, s.post("/", strconv.Itoa(i), "").Code, c)
		require.Equal(t, i+1, s.effects(), c)
	}
}

func TestMiddleware_ReplaysHeadersExceptCookies(t *testing.T) {
	s := newService(t, nil)
	s.respond = status(http.StatusAccepted, "Set-Cookie", "session=secret", "Retry-After", "5",
		"Link", "</a>", "Link", "</b>", "Content-Type", "text/csv", "Location", "/notes/1")
	for _, cookie := range []string{"session=secret", ""} {
		header := s.post("/", "k", "").Header()
		require.Equal(t, cookie, header.Get("Set-Cookie"))
		require.Equal(t, []string{"</a>", "</b>"}, header.Values("Link"))
		require.Equal(t, "5", header.Get("Retry-After"))
		require.Equal(t, "text/csv", header.Get("Content-Type"))
		require.Equal(t, "/notes/1", header.Get("Location"))
	}
	var stored string
	require.NoError(t, s.pool.QueryRow(t.Context(), `SELECT result::text FROM operations`).Scan(&stored))
	require.NotContains(t, stored, "secret")
}

func TestMiddleware_ReplaysAnyBodyExactly(t *testing.T) {
	s := newService(t, nil)
	s.respond = func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		_, _ = io.Copy(w, r.Body)
	}
	for i, body := range []string{"", "\x89PNG\xff", "a\x00b", `{"a": "\u0000<é>"}`} {
		for range 2 {
			w := s.post("/", strconv.Itoa(i), body)
			require.Equal(t, http.StatusOK, w.Code)
			require.Equal(t, body, w.Body.String())
		}
	}
	require.Equal(t, 4, s.effects())
}

func TestMiddleware_ExpiresKeysAfterADayByDefault(t *testing.T) {
	s := newService(t, nil)
	expires, err := http.ParseTime(s.post("/", "k1", "").Header().Get("Idempotency-Key-Expires"))
	require.NoError(t, err)
	require.WithinDuration(t, time.Now().Add(24*time.Hour), expires, 5*time.Minute)

	s.store = oncehttp.NewStore(once.NewClient(s.pool, nil), &oncehttp.Options{TTL: oncehttp.Forever})
	w := s.post("/", "k2", "")
	require.Equal(t, http.StatusCreated, w.Code)
	require.Empty(t, w.Header().Get("Idempotency-Key-Expires"))
}

func TestMiddleware_ExpiredKeyRunsAgainUnlessBound(t *testing.T) {
	s := newService(t, nil)
	s.respond = status(http.StatusCreated, "Location", "/notes/1")
	for bind, want := range map[bool]int{false: http.StatusCreated, true: http.StatusConflict} {
		opts, key := &oncehttp.Options{TTL: time.Microsecond, BindKeys: bind}, strconv.FormatBool(bind)
		s.store = oncehttp.NewStore(once.NewClient(s.pool, nil), opts)
		require.Equal(t, http.StatusCreated, s.post("/", key, `{"x":1}`).Code)
		again := s.post("/", key, `{"x":2}`)
		require.Equal(t, want, again.Code)
		require.Equal(t, "/notes/1", again.Header().Get("Location"))
	}
}

func TestMiddleware_RejectsRetryWhileInFlight(t *testing.T) {
	s := newService(t, &oncehttp.Options{MaxWait: time.Millisecond})
	var retry *httptest.ResponseRecorder
	s.respond = func(http.ResponseWriter, *http.Request) { retry = s.post("/", "k", "") }
	require.Equal(t, http.StatusOK, s.post("/", "k", "").Code)
	require.Equal(t, http.StatusConflict, retry.Code)
	require.Equal(t, "1", retry.Header().Get("Retry-After"))
}

func TestDo_StoresNothingAfterAnError(t *testing.T) {
	s := newService(t, nil)
	request := oncehttp.Request{Identity: oncehttp.Identity{Scope: "a", Endpoint: "POST /", Key: "k"}}
	for _, cause := range []error{errors.New("broken"), once.Decline(nil), once.ErrFingerprint} {
		_, err := s.store.Do(t.Context(), request, func(context.Context, pgx.Tx, once.Key) (oncehttp.Response, error) {
			return oncehttp.Response{}, cause
		})
		require.EqualError(t, err, cause.Error())
	}
	require.Equal(t, http.StatusCreated, s.post("/", "k", "").Code)
}

func TestMiddleware_StoresOnlyAFingerprintByDefault(t *testing.T) {
	s := newService(t, nil)
	for i, target := range []string{"/", "/", "/?token=secret"} {
		require.Equal(t, http.StatusCreated, s.post(target, strconv.Itoa(i/2), `{"password":"secret"}`).Code)
	}
	var stored string
	require.NoError(t, s.pool.QueryRow(t.Context(), `
		SELECT string_agg(o::text || e::text, '')
		FROM operations o JOIN operation_events e USING (op_key)`).Scan(&stored))
	require.NotContains(t, stored, "secret")
}

type backendFunc func(oncehttp.Entry, oncehttp.Handler) (oncehttp.Response, error)

func (b backendFunc) Run(_ context.Context, e oncehttp.Entry, handler oncehttp.Handler) (oncehttp.Result, error) {
	response, err := b(e, handler)
	return oncehttp.Result{Response: response}, err
}

func TestDo_GivesABackendOnlyAFingerprint(t *testing.T) {
	body := []byte(`{"password":"secret"}`)
	store := oncehttp.NewCustomStore(backendFunc(func(e oncehttp.Entry, _ oncehttp.Handler) (oncehttp.Response, error) {
		printed := fmt.Sprintf("%s", any(e)) // with any unexported bytes as text, which go vet refuses for an Entry
		require.NotContains(t, printed, "secret")
		require.Contains(t, printed, fmt.Sprintf("%x", sha256.Sum256(body)))
		return oncehttp.Response{}, nil
	}))
	request := oncehttp.Request{Identity: oncehttp.Identity{Scope: "a", Key: "k"}, Body: body}
	_, err := store.Do(t.Context(), request, nil)
	require.NoError(t, err)
}

// The literals were computed with Go 1.26 and go-json-experiment/json of 2026-02-13. Never update them: a build that
// computes another fingerprint refuses the retry of a request that an earlier build has stored.
func TestDo_FingerprintIsTheSameInEveryBuild(t *testing.T) {
	const values = `["\u2028<\/\u001f\ud83d\ude00𝄞", 18446744073709551617, 1.50, 1E21, 1e-7,` +
		` "2026-03-29T01:59:59.120Z"]`
	for want, request := range map[string]oncehttp.Request{
		"f7b0031769795d07b64b32635d2273bb376fb4d92190862abe6baf06c12e0d98": {
			Body: []byte(`{"\ufb33": 1, "😀": ` + values + `}`),
		},
		"8377936b099a547f0751c615c0818a8bcd820f185e60719b0fd472d1801e3a7b": {
			Query: "b=%F0%9F%98%80&a=x%20y", Body: []byte(values),
		},
	} {
		var got string
		record := func(e oncehttp.Entry, _ oncehttp.Handler) (oncehttp.Response, error) {
			got = e.Fingerprint
			return oncehttp.Response{}, nil
		}
		request.Identity = oncehttp.Identity{Scope: "a", Key: "k"}
		_, err := oncehttp.NewCustomStore(backendFunc(record)).Do(t.Context(), request, nil)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestMiddleware_RecognizesDuplicatesAfterStoreBodyChanges(t *testing.T) {
	s := newService(t, nil)
	const body, canonical = `{"b": "<é>", "a": 1.0}`, `{"a":1,"b":"<é>"}`
	for first, params := range map[bool]string{true: canonical, false: `null`} {
		key := strconv.FormatBool(first)
		for _, storeBody := range []bool{first, !first} {
			s.store = oncehttp.NewStore(once.NewClient(s.pool, nil), &oncehttp.Options{StoreBody: storeBody})
			require.Equal(t, http.StatusCreated, s.post("/", key, body).Code)
			require.Equal(t, http.StatusUnprocessableEntity, s.post("/", key, `{}`).Code)
		}
		var stored, fingerprint string
		require.NoError(t, s.pool.QueryRow(t.Context(),
			`SELECT params::text, fingerprint FROM operations WHERE identity ->> 'key' = $1`, key,
		).Scan(&stored, &fingerprint))
		require.JSONEq(t, params, stored)
		require.Equal(t, fmt.Sprintf("%x", sha256.Sum256([]byte(canonical))), fingerprint)
	}
	require.Equal(t, 2, s.effects())
}

func TestDo_RefusesACommitByTheHandler(t *testing.T) {
	s := newService(t, nil)
	custom := backendFunc(func(_ oncehttp.Entry, handler oncehttp.Handler) (response oncehttp.Response, err error) {
		err = pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error {
			response, err = handler(t.Context(), tx, "")
			return err
		})
		return response, err
	})
	for _, store := range []*oncehttp.Store{s.store, oncehttp.NewCustomStore(custom)} {
		_, err := store.Do(t.Context(), oncehttp.Request{Identity: oncehttp.Identity{Scope: "a", Key: "k"}},
			func(ctx context.Context, tx pgx.Tx, key once.Key) (oncehttp.Response, error) {
				defer tx.Rollback(ctx)
				_, err := tx.Exec(ctx, `INSERT INTO notes VALUES ($1)`, key)
				require.NoError(t, err)
				return oncehttp.Response{}, tx.Commit(ctx)
			})
		require.ErrorContains(t, err, "must not call Commit")
		require.Zero(t, s.effects())
	}
}

func TestMiddleware_DoesNotReplayAResolvedFailureAsASuccess(t *testing.T) {
	s := newService(t, nil)
	s.post("/", "k", "")
	_, err := s.pool.Exec(t.Context(), `UPDATE operations SET outcome = 'failed', result = 'null'`) // as Resolve does
	require.NoError(t, err)
	require.Equal(t, http.StatusInternalServerError, s.post("/", "k", "").Code)
}
