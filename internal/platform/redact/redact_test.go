package redact_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/redact"
)

func TestPerson_MatchesWholeWordsInAnyCase(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	const others = "ba+1@x.io b.a+1@x.io o'a+1@x.io a+1@x.io.uk a+1@x.ion aa1@x.io"
	for _, tc := range []struct{ name, text, want string }{
		{"", "<A+1@X.io>, 'a+1@x.io', q=a%2B1%40x.io.", "<[erased]>, '[erased]', q=[erased]."},
		{"", others, others},
		{"Al", "Al's final call, also Alésia", "[erased]'s final call, also Alésia"},
		{`Zoë "Z" \d (.*`, `for ZOË "Z" \d (.* only`, "for [erased] only"},
		{"山田", "山田様から", "[erased]様から"},
	} {
		got, err := redact.NewPerson([]string{"a+1@x.io"}, tc.name).Text(t.Context(), pool, tc.text)
		require.NoError(t, err)
		assert.Equal(t, tc.want, got)
	}
}
