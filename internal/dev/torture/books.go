package torture

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

func text(n int64) string { return strconv.FormatInt(n, 10) }

// ledger is the money that really moved, by the provider's own books.
type ledger struct {
	byOrder map[string]money
	refunds map[string][]int64 // amounts by the operation that asked
}

func (r *run) ledger(ctx context.Context) (ledger, error) {
	var body struct {
		Accounts []struct {
			Charges []struct {
				Amount   int64             `json:"amount"`
				Refunded int64             `json:"refunded"`
				Metadata map[string]string `json:"metadata"`
			} `json:"charges"`
			Refunds []struct {
				Amount   int64             `json:"amount"`
				Metadata map[string]string `json:"metadata"`
			} `json:"refunds"`
		} `json:"accounts"`
	}
	if err := call(ctx, http.MethodGet, r.w.StripeSim.URL()+"/_sim/ledger", nil, &body); err != nil {
		return ledger{}, fmt.Errorf("reading the provider's books: %w", err)
	}
	l := ledger{byOrder: map[string]money{}, refunds: map[string][]int64{}}
	for _, a := range body.Accounts {
		for _, c := range a.Charges {
			m := l.byOrder[c.Metadata["order_id"]]
			m.charges, m.amount, m.refunded = m.charges+1, m.amount+c.Amount, m.refunded+c.Refunded
			l.byOrder[c.Metadata["order_id"]] = m
		}
		for _, f := range a.Refunds {
			l.refunds[f.Metadata["operation"]] = append(l.refunds[f.Metadata["operation"]], f.Amount)
		}
	}
	return l, r.readHolds(ctx, l.byOrder)
}

// readHolds adds what the provider holds, by its list of PaymentIntents.
func (r *run) readHolds(ctx context.Context, byOrder map[string]money) error {
	q := url.Values{"limit": {"100"}}
	for more := true; more; {
		var list struct {
			Data []struct {
				ID         string            `json:"id"`
				Status     string            `json:"status"`
				Capturable int64             `json:"amount_capturable"`
				Metadata   map[string]string `json:"metadata"`
			} `json:"data"`
			HasMore bool `json:"has_more"`
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.w.StripeSim.URL()+"/v1/payment_intents?"+q.Encode(), nil)
		if err != nil {
			return fmt.Errorf("asking for the PaymentIntents: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+r.w.StripeKey)
		if err := answerOf(req, &list); err != nil {
			return err
		}
		for _, pi := range list.Data {
			if pi.Status == "requires_capture" {
				m := byOrder[pi.Metadata["order_id"]]
				m.held += pi.Capturable
				byOrder[pi.Metadata["order_id"]] = m
			}
			q.Set("starting_after", pi.ID)
		}
		more = list.HasMore
	}
	return nil
}

// judgeRefunds holds each refund that was answered to what the provider gave back,
// and each that is here to what was asked for.
func (r *run) judgeRefunds(ctx context.Context, rep *Report, given map[string][]int64) error {
	rows, err := r.pool.Query(ctx, `SELECT public_id, coalesce(op_key, ''), state FROM refunds`)
	if err != nil {
		return fmt.Errorf("reading the refunds: %w", err)
	}
	type row struct{ key, state string }
	here := map[string]row{}
	var id string
	var one row
	if _, err = pgx.ForEachRow(rows, []any{&id, &one.key, &one.state}, func() error {
		here[id] = one
		return nil
	}); err != nil {
		return fmt.Errorf("reading the refunds: %w", err)
	}
	for id := range here {
		if !slices.Contains(r.book.asked, id) {
			rep.Refunds.Wrong++
			rep.problem("refund %s is here, and nobody asked for it", id)
		}
	}
	for key, amounts := range given {
		rep.Refunds.Made += len(amounts)
		if len(amounts) > 1 {
			rep.Refunds.Duplicate += len(amounts) - 1
			rep.problem("refund %s was made %d times", key, len(amounts))
		}
	}
	ended, err := r.endedByPeople(ctx)
	if err != nil {
		return err
	}
	for _, asked := range r.book.refunds {
		rep.Refunds.Asked++
		got := given[here[asked.ID].key]
		if len(got) == 0 && here[asked.ID].state == "failed" && slices.Contains(ended, here[asked.ID].key) {
			continue // an operator gave it up, and no money moved
		}
		if len(got) != 1 || got[0] != asked.Amount || here[asked.ID].state != "succeeded" {
			rep.Refunds.Wrong++
			rep.problem("refund %s of %d for order %d is %q here, and the provider gave back %v", asked.ID, asked.Amount, asked.Order, here[asked.ID].state, got)
		}
	}
	return nil
}

// judgeReceipts counts the letters. A paid order without one has lost it, unless the
// buyer's address is refused and the shop knows, or an operator gave the letter up. A
// second copy under the same Message-ID is what SMTP cannot rule out, and I5 wants a lost
// answer for each; a second letter is a duplicate.
func (r *run) judgeReceipts(ctx context.Context, rep *Report, orders map[string][]orderRow) error {
	letters := map[string]map[string]int{} // Message-IDs and copies, by recipient
	q := url.Values{"limit": {"500"}}
	for more := true; more; {
		var page struct {
			Messages []struct {
				ID        int64    `json:"id"`
				To        []string `json:"to"`
				Subject   string   `json:"subject"`
				MessageID string   `json:"message_id"`
			} `json:"messages"`
		}
		if err := call(ctx, http.MethodGet, r.w.MailSim.URL()+"/api/messages?"+q.Encode(), nil, &page); err != nil {
			return fmt.Errorf("reading the inbox: %w", err)
		}
		for _, m := range page.Messages {
			q.Set("before", text(m.ID))
			if !strings.Contains(m.Subject, "receipt for order") && !strings.Contains(m.Subject, "Your receipt") {
				continue // a letter about a refund or a reminder is counted by I5
			}
			to := strings.Join(m.To, ",")
			if letters[to] == nil {
				letters[to] = map[string]int{}
			}
			letters[to][m.MessageID]++
		}
		more = len(page.Messages) > 0
	}
	for to, ids := range letters {
		rep.Receipts.Sent++
		if extra := len(ids) - 1 - r.book.letters[to]; extra > 0 {
			rep.Receipts.Duplicate += extra
			rep.problem("%s got %d different receipts, and an operator sent it again %d times", to, len(ids), r.book.letters[to])
		}
		for _, copies := range ids {
			rep.Receipts.SecondCopies += copies - 1
		}
	}
	refused, err := r.refused(ctx)
	if err != nil {
		return err
	}
	for email, placed := range orders {
		if placed[0].State == "paid" && letters[email] == nil && !slices.Contains(refused, email) {
			rep.Receipts.Missing++
			rep.problem("order %d is paid, and %s got no receipt", placed[0].ID, email)
		}
	}
	if r.Resend && rep.Receipts.SecondCopies > 0 {
		rep.problem("%d receipts reached the inbox twice, although each was sent with a key", rep.Receipts.SecondCopies)
	}
	return nil
}

// refused are the buyers who are gone and whose receipt the shop has given up, and
// those whose receipt an operator gave up.
func (r *run) refused(ctx context.Context) ([]string, error) {
	ended, err := r.endedByPeople(ctx)
	if err != nil {
		return nil, err
	}
	rows, _ := r.pool.Query(ctx, `SELECT o.email FROM operations p JOIN orders o ON o.id::text = p.subject_id
		WHERE p.kind = 'receipt-email' AND (p.outcome = 'failed' AND starts_with(o.email, $1) OR p.op_key = ANY($2))`, gone, ended)
	emails, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("reading whose receipts were refused: %w", err)
	}
	return emails, nil
}

// load is what the machine was busy with beside us.
func load() string {
	raw, err := os.ReadFile("/proc/loadavg")
	fields := strings.Fields(string(raw))
	if err != nil || len(fields) < 3 {
		return "load unknown"
	}
	return fmt.Sprintf("load %s over the last 5 minutes", fields[1])
}

// clock is the time of day for a progress line.
func clock() string { return time.Now().Format("15:04:05") }
