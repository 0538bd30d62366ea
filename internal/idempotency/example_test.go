package idempotency_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/idempotency"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

func ExampleMiddleware() {
	pool, drop := dbtest.ForExample()
	defer drop()
	ops := once.NewClient(pool, &once.Config{InTx: postgres.InTx, Hook: fault.Hook})
	store := idempotency.NewStore(ops, idempotency.Options{TTL: 24 * time.Hour})

	account := func(*http.Request) string { return "acct_1" }
	create := func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx, _ once.Key) {
		fmt.Println("creating the transfer") // make the change in the transaction
		w.WriteHeader(http.StatusCreated)
	}
	handler := idempotency.Middleware(store, account, create)

	for _, body := range []string{`{"amount":500}`, `{"amount":500}`, `{"amount":900}`} {
		r := httptest.NewRequest(http.MethodPost, "/transfers", strings.NewReader(body))
		r.Header.Set("Idempotency-Key", "k1")
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		fmt.Println(w.Code, "replayed:", w.Header().Get("Idempotent-Replayed") == "true")
	}
	// Output:
	// creating the transfer
	// 201 replayed: false
	// 201 replayed: true
	// 422 replayed: false
}
