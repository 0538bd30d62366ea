package requests

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDiff_QuotesOnlyPublicFields(t *testing.T) {
	t.Parallel()
	require.Equal(t, []Difference{
		{Field: "email"},
		{Field: "lines[0].sku", Original: "mug", Current: "pen"},
		{Field: "lines[1]"},
		{Field: "sku"},
	}, diff(
		[]byte(`{"email":"a@example.com","lines":[{"sku":"mug","n":1}],"sku":{"secret":1}}`),
		[]byte(`{"email":"b@example.com","lines":[{"sku":"pen","n":1},{}],"sku":[]}`),
		[]string{"sku"}))
}
