// Command marketplace takes bookings. It authorizes the guest's card, and pays the host who accepts, less a fee.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncehttp"
	"once/oncemigrate"
	"once/oncestripe"
)

const schema = `
	CREATE TABLE IF NOT EXISTS listings (id text PRIMARY KEY, host text NOT NULL, price bigint NOT NULL);
	CREATE TABLE IF NOT EXISTS bookings (
		id text PRIMARY KEY, host text NOT NULL, amount bigint NOT NULL, status text NOT NULL DEFAULT 'pending',
		payment_intent text, fee bigint NOT NULL DEFAULT 0, refunded bigint NOT NULL DEFAULT 0)`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	_, err = pool.Exec(ctx, schema)
	if err := errors.Join(err, oncemigrate.Up(ctx, pool, "")); err != nil {
		log.Fatal(err)
	}
	payments, err := oncestripe.New(os.Getenv("STRIPE_SECRET_KEY"), os.Getenv("INSTALLATION"),
		&oncestripe.Config{URL: os.Getenv("STRIPE_API_BASE")})
	if err != nil {
		log.Fatal(err)
	}
	s := &service{ops: once.NewClient(pool, nil), stripe: payments, url: "http://127.0.0.1:8090"}
	routes, err := s.register(ctx, os.Getenv("STRIPE_WEBHOOK_SECRET"))
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Addr: "127.0.0.1:8090", Handler: routes}
	go func() { log.Print(server.ListenAndServe()); stop() }()
	s.ops.RunSweeper(ctx)
	_ = server.Shutdown(context.Background()) // waits for the requests in flight
}

type service struct {
	ops    *once.Client
	stripe *oncestripe.Client
	url    string // where guests reach the service
}

// register adds the operations' handlers to the client, and returns the routes.
func (s *service) register(ctx context.Context, webhookSecret string) (http.Handler, error) {
	authorize.Handle(s.ops, s.authorize)
	capture.Handle(s.ops, s.capture)
	void.Handle(s.ops, s.void)
	refund.Handle(s.ops, s.refund)
	events, err := s.stripe.ReceiveEvents(ctx, s.ops) // without routes, events only wake operations
	if err != nil {
		return nil, err
	}
	webhook, err := events.Webhook(webhookSecret)
	if err != nil {
		return nil, err
	}

	mux, keys := http.NewServeMux(), oncehttp.NewStore(s.ops, &oncehttp.Options{TTL: oncehttp.Forever})
	post := func(path string, h oncehttp.TxHandler) {
		mux.Handle("POST "+path, oncehttp.Middleware(keys, account, h))
	}
	post("/bookings", s.book)
	post("/bookings/{id}/accept", s.change(capture, decideSQL))
	post("/bookings/{id}/decline", s.change(void, decideSQL))
	post("/bookings/{id}/refunds", s.change(refund, refundSQL))
	mux.HandleFunc("GET /bookings/{id}/payment", s.awaitPayment)
	mux.Handle("POST /webhooks/stripe", webhook)
	return mux, nil
}

// account stands in for authentication. It returns a guest's customer ID or a host's account ID.
func account(r *http.Request) string {
	user, _, _ := r.BasicAuth()
	return user
}

func (s *service) book(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
	b := booking{ID: "bk_" + string(key[:24]), Guest: account(r), Card: r.FormValue("card")} // the same after a restore
	b.ReturnURL = s.url + "/bookings/" + b.ID + "/payment"
	err := tx.QueryRow(r.Context(), `
		INSERT INTO bookings (id, host, amount)
		SELECT $1, host, price FROM listings WHERE id = $2
		RETURNING host, amount`, b.ID, r.FormValue("listing")).Scan(&b.Host, &b.Amount)
	if err == nil {
		w.Header().Set("Location", b.ReturnURL)
		_, err = authorize.EnqueueTx(r.Context(), s.ops, tx, b, nil)
	}
	respond(w, http.StatusAccepted, err)
}

// awaitPayment sends the guest to 3D Secure if the card needs it, and otherwise waits for the authorization.
func (s *service) awaitPayment(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 20*time.Second)
	defer cancel()
	key, keyErr := authorize.Key(booking{ID: r.PathValue("id"), Guest: account(r)})
	action, err := s.stripe.NextAction(ctx, s.ops, key)
	if action != nil {
		http.Redirect(w, r, action.RedirectURL, http.StatusSeeOther)
		return
	}
	if err = errors.Join(keyErr, err); err == nil {
		_, err = authorize.Wait(ctx, s.ops, key)
	}
	respond(w, http.StatusOK, err)
}

const decideSQL = `
	UPDATE bookings SET status = 'decided'
	WHERE id = @id AND host = @host AND status = 'authorized'
	RETURNING payment_intent, amount`

const refundSQL = `
	UPDATE bookings SET refunded = refunded + @amount
	WHERE id = @id AND host = @host AND status = 'paid' AND @amount BETWEEN 1 AND amount - refunded
	RETURNING payment_intent, @amount`

// change returns a handler for hosts. If sql finds that the booking allows it, the handler enqueues an operation.
func (s *service) change(kind once.Kind[change, string], sql string) oncehttp.TxHandler {
	return func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
		c := change{ID: string(key), Booking: r.PathValue("id")}
		amount, _ := strconv.ParseInt(r.FormValue("amount"), 10, 64) // refundSQL refuses an invalid one
		args := pgx.NamedArgs{"id": c.Booking, "host": account(r), "amount": amount}
		err := tx.QueryRow(r.Context(), sql, args).Scan(&c.PaymentIntent, &c.Amount)
		if err == nil {
			_, err = kind.EnqueueTx(r.Context(), s.ops, tx, c, nil)
		}
		respond(w, http.StatusAccepted, err)
	}
}

func respond(w http.ResponseWriter, success int, err error) {
	switch _, unpaid := errors.AsType[*once.FinalError](err); {
	case err == nil:
		w.WriteHeader(success)
	case unpaid:
		http.Error(w, "The payment did not go through. Book again with another card.", http.StatusPaymentRequired)
	case errors.Is(err, pgx.ErrNoRows), errors.Is(err, once.ErrNotFound):
		http.Error(w, "Not found, or the booking's status or amount does not allow this.", http.StatusNotFound)
	default:
		log.Print(err)
		http.Error(w, "Try again later.", http.StatusInternalServerError)
	}
}
