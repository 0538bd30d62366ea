// Command minimal accepts text messages over HTTP and sends each one once through an SMS provider.
// It uses the idempotency, outbox and operations packages, and no job queue.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/idempotency"
	"shop/internal/outbox"
	"shop/internal/platform/backoff"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

const kind = "send-sms"

var (
	addr     = flag.String("addr", "127.0.0.1:8090", "listen address")
	provider = flag.String("provider", "http://127.0.0.1:8091", "URL of a provider that supports Idempotency-Key")
	migrate  = flag.Bool("migrate", false, "create the tables first")

	client = http.Client{
		Timeout: time.Minute,
		// A redirect can turn the POST into a GET, whose success would prove nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	retries = backoff.Policy{Base: time.Second, Max: time.Minute}
)

func main() {
	flag.Parse()
	log.Fatal(run(context.Background()))
}

func run(ctx context.Context) error {
	pool, err := postgres.Open(ctx, os.Getenv("DATABASE_URL"), postgres.Options{})
	if err != nil {
		return err
	}
	if *migrate {
		if _, err := pool.Exec(ctx, once.Schema+outbox.Schema); err != nil {
			return fmt.Errorf("creating the tables (use -migrate only once): %w", err)
		}
	}
	owner := fmt.Sprint("sms/", os.Getpid())
	ops := once.NewClient(pool, &once.Config{InTx: postgres.InTx, Hook: fault.Hook, Owner: owner, LeaseTTL: 2 * time.Second})

	// Step 2: the relay turns each outbox message into an operation.
	go outbox.NewRelay(pool, func(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
		var specs []once.Spec
		for _, m := range messages {
			specs = append(specs, once.Spec{
				Kind: kind, Identity: m.SubjectID, Params: m.Payload, CreatedAt: m.CreatedAt,
			})
		}
		_, err := ops.Plan(ctx, tx, onceadmin.SourceRelay, specs...)
		return err
	}, outbox.RelayOptions{}).Run(ctx)

	// Step 3: the sweeper delivers new operations after one lease TTL, and again after a crash or a failed attempt.
	go once.NewSweeper(ops, once.SweeperConfig{
		Kinds: []string{kind},
		Enqueue: func(_ context.Context, _ pgx.Tx, overdue []once.Overdue) error {
			for _, op := range overdue {
				go deliver(ctx, ops, op.Key)
			}
			return nil
		},
	}).Run(ctx)

	keys := idempotency.NewStore(ops, idempotency.Options{TTL: 24 * time.Hour})
	account := func(*http.Request) string { return "demo" } // a real service authenticates the caller
	http.Handle("POST /messages", idempotency.Middleware(keys, account, accept))
	listener, err := net.Listen("tcp", *addr)
	if err != nil {
		return err
	}
	fmt.Printf("http://%s\n", listener.Addr())
	return http.Serve(listener, nil)
}

// accept is step 1. The idempotency key, the outbox message and the response commit together.
func accept(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
	var sms struct {
		To   string `json:"to"`
		Text string `json:"text"`
	}
	if err := json.NewDecoder(r.Body).Decode(&sms); err != nil || sms.To == "" {
		http.Error(w, `Send JSON with "to" and "text".`, http.StatusBadRequest)
		return
	}
	id := "sms_" + string(key[:32]) // derived, so a retry after a database restore gets the same ID
	if err := outbox.Append(r.Context(), tx, "sms.accepted", "sms", id, sms); err != nil {
		log.Print(err)
		http.Error(w, "Retry with the same key.", http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusAccepted)
	fmt.Fprintln(w, id)
}

func deliver(ctx context.Context, ops *once.Client, key once.Key) {
	if _, err := ops.Do(ctx, key, once.RunOptions{}, send); err != nil && !once.IsSkipped(err) {
		log.Print(err)
	}
}

// send is step 4. If the process crashes here, the lease expires and the next worker retries with the same key.
func send(ctx context.Context, lease *once.Op) error {
	if lease.Age() > 20*time.Hour {
		return lease.MarkStuck(ctx, once.StuckParams{
			Reason: "key_expired", Error: "the provider may have expired the key; check its logs", OutcomeUnknown: true,
		}, nil)
	}
	call := once.CallInfo{Name: "send", Key: lease.Key.Call("send")}
	err := lease.Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, *provider, bytes.NewReader(lease.Params))
		if err != nil {
			return call, err
		}
		req.Header.Set("Idempotency-Key", call.Key)
		resp, err := client.Do(req)
		if err != nil {
			return call, err
		}
		call.Status = resp.StatusCode
		return call, resp.Body.Close()
	})

	switch call.Status {
	case http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNoContent:
		return lease.Complete(ctx, once.Completion{Outcome: once.Succeeded}, nil)
	case http.StatusUnprocessableEntity: // a definite refusal
		return lease.Complete(ctx, once.Completion{Outcome: once.Declined}, nil)
	default: // an unknown outcome is never a failure
		return lease.Wait(ctx, once.WaitParams{
			After: retries.Delay(lease.Attempts), Reason: "provider_error", OutcomeUnknown: true,
			Error: fmt.Sprintf("status %d, error %v", call.Status, err),
		})
	}
}
