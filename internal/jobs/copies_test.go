package jobs_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/receipts"
)

// calmInbox lets the mail server behave from now on.
func (s *shop) calmInbox() {
	s.t.Helper()
	s.remove(s.inbox + "/api/faults")
}

// expireLeases lets the time of whoever holds a letter pass.
func (s *shop) expireLeases() {
	s.t.Helper()
	_, err := s.pool.Exec(context.Background(), `UPDATE operations SET lease_until = clock_timestamp() - interval '1 second' WHERE state = 'running'`)
	require.NoError(s.t, err)
}

// planReceipt plans the receipt of an order and returns a service that sends it.
func (s *shop) planReceipt(orderID int64) (operations.Key, *receipts.Service) {
	s.t.Helper()
	in, err := receipts.Intent([]byte(fmt.Sprintf(`{"order_id":%d}`, orderID)))
	require.NoError(s.t, err)
	require.NoError(s.t, s.inTx(func(ctx context.Context, tx pgx.Tx) error { return s.ops.Plan(ctx, tx, operations.SourceRelay, in) }))
	return in.Key, receipts.NewService(s.ops, s.orders, s.mailer, receipts.Config{ShopURL: "http://shop.example", From: "Once <orders@once.example>"}, quiet)
}

// Workers that die over a letter leave as much doubt as answers that are lost.
func TestALetterOverWhichTwoWorkersDiedIsNotSentAThirdTime(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	o := s.place("ada@example.com", "pm_card_visa")
	key, service := s.planReceipt(o.ID)
	for range 2 {
		s.dieAfterSending(o.ID, func(operations.Key) {})
	}
	require.NoError(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Empty(t, s.mails("ada@example.com"))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND state = 'stuck' AND outcome_unknown`, key))

	// Whoever found that out sent nothing, so one more try is what a person can have.
	op, err := s.ops.Get(ctx, key)
	require.NoError(t, err)
	require.NoError(t, s.inTx(func(ctx context.Context, tx pgx.Tx) error {
		if err := s.ops.SendRound(ctx, tx, op); err != nil {
			return err
		}
		return s.ops.RecordAction(ctx, tx, op, operations.Action{Name: "replay", Actor: "grace", Reason: "nothing in the log of the server"})
	}))
	require.NoError(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Len(t, s.mails("ada@example.com"), 1)
}

// The server has said yes and the answer is stored, but the letter cannot be
// entered, however often it is tried. It has left once, and does not leave again.
func TestALetterThatWasTakenIsEnteredAndNotSentAgain(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	o := s.place("ada@example.com", "pm_card_visa")
	key, service := s.planReceipt(o.ID)
	for _, sql := range []string{`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''no room''; END'`,
		`CREATE TRIGGER refuse BEFORE INSERT ON receipts EXECUTE FUNCTION refuse()`} {
		_, err := s.pool.Exec(ctx, sql)
		require.NoError(t, err)
	}
	for range 4 {
		require.ErrorContains(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}), "no room")
		s.expireLeases()
	}
	require.Len(t, s.mails("ada@example.com"), 1)
	_, err := s.pool.Exec(ctx, `UPDATE operations SET claims = 59 WHERE op_key = $1`, key)
	require.NoError(t, err)
	require.NoError(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND state = 'stuck' AND NOT outcome_unknown AND error LIKE '%no room%'`, key))

	_, err = s.pool.Exec(ctx, `DROP TRIGGER refuse ON receipts`)
	require.NoError(t, err)
	op, err := s.ops.Get(ctx, key)
	require.NoError(t, err)
	require.NoError(t, s.inTx(func(ctx context.Context, tx pgx.Tx) error { return s.ops.SendRound(ctx, tx, op) }))
	require.NoError(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Len(t, s.mails("ada@example.com"), 1)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts WHERE op_key = $1 AND provider_response <> ''`, key))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND outcome = 'succeeded' AND NOT result ? 'second_copy_possible'`, key))
}

// What cannot even be written has not been sent, and leaves no doubt.
func TestALetterThatCannotBeWrittenIsNoLostAnswer(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	o := s.place("ada@example.com", "pm_card_visa")
	key, service := s.planReceipt(o.ID)
	_, err := s.pool.Exec(ctx, `ALTER TABLE orders RENAME TO orders_away`)
	require.NoError(t, err)
	for range 3 {
		require.Error(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
		_, err = s.pool.Exec(ctx, `UPDATE operations SET retry_at = clock_timestamp() WHERE op_key = $1`, key)
		require.NoError(t, err)
	}
	_, err = s.pool.Exec(ctx, `ALTER TABLE orders_away RENAME TO orders`)
	require.NoError(t, err)
	require.NoError(t, service.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Len(t, s.mails("ada@example.com"), 1)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND outcome = 'succeeded' AND NOT result ? 'second_copy_possible'`, key))
}
