package api_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStock_ConcurrentBuyersGetExactlyWhatIsAvailable(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{keyWait: time.Minute})
	e.exec(`UPDATE products SET stock = 10, supplied = 10`)
	const body = `{"email":"ada@example.com","name":"Ada","payment_method":"pm_card_visa",
		"lines":[{"sku":"enamel-mug","quantity":1}]}`
	buy := func(i int) response { return e.post("/orders", fmt.Sprint("buyer-", i/2), body) }

	statuses := map[int]int{}
	for r := range e.background(100, buy) { // 50 buyers send their request twice
		statuses[r.status]++
		if r.status == http.StatusConflict {
			assert.Equal(t, "out-of-stock", r.errorType())
		}
	}
	require.Equal(t, map[int]int{http.StatusCreated: 20, http.StatusConflict: 80}, statuses)
	e.waitForCount(10, `SELECT count(*) FROM payments`)
	require.Equal(t, 10, e.count(`SELECT count(*) FROM orders`))
	require.Zero(t, e.count(`SELECT stock FROM products WHERE sku = 'enamel-mug'`))
}

func TestStock_RetryReservesBeforeCharging(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	path := "/orders/" + e.declinedOrder("order") + "/charges"
	const balance = `{"purpose":"balance","payment_method":"pm_card_visa"}`
	e.exec(`UPDATE products SET stock = 1, supplied = 1`)
	require.EqualValues(t, 1, e.get("/products").value("data.0.stock"))

	refused := e.post(path, "k1", balance).expect(http.StatusConflict)
	require.Equal(t, "out-of-stock", refused.errorType())
	require.Equal(t, "enamel-mug", refused.text("sku"))
	e.post(path, "k2", `{"purpose":"partial","amount":500,"payment_method":"pm_card_visa"}`).expect(http.StatusConflict)

	e.exec(`UPDATE products SET stock = 2, supplied = 2`)
	e.post(path, "k1", balance).expectReplayOf(refused)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM operations WHERE kind = 'charge'`))
	e.post(path, "k3", balance).expect(http.StatusAccepted)
	require.Zero(t, e.count(`SELECT stock FROM products WHERE sku = 'enamel-mug'`))
}
