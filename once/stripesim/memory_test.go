package stripesim

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIdempotency_PurgesExpiredKeys(t *testing.T) {
	t.Parallel()
	const day = 24 * 60 * 60
	a := newAccount("shop")
	for i := range 4 * pruneEvery {
		key := strconv.Itoa(i)
		_, err := a.reserve(key, "fingerprint", "POST /v1/customers", "req_1", int64(i)*day/pruneEvery)
		require.Nil(t, err)
		a.idem[key].Status = 200
	}
	require.LessOrEqual(t, len(a.idem), 2*pruneEvery+1)
}

func TestRequestLog_EvictsOldestEntriesOverByteLimit(t *testing.T) {
	t.Parallel()
	log := requestLog{keep: 1000, limit: 10_000}
	for range 100 {
		log.add(requestEntry{Params: map[string]string{"k": strings.Repeat("v", 999)}})
		require.LessOrEqual(t, len(log.ring), 10)
	}
	require.Equal(t, 1000*len(log.ring), log.size)
	require.EqualValues(t, 100, log.ring[len(log.ring)-1].N)
}
