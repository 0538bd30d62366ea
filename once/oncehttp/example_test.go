package oncehttp_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/testdb"
	"once/oncehttp"
	"once/oncemigrate"
)

func ExampleMiddleware() {
	ctx := context.Background()
	pool, drop, err := testdb.Create(ctx) // use your own pool
	if err != nil {
		log.Panic(err)
	}
	defer drop()
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		log.Panic(err)
	}
	store := oncehttp.NewStore(once.NewClient(pool, nil), &oncehttp.Options{TTL: oncehttp.Forever})

	account := func(*http.Request) string { return "acct_1" } // the authenticated account
	create := func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx, key once.Key) {
		id := "tr_" + string(key[:24])       // the same after a restore
		fmt.Println("creating the transfer") // insert it and call EnqueueTx in the transaction
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintln(w, id)
	}
	handler := oncehttp.Middleware(store, account, create)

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
