package torture

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"shop/internal/dev/testenv"
)

// purchase is an order as the client that wanted it knows it.
type purchase struct {
	N       int
	Browser bool
	Email   string
	Name    string
	SKU     string
	Pieces  int
	Card    string
	AtBank  string // what the shopper does where the card asks for it
	Paying  bool   // the card, or the second one, is good
	Open    bool   // paid or not, either is right
	Retried bool   // a second card has been tried
	Held    bool   // the money is held first
	EndSent bool   // somebody has asked for an end of the hold
	End     string // how it was to end, as answered: "paid", "canceled" or ""
	ID      string // public id as answered; "" until then
	Total   int64  // minor units, as shown or answered
	Answers int    // answers that named an order
}

// book is what the clients know.
type book struct {
	prices map[string]int64 // by SKU, minor units
	skus   []string

	numbers  atomic.Int64
	answered atomic.Int64
	repeats  atomic.Int64 // requests that had to be sent again
	doubled  atomic.Int64 // requests that were sent twice on purpose
	atBank   atomic.Int64 // shoppers who have come to the bank's page and decided there

	mu        sync.Mutex
	purchases []*purchase
	asked     []string // refunds that may be here, answered or not
	refunds   []giveBack
	letters   map[string]int // receipts that an operator wanted sent again, by recipient
	givenUp   []string       // operations that an operator wanted to end
	wrong     []string
}

// open reads the catalogue.
func (b *book) open(ctx context.Context, w *testenv.World) error {
	var body struct {
		Data []struct {
			SKU   string `json:"sku"`
			Price int64  `json:"price"`
		} `json:"data"`
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, w.Web[0].URL()+"/api/v1/products", nil)
	if err != nil {
		return fmt.Errorf("preparing to read the catalogue: %w", err)
	}
	req.Header.Set("Authorization", "Bearer "+w.APIKey)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("reading the catalogue: %w", err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return fmt.Errorf("reading the catalogue: %w", err)
	}
	if len(body.Data) == 0 {
		return fmt.Errorf("reading the catalogue: it is empty; the answer was %s", resp.Status)
	}
	b.letters = map[string]int{}
	b.prices = map[string]int64{}
	for _, p := range body.Data {
		b.prices[p.SKU] = p.Price
		b.skus = append(b.skus, p.SKU)
	}
	slices.Sort(b.skus)
	return nil
}

// number names the next purchase. A number that is given back could go to another
// client while its neighbour is out, and the two would be one buyer; so a purchase
// that is not made leaves a gap.
func (b *book) number() int { return int(b.numbers.Add(1)) }

// begun is how many purchases have been entered.
func (b *book) begun() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.purchases)
}

// unanswered are the purchases that no answer named an order for.
func (b *book) unanswered() (open []*purchase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.purchases {
		if p.ID == "" {
			open = append(open, p)
		}
	}
	return open
}

// paidAgain notes that a buyer was asked for another payment.
func (b *book) paidAgain(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.purchases {
		if p.N == n {
			p.Retried = true
		}
	}
}

func (b *book) enter(p *purchase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.purchases = append(b.purchases, p)
}

// answer notes what an answer said about an order. Every answer to one purchase
// has to name the same order over the same total.
func (b *book) answer(p *purchase, id string, total int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p.Answers++
	// What a page or an answer says of itself proves nothing: the catalogue does.
	if want := b.prices[p.SKU] * int64(p.Pieces); total != want {
		b.wrong = append(b.wrong, fmt.Sprintf("purchase %d was answered with a total of %d, and %d was due", p.N, total, want))
	}
	if p.ID == "" {
		p.ID, p.Total = id, total
		b.answered.Add(1)
		return
	}
	if p.ID != id || p.Total != total {
		b.wrong = append(b.wrong, fmt.Sprintf("purchase %d was answered with %s over %d and with %s over %d", p.N, p.ID, p.Total, id, total))
	}
}

func (b *book) problem(p *purchase, format string, args ...any) {
	b.wrongWith("purchase %d: %s", p.N, fmt.Sprintf(format, args...))
}

// wrongWith notes what is wrong with the run as a whole.
func (b *book) wrongWith(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wrong = append(b.wrong, fmt.Sprintf(format, args...))
}

// giveBack is a refund whose request was answered.
type giveBack struct {
	ID     string
	Order  int64
	Amount int64 // minor units
}

// askForRefund notes a refund before its request is sent.
func (b *book) askForRefund(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked = append(b.asked, id)
}

func (b *book) refunded(id string, order, amount int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refunds = append(b.refunds, giveBack{id, order, amount})
}

func (b *book) askForLetter(email string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.letters[email]++
}

func (b *book) giveUp(key string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.givenUp = append(b.givenUp, key)
}

// all returns copies, for the time when nobody writes any more.
func (b *book) all() []purchase {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make([]purchase, len(b.purchases))
	for i, p := range b.purchases {
		out[i] = *p
	}
	return out
}
