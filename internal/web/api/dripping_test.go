package api_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

// A receiver that says 200 and then lets us wait for the rest has answered.
func TestADeliveryEndsWithTheStatus(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	r := newReceiver(t)
	r.Config.Handler = http.HandlerFunc(func(rw http.ResponseWriter, req *http.Request) {
		rw.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(rw).Flush()
		<-req.Context().Done()
	})
	w.register(r, "")
	w.post("/orders", "k", good)
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(t, err)
	require.NoError(t, w.deliver(context.Background(), w.deliveries()[0].Key, operations.DoOptions{Source: operations.SourceQueue}))
	require.Equal(t, operations.Succeeded, w.deliveries()[0].Outcome)
}
