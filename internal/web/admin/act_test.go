package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/money"
)

// A charge can succeed between the look at it and the refund, which took the amount
// that nobody could read yet for all that was paid.
func TestAnAmountThatCannotBeReadYetIsNotAllThereIs(t *testing.T) {
	t.Parallel()
	amount, err := readAmount("5.00", money.Money{})
	require.NoError(t, err)
	require.Negative(t, amount)
	amount, err = readAmount("5.00", money.Money{Amount: 9600, Currency: "usd"})
	require.NoError(t, err)
	require.EqualValues(t, 500, amount)
}
