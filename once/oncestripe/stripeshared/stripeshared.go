// Package stripeshared has the parts of package oncestripe that only the shop uses. It is not for services, and any
// release may change it.
package stripeshared

import (
	"context"
	"time"

	"once/internal/store"
	"once/oncestripe"
)

// Route returns a route that passes each event's JSON to handle, at least once and whatever its mode, account or
// installation. handle stores the work itself, in the client's database, and the library records only its failures:
// once.MarkStuck makes the event need attention, and any other error is retried.
//
// The transaction that advances the cursors stays open meanwhile, so that a restore ends it. handle therefore needs a
// second connection.
func Route(
	name string, since time.Time, handle func(ctx context.Context, event []byte) error, types ...string,
) oncestripe.Route {
	return store.CustomRoute(name, since, handle, types).(oncestripe.Route)
}
