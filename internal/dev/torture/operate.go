package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"
)

// runJobsAgain makes jobs that are finished run again, as somebody with River's
// own tools can, and queues some a second time.
func runJobsAgain(ctx context.Context, s *storm, rnd *rand.Rand) {
	s.say("twenty finished jobs run again, twenty are doubled")
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, sql := range []string{
		`UPDATE river_job SET state = 'available', scheduled_at = now(), finalized_at = NULL, attempt = 0
		 WHERE id IN (SELECT id FROM river_job WHERE state = 'completed' AND kind <> 'reconcile' ORDER BY md5(id::text || $1) LIMIT 20)`,
		`INSERT INTO river_job (args, kind, max_attempts, metadata, priority, queue, state, tags)
		 SELECT args, kind, max_attempts, metadata, priority, queue, 'available', tags FROM river_job
		 WHERE kind IN ('charge_order', 'send_receipt', 'refund_payment') ORDER BY md5(id::text || $1) LIMIT 20`,
	} {
		if tag, err := s.run.pool.Exec(ctx, sql, lot(rnd)); err == nil { // the database may be away
			s.add(jobsAgain, int(tag.RowsAffected()))
		}
	}
}

// publishAgain has the relay move messages that it has moved already.
func publishAgain(ctx context.Context, s *storm, rnd *rand.Rand) {
	s.say("twenty messages are published again")
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if tag, err := s.run.pool.Exec(ctx, `UPDATE outbox_messages SET dispatched_at = NULL
		WHERE id IN (SELECT id FROM outbox_messages WHERE dispatched_at IS NOT NULL ORDER BY md5(id::text || $1) LIMIT 20)`, lot(rnd)); err == nil {
		s.add(messagesAgain, int(tag.RowsAffected()))
	}
}

// deliverTwice lets the queue deliver one job of eight twice, at the same moment,
// as any queue may: two workers then want one operation.
func (r *run) deliverTwice(ctx context.Context) error {
	_, err := r.pool.Exec(ctx, `
		CREATE FUNCTION deliver_twice() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN
			IF pg_trigger_depth() = 1 THEN
				INSERT INTO river_job (args, kind, max_attempts, metadata, priority, queue, state, tags)
				SELECT args, kind, max_attempts, metadata || '{"twin": true}', priority, queue, state, tags
				FROM fresh WHERE state = 'available' AND args ? 'op_key' AND id % 8 = 0;
			END IF;
			RETURN NULL;
		END $$;
		CREATE TRIGGER deliver_twice AFTER INSERT ON river_job REFERENCING NEW TABLE AS fresh FOR EACH STATEMENT EXECUTE FUNCTION deliver_twice()`)
	if err != nil {
		return fmt.Errorf("making the queue deliver twice: %w", err)
	}
	return nil
}

// lot is drawn from the seed and puts rows into an order of its own.
func lot(rnd *rand.Rand) string { return strconv.FormatUint(rnd.Uint64(), 36) }

// operatorPause is how long a person thinks before the next click.
const operatorPause = 700 * time.Millisecond

// refundShare is how many of a thousand orders an operator gives something back of.
const refundShare = 40

// operate is an operator who gives money back, and is not sure whether the
// button was pressed: each refund is asked for until there is an answer, often
// twice at once.
func (s *storm) operate(ctx context.Context, rnd *rand.Rand) {
	r := s.run
	for n := 0; ctx.Err() == nil; pause(ctx, operatorPause) {
		if int64(n*1000) >= r.book.answered.Load()*refundShare {
			continue
		}
		var order, total int64
		err := r.pool.QueryRow(ctx, `SELECT o.id, o.total FROM orders o WHERE o.state = 'paid'
			AND (SELECT count(*) FROM refunds f WHERE f.order_id = o.id) < 2 ORDER BY md5(o.id::text || $1) LIMIT 1`, lot(rnd)).Scan(&order, &total)
		if err != nil {
			continue // none yet, or the database is away
		}
		n++
		id, amount := fmt.Sprintf("rfd_torture%dn%d", r.Seed, n), 100+int64(rnd.IntN(400))
		s.say("an operator gives %d of order %d back", amount, order)
		// The command must be answered even when the killing ends meanwhile.
		r.refund(context.WithoutCancel(ctx), order, id, amount, 1+rnd.IntN(2))
	}
}

// refund asks for one refund with so many commands at once, until one is answered.
func (r *run) refund(ctx context.Context, order int64, id string, amount int64, atOnce int) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r.book.askForRefund(id)
	for ctx.Err() == nil {
		var wg sync.WaitGroup
		answered := make([]bool, atOnce)
		for i := range atOnce {
			wg.Go(func() {
				answered[i] = r.w.Command(ctx, "refund", strconv.FormatInt(order, 10), "--amount", fmt.Sprintf("%d.%02d", amount/100, amount%100),
					"--id", id, "--reason", "torture").Run() == nil
			})
		}
		wg.Wait()
		for _, ok := range answered {
			if ok {
				r.book.refunded(id, order, amount)
				r.storm.count("an operator: shop refund")
				return
			}
		}
		pause(ctx, time.Second)
	}
}
