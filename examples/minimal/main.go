// Command minimal accepts text messages over HTTP and sends each one once through an SMS provider.
// It needs PostgreSQL and no job queue.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncehttp"
	"once/oncemigrate"
)

type sms struct {
	ID   string `json:"id"`
	To   string `json:"to"`
	Text string `json:"text"`
}

var (
	sendSMS = once.NewKind[sms, int]("send-sms", func(m sms) once.ID { return once.ID{"id": m.ID} })

	addr     = flag.String("addr", "127.0.0.1:8090", "listen address")
	provider = flag.String("provider", "http://127.0.0.1:8091", "URL of a provider with idempotency keys and lookups")

	httpClient = http.Client{
		Timeout: time.Minute,
		// A redirect can turn the POST into a GET, whose success would prove nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
)

func main() {
	flag.Parse()
	log.Fatal(run(context.Background()))
}

func run(ctx context.Context) error {
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		return err
	}
	client := once.NewClient(pool, &once.Config{LeaseTTL: 2 * time.Second})
	routes := register(client)
	go client.RunSweeper(ctx) // step 2: runs new operations, and runs them again after an error or a crash

	listener, err := net.Listen("tcp", *addr)
	if err != nil {
		return err
	}
	fmt.Printf("http://%s\n", listener.Addr())
	return http.Serve(listener, routes)
}

func register(client *once.Client) http.Handler {
	sendSMS.Handle(client, send)
	// A message's ID is derived from its key, so a key must never be reused.
	keys := oncehttp.NewStore(client, &oncehttp.Options{TTL: oncehttp.Forever})
	account := func(*http.Request) string { return "demo" } // a real service authenticates the caller
	mux := http.NewServeMux()
	mux.Handle("POST /messages", oncehttp.Middleware(keys, account, accept(client)))
	return mux
}

// accept is step 1. The idempotency key, the operation and the response commit together.
func accept(client *once.Client) oncehttp.TxHandler {
	return func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
		var m sms
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || m.To == "" {
			http.Error(w, `Send JSON with "to" and "text".`, http.StatusBadRequest)
			return
		}
		m.ID = "sms_" + string(key[:32]) // derived, so a retry after a database restore gets the same ID
		if _, err := sendSMS.EnqueueTx(r.Context(), client, tx, m, nil); err != nil {
			log.Print(err)
			http.Error(w, "Retry with the same key.", http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusAccepted)
		fmt.Fprintln(w, m.ID)
	}
}

// send is step 3. If the process crashes here, the lease expires and the next worker retries with the same key.
func send(ctx context.Context, op *once.Op, m sms) (status int, _ error) {
	return once.Call(ctx, op, once.Step[int]{Name: "send", Lookup: find, Send: m.post})
}

// find asks the provider before every send. The key alone is not enough: it expires, and a message that is requested
// again after a database restore looks new.
func find(ctx context.Context, call *once.CallInfo) (status int, found bool, _ error) {
	query := url.Values{"idempotency_key": {call.Key}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, *provider+"?"+query.Encode(), nil)
	if err != nil {
		return 0, false, err
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return 0, false, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNotFound {
		return 0, false, errors.New(resp.Status)
	}
	return resp.StatusCode, resp.StatusCode == http.StatusOK, nil
}

func (m sms) post(ctx context.Context, call *once.CallInfo) (status int, _ error) {
	body, _ := json.Marshal(m) // strings always encode
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, *provider, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Idempotency-Key", call.Key)
	resp, err := httpClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusUnprocessableEntity {
		return 0, once.Decline(errors.New("the provider refused the message"))
	}
	if resp.StatusCode >= 300 { // a plain error leaves the outcome unknown, so the operation is retried
		return 0, errors.New(resp.Status)
	}
	return resp.StatusCode, nil
}
