package torture

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testenv"
)

// shown is what a run prints in three seconds, or in half a minute without a terminal.
func shown(t *testing.T, terminal bool, during time.Duration) string {
	var out bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		r := &run{Config: Config{Orders: 300, Kills: 15, Terminal: terminal, Out: &out}, w: &testenv.World{}}
		r.storm.prepare(r)
		r.book.answered.Store(100)
		r.storm.say("PostgreSQL ends: %s", "kill -9")
		stop := r.show(t.Context())
		time.Sleep(during + time.Millisecond)
		stop()
		stop() // as at the end of a run that has stopped it already
	})
	return out.String()
}

// On a terminal one line is drawn over and over, with the trouble of the moment, and
// is gone in the end. Nothing folds it, however narrow the terminal is: what was
// folded could not be drawn over.
func TestTheBarStaysInItsLine(t *testing.T) {
	t.Parallel()
	drawn := shown(t, true, time.Second)
	require.NotContains(t, drawn, "\n")
	lines := strings.Split(drawn, "\r\x1b[K")
	require.Len(t, lines, 7, "five times a second, with nothing before the first and after the last")
	require.Empty(t, lines[0])
	for _, line := range lines[1:6] {
		require.Equal(t, "\x1b[?7l[########················] 100/300 orders  0/15 kills  PostgreSQL ends: kill -9\x1b[?7h", line)
	}
	require.Empty(t, lines[6])
}

func TestElsewhereALineComesNowAndThen(t *testing.T) {
	t.Parallel()
	printed := shown(t, false, 30*time.Second)
	require.Regexp(t, `^(\d\d:\d\d:\d\d  100/300 orders answered, 0/15 kills; PostgreSQL ends: kill -9\n){3}$`, printed)
}
