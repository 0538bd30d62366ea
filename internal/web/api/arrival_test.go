package api_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/web/api"
)

// A body that breaks off is refused as unreadable, and leaves the key free.
func TestABodyThatBreaksOffLeavesTheKeyFree(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
	require.NoError(t, err)
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "POST %s/orders HTTP/1.1\r\nHost: shop\r\nAuthorization: Bearer shop_house\r\nIdempotency-Key: k\r\nTransfer-Encoding: chunked\r\n\r\nsoon\r\n", api.Base)
	require.NoError(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusBadRequest, resp.StatusCode)
	require.Equal(t, http.StatusCreated, w.post("/orders", "k", good).status)
}

// A database that goes away in the middle of a request is away for a moment: the
// program is told to come again, and when.
func TestADatabaseThatGoesAwayIsUnavailable(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	_, err := w.pool.Exec(ctx, `CREATE FUNCTION go_away() RETURNS trigger LANGUAGE plpgsql AS
		$$ BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); RETURN NEW; END $$`)
	require.NoError(t, err)
	_, err = w.pool.Exec(ctx, `CREATE TRIGGER go_away BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION go_away()`)
	require.NoError(t, err)
	r := w.post("/orders", "k", good)
	require.Equal(t, http.StatusServiceUnavailable, r.status, r.raw)
	require.Equal(t, "unavailable", r.problem(t))
	require.Equal(t, "1", r.header.Get("Retry-After"))
	_, err = w.pool.Exec(ctx, `DROP TRIGGER go_away ON orders`)
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, w.post("/orders", "k", good).status)
}

// The charge exists, so that nothing can be done with its money is an answer by
// the state of things: a repeat gets it too, whatever has become of the charge.
func TestAdjustments_RefuseAnUnpaidCharge(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	chargeOf := func(order string) string {
		return w.get("/orders/" + order + "/charges").json(t)["data"].([]any)[0].(map[string]any)["id"].(string)
	}
	declined := chargeOf(w.declined("d"))
	w.stop()
	order := w.post("/orders", "k", good).text(t, "id")
	_, err := w.relay.RunOnce(context.Background()) // plans the charge, which nobody works on
	require.NoError(t, err)
	requested := chargeOf(order)
	for _, charge := range []string{declined, requested} {
		for _, what := range []string{"refunds", "captures", "voids"} {
			path := "/charges/" + charge + "/" + what
			first := w.post(path, "m", "")
			require.Equal(t, http.StatusConflict, first.status, "%s: %s", path, first.raw)
			again := w.post(path, "m", "")
			if charge == requested {
				require.Equal(t, "payment-pending", again.problem(t))
				continue
			}
			require.Equal(t, "conflict", first.problem(t))
			require.Equal(t, first.raw, again.raw)
			require.Equal(t, "true", again.header.Get("Idempotent-Replayed"), path)
		}
	}
}

// However long somebody is ready to wait, it is 30 seconds at most; and what is
// no length of time is refused whether or not there is something to wait for.
func TestAWaitOfCenturiesIsHalfAMinute(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	order, charge := w.paid("k")
	for _, seconds := range []string{"31", "9223372037", "18446744073709551616"} {
		r, err := w.ask(context.Background(), "shop_house", http.MethodGet, "/charges/"+charge, "", http.Header{"Prefer": {"wait=" + seconds}})
		require.NoError(t, err, seconds)
		require.Equal(t, http.StatusOK, r.status)
		require.Equal(t, "wait=30", r.header.Get("Preference-Applied"))
		require.Equal(t, "wait=30", w.get("/charges/"+charge+"?wait="+seconds).header.Get("Preference-Applied"))
	}
	for _, path := range []string{"/orders/" + order, "/charges/" + charge} {
		require.Equal(t, http.StatusUnprocessableEntity, w.get(path+"?wait=-1").status, path)
	}
}
