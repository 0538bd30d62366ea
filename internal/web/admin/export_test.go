package admin

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCSVText_EscapesTextInJSONButNotNumbers(t *testing.T) {
	t.Parallel()
	require.Equal(t, `{"name":"Ada;'=1+1;"}`, csvText(map[string]string{"name": "Ada;=1+1;"}))
	require.Equal(t, "-5", csvText(new(int64(-5))))
}
