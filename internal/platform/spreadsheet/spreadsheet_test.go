package spreadsheet_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/spreadsheet"
)

// https://owasp.org/www-community/attacks/CSV_Injection
func TestEscape_CoversEveryPlaceWhereACellCanBegin(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"", "Ada,", "Ada;", "Ada\t", "Ada\n", "Ada\r", "Ada\r\n", "\t", ";;"} {
		for _, formula := range []string{"=1+1", "+1", "-1", "@A1", `"=1`, `""-1`, " =1", "'=1", "''-1"} {
			text, want := before+formula+";"+formula, before+"'"+formula+";'"+formula
			require.Equal(t, want, spreadsheet.Escape(text))
			require.Equal(t, text, spreadsheet.Unescape(want))
		}
	}
}

func TestEscape_LeavesOrdinaryTextAlone(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"", "Lovelace, Ada", "ada+shop@example.com", "Jean-Luc; 'Tis a=b", "Call Ada, +353 1 234", "Cold; -5 °C",
		"one\ntwo", `{"amount":-5,"tags":["a","b"]}`,
	} {
		require.Equal(t, text, spreadsheet.Escape(text))
		require.Equal(t, text, spreadsheet.Unescape(text))
	}
}
