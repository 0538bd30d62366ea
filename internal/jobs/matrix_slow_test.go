//go:build slow

package jobs_test

import (
	"fmt"
	"strings"
	"testing"

	"shop/internal/platform/fault"
)

// TestEveryPointInEveryMode injects each fault mode at each fault point and checks
// that another worker recovers without violating an invariant.
func TestEveryPointInEveryMode(t *testing.T) {
	t.Parallel()
	fault.Enable(nil)
	const shards = 4
	for shard := range shards {
		t.Run(fmt.Sprint("shard ", shard), func(t *testing.T) {
			t.Parallel()
			s := newShopOn(t, impatientPool(t))
			for i, place := range fault.Places {
				if i%shards != shard {
					continue
				}
				for _, mode := range fault.Modes {
					ok := t.Run(place.Point+" "+string(mode), func(t *testing.T) { s.strike(t, place.Point, mode, false) })
					if ok && strings.HasPrefix(place.Point, "charge.") && !cancels(place.Point) {
						ok = t.Run("tip "+place.Point+" "+string(mode), func(t *testing.T) { s.strike(t, place.Point, mode, true) })
					}
					if !ok {
						return // what it left undone would fail all that follow
					}
				}
			}
			s.requireWhole(t)
		})
	}
}
