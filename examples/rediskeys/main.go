// Command rediskeys serves POST /tickets, with its idempotency keys in Redis and its tickets in PostgreSQL.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"once"
	"once/oncehttp"
	"shop/examples/internal/exampledb"
)

const schema = `CREATE TABLE IF NOT EXISTS tickets (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY)`

func main() {
	addr := flag.String("addr", "127.0.0.1:8092", "address to listen on")
	flag.Parse()
	options, err := redis.ParseURL(cmp.Or(os.Getenv("REDIS_URL"), "redis://127.0.0.1:6379"))
	if err != nil {
		log.Fatalf("reading REDIS_URL: %v", err)
	}
	pool, err := exampledb.Open(context.Background(), os.Getenv("DATABASE_URL"), schema)
	if err != nil {
		log.Fatal(err)
	}

	backend := &Backend{Redis: redis.NewClient(options), Pool: pool, ClaimTTL: 30 * time.Second, TTL: 24 * time.Hour}
	account := func(*http.Request) string { return "demo" } // a real service returns the authenticated account
	http.Handle("POST /tickets", oncehttp.Middleware(oncehttp.NewCustomStore(backend), account, createTicket))

	log.Printf("listening on %s", *addr)
	log.Fatal((&http.Server{Addr: *addr, ReadTimeout: 10 * time.Second}).ListenAndServe())
}

func createTicket(w http.ResponseWriter, r *http.Request, tx pgx.Tx, _ once.Key) {
	var id int64
	if err := tx.QueryRow(r.Context(), `INSERT INTO tickets DEFAULT VALUES RETURNING id`).Scan(&id); err != nil {
		log.Printf("creating a ticket: %v", err)
		http.Error(w, "Retry with the same idempotency key.", http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusCreated)
	fmt.Fprintln(w, "ticket", id)
}
