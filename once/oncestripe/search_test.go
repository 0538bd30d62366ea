package oncestripe

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/oncetest"
	"once/stripesim"
)

type bill struct {
	ID    string
	Since time.Time
}

var bills = once.NewKind[bill, string]("bill", func(b bill) once.ID { return once.ID{"id": b.ID} })

// account is a service that charges without a customer.
type account struct {
	*oncetest.Env
	t      *testing.T
	sim    *stripesim.Sim
	client *Client
	ops    *once.Client // unlike Env.Client, it runs handlers concurrently

	requests, lists atomic.Int64
	afterList       func(n int64) *Error // replaces the error of the nth list request
}

func newAccount(t *testing.T) *account {
	t.Parallel()
	a := &account{Env: oncetest.New(t), t: t, sim: stripesim.Start(t)}
	a.Connect(a.sim)
	a.Advance(time.Minute) // so that no payment is as old as the tables
	a.ops = once.NewClient(a.Pool, &once.Config{
		Concurrency: 40, LeaseTTL: time.Hour, Logger: slog.New(slog.DiscardHandler),
	})
	a.client = newClient(a.sim, Config{Around: a.around})
	bills.Handle(a.ops, a.pay)
	return a
}

func (a *account) pay(ctx context.Context, op *once.Op, b bill) (string, error) {
	_, err := a.client.Charge(ctx, op, Payment{
		ID: b.ID, Since: b.Since, Amount: 900, Currency: "usd", PaymentMethod: "pm_card_visa",
	})
	return "", err
}

func (a *account) around(_ context.Context, send func() (once.CallInfo, *Error)) *Error {
	a.requests.Add(1)
	call, err := send()
	if call.Name != "find" {
		return err
	}
	if n := a.lists.Add(1); a.afterList != nil {
		return a.afterList(n)
	}
	return err
}

func (a *account) enqueue(id any, since time.Time) once.Key {
	key, err := bills.Enqueue(a.t.Context(), a.ops, bill{fmt.Sprint(id), since}, nil)
	require.NoError(a.t, err)
	return key
}

func (a *account) charge(id any, since time.Time) once.Operation {
	op, err := a.ops.Run(a.t.Context(), a.enqueue(id, since), &once.RunOptions{Early: true})
	require.NoError(a.t, err)
	return op
}

// addPage adds a page of other PaymentIntents.
func (a *account) addPage() {
	for range 100 {
		_, err := a.sim.API.PaymentIntents.New(&stripe.PaymentIntentParams{
			Amount: stripe.Int64(100), Currency: stripe.String("usd"),
		})
		require.NoError(a.t, err)
	}
}

func TestSearch_IsSharedByAnOldBacklog(t *testing.T) {
	const backlog = 200
	a := newAccount(t)
	for id := range backlog {
		a.enqueue(id, a.Now())
	}
	a.Advance(21 * time.Hour)
	_, err := a.ops.Sweep(t.Context())
	require.NoError(t, err)
	require.Len(t, a.sim.Charges(), backlog)
	require.EqualValues(t, 2*backlog, a.requests.Load()-a.lists.Load())
	require.Less(t, a.lists.Load(), int64(backlog/2))
}

func TestSearch_KeepsUpWithoutMakingNewPaymentsWait(t *testing.T) {
	a := newAccount(t)
	require.True(t, a.charge("first", a.Now()).Succeeded())
	require.EqualValues(t, 2, a.requests.Load())

	platform := a.client
	a.client = platform.Connected("acct_1") // as an account that joins later
	require.True(t, a.charge("direct", a.Now()).Succeeded())
	a.addPage()
	a.addPage()
	for range 42 { // nobody orders
		a.Advance(30 * time.Minute)
		_, err := a.ops.Sweep(t.Context())
		require.NoError(t, err)
	}
	require.Less(t, a.lists.Load(), int64(45))

	before := a.requests.Load()
	require.True(t, a.charge("next", a.Now()).Succeeded())
	a.client = platform
	require.True(t, a.charge("last", a.Now()).Succeeded())
	require.EqualValues(t, 4, a.requests.Load()-before)
}

// The restore erases the order itself, so its retry looks like a new payment.
func TestSearch_FindsAPaymentWhoseAgeARestoreHasErased(t *testing.T) {
	a := newAccount(t)
	backup := a.Backup()
	a.charge("lost", a.Now())
	a.Restore(backup)
	a.addPage()
	a.Advance(25 * time.Hour)
	require.True(t, a.charge("lost", a.Now()).Succeeded())
	require.Len(t, a.sim.Charges(), 1)
}

func TestSearch_ReachesBackBeforeTheTablesExisted(t *testing.T) {
	a := newAccount(t)
	since := a.Now()
	a.charge("old", since)
	for range 2 {
		a.Advance(time.Hour)
		a.addPage()
	}
	a.Advance(72 * time.Hour)
	a.Exec(`
		DELETE FROM operations;
		UPDATE once_stripe_scans
		SET read_from = extract(epoch FROM now()), read_to = extract(epoch FROM now()), current_at = now()`)
	require.True(t, a.charge("old", since).Succeeded())
	require.Len(t, a.sim.Charges(), 1)
}

// lose pays a bill, buries it under a page of others, erases it from the database and lets its keys expire.
func (a *account) lose(id string) (since time.Time) {
	since = a.Now()
	a.charge(id, since)
	a.Exec(`DELETE FROM operations`)
	a.Advance(time.Hour)
	a.addPage()
	a.Advance(25 * time.Hour)
	return since
}

func TestSearch_ResumesAfterAnError(t *testing.T) {
	a := newAccount(t)
	since := a.lose("lost")
	a.afterList = func(n int64) *Error {
		if n == 2 {
			return &Error{Message: "timeout"}
		}
		return nil
	}
	require.Equal(t, once.Waiting, a.charge("lost", since).State)
	require.True(t, a.charge("lost", since).Succeeded())
	require.Len(t, a.sim.Charges(), 1)
	require.EqualValues(t, 4, a.lists.Load(), "the first page, the second twice, and a pass after the second claim")
}

func TestSearch_DropsAPageThatWasReadBeforeARestore(t *testing.T) {
	a := newAccount(t)
	since := a.Now()
	a.addPage()
	a.charge("lost", since) // on the first page
	a.Exec(`DELETE FROM operations`)
	a.Advance(25 * time.Hour)
	a.afterList = func(n int64) *Error {
		if n == 2 {
			a.Exec(`DELETE FROM once_stripe_intents; DELETE FROM once_stripe_scans WHERE scope <> ''`)
		}
		return nil
	}
	require.True(t, a.charge("lost", since).Succeeded())
	require.Len(t, a.sim.Charges(), 1)
}

func TestSearch_IsSeparateForEachAccount(t *testing.T) {
	scopeOf := func(key string, config Config) string { return mustNew(key, "prod", &config).scope }
	require.NotEqual(t, scopeOf("sk_test_a", Config{}), scopeOf("sk_test_b", Config{}))
	require.NotEqual(t, scopeOf("sk_test_a", Config{}), mustNew("sk_test_a", "other", nil).scope)
	platform := mustNew("sk_test_a", NoInstallation, nil)
	require.NotEqual(t, platform.scope, platform.Connected("acct_1").scope)
	require.NotEqual(t, platform.Connected("acct_2").scope, platform.Connected("acct_1").scope)
	require.Equal(t, scopeOf("sk_test_a", Config{ScanName: "live"}), scopeOf("sk_test_b", Config{ScanName: "live"}))
}

func TestSearch_StartsOverIfItsCursorIsGone(t *testing.T) {
	a := newAccount(t)
	since := a.lose("lost")
	a.Exec(`UPDATE once_stripe_scans SET pass = '{"from": 1, "cursor": "pi_deleted"}'`)
	require.True(t, a.charge("lost", since).Succeeded())
	require.Len(t, a.sim.Charges(), 1)
}

func TestSearch_NeverPaysAPaymentIntentThatItHasMissed(t *testing.T) {
	a := newAccount(t)
	since := a.Now()
	a.sim.FailNext("POST /v1/payment_intents", "drop_after")
	a.charge("slow", since)
	a.Advance(time.Minute)
	a.Exec(`UPDATE once_stripe_scans SET read_to = extract(epoch FROM now())`) // while the request was running
	a.Advance(time.Minute)

	backup := a.Backup()
	require.True(t, a.charge("slow", since).Succeeded())
	a.Restore(backup)
	a.Advance(25 * time.Hour)
	require.True(t, a.charge("slow", since).Succeeded())
	require.Len(t, a.sim.Charges(), 1)
}

func TestSearch_NeedsNoOlderPageForAPaymentAsOldAsTheTables(t *testing.T) {
	a := newAccount(t)
	since := a.Now().Truncate(time.Second).Add(-100 * time.Millisecond)
	a.Exec(`UPDATE once_stripe_scans SET read_from = extract(epoch FROM $1::timestamptz) - 3600`, since) // as migrated
	a.Advance(21 * time.Hour)
	require.True(t, a.charge("first", since).Succeeded())
	require.EqualValues(t, 1, a.lists.Load())
}

func TestSearch_StartsInASweeperThatIsAlreadyRunning(t *testing.T) {
	a := newAccount(t)
	ctx, cancel := context.WithCancel(t.Context())
	var sweeper sync.WaitGroup
	sweeper.Go(func() { a.ops.RunSweeper(ctx) })
	defer sweeper.Wait()
	defer cancel()

	a.Advance(3 * time.Hour)
	a.enqueue("first", a.Now()) // it is too new to read the list itself
	require.Eventually(t, func() bool { return a.lists.Load() == 1 }, 20*time.Second, 10*time.Millisecond)
}

func TestSearch_IsKeptCurrentForTheAccountsOfEveryProcess(t *testing.T) {
	a := newAccount(t)
	var processes []*once.Client
	for _, id := range []string{"acct_1", "acct_2"} {
		a.ops = once.NewClient(a.Pool, new(a.ops.Config()))
		a.client = newClient(a.sim, Config{Around: a.around}).Connected(id)
		bills.Handle(a.ops, a.pay)
		require.True(t, a.charge(id, a.Now()).Succeeded())
		processes = append(processes, a.ops)
	}
	a.Advance(3 * time.Hour)
	for _, ops := range processes {
		before := a.lists.Load()
		_, err := ops.Sweep(t.Context())
		require.NoError(t, err)
		require.Greater(t, a.lists.Load(), before)
	}
}

func TestSearch_HasNoTaskWithoutASince(t *testing.T) {
	t.Parallel()
	var customer string
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Charge(ctx, op, Payment{
			ID: "inv_1", Customer: customer, Amount: 900, Currency: "usd", PaymentMethod: "pm_card_visa",
		})
		return err
	})
	created, err := s.sim.API.Customers.New(nil)
	require.NoError(t, err)
	customer = created.ID
	s.Drain()
	require.True(t, s.get().Succeeded())
	var tasks int
	require.NoError(t, s.Pool.QueryRow(t.Context(), `SELECT count(*) FROM once_tasks`).Scan(&tasks))
	require.Zero(t, tasks)
}
