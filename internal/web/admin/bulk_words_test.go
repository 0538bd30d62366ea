package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/platform/money"
)

func TestAPlanSaysWhichPartOfItMovesMoney(t *testing.T) {
	t.Parallel()
	yen := []money.Money{{Amount: 6140, Currency: "jpy"}}
	both := []money.Money{{Amount: 100, Currency: "jpy"}, {Amount: 3600, Currency: "usd"}}
	require.Equal(t, []string{"31 answer from the stored result; nothing is sent", "4 look up first what became of them", "2 are sent now and move ¥6,140 at most"},
		planWords(actions.Tally{Stored: 31, Look: 4, Send: 2, Moves: yen, MovesBy: map[string][]money.Money{actions.PlanSend: yen}}))
	require.Equal(t, []string{"4 look up first what became of them; what has not happened yet moves ¥100 and $36.00 at most"},
		planWords(actions.Tally{Look: 4, Moves: both, MovesBy: map[string][]money.Money{actions.PlanLook: both}}))
}
