package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
)

// Somebody who did not see the answer repeats the command, and money moves once.
func TestACommandThatIsRepeatedMovesMoneyOnce(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	refundedOrder(t, pool, simtest.Stripe(t))
	count := func(table string) (n int) {
		require.NoError(t, pool.QueryRow(context.Background(), `SELECT count(*) FROM `+table).Scan(&n))
		return n
	}
	for command, args := range map[string][]string{
		"refunds":         {"refund", "1001", "--amount", "2.50", "--reason", "scratched"},
		"additional_charges": {"charge", "1001", "--purpose", "tip", "--amount", "5.00", "--payment-method", "pm_card_visa"},
	} {
		args = append(args, "--database-url", pool.Config().ConnString())
		before := count(command)
		code, out, problem := runShop(t, args...)
		require.Equal(t, exitOK, code, problem)
		require.Contains(t, out, "is entered")
		code, out, problem = runShop(t, args...)
		require.Equal(t, exitOK, code, problem)
		require.Contains(t, out, "exists already")
		require.Contains(t, out, "--id")
		require.Equal(t, before+1, count(command))
	}
	code, out, problem := runShop(t, "refund", "1001", "--amount", "2.50", "--reason", "scratched", "--id", "rfd_second", "--database-url", pool.Config().ConnString())
	require.Equal(t, exitOK, code, problem)
	require.Contains(t, out, "is entered", "another one has a name of its own")

	// All that is left is another amount than the one that has the name.
	all := []string{"refund", "1001", "--all", "--reason", "the rest", "--database-url", pool.Config().ConnString(), "--id"}
	code, _, problem = runShop(t, append(all, "rfd_second")...)
	require.Equal(t, exitFailed, code)
	require.Contains(t, problem, "exists for another order, payment or amount")
	for _, said := range []string{"is entered", "exists already"} {
		code, out, problem = runShop(t, append(all, "rfd_all")...)
		require.Equal(t, exitOK, code, problem)
		require.Contains(t, out, said)
	}

	// Less than Stripe charges is refused before it is entered.
	code, _, problem = runShop(t, "charge", "1001", "--purpose", "tip", "--amount", "0.01", "--payment-method", "pm_card_visa", "--database-url", pool.Config().ConnString())
	require.Equal(t, exitFailed, code)
	require.Contains(t, problem, "at least $0.50")
}
