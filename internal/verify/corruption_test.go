package verify_test

import (
	"testing"

	"shop/internal/orders"
	"shop/internal/verify"
)

func TestRun_DetectsCorruptRecords(t *testing.T) {
	t.Parallel()
	var (
		paid, declined       = (*fixture).paid, (*fixture).declined
		authorized, captured = (*fixture).authorized, (*fixture).captured
		tipped, refunded     = (*fixture).tipped, (*fixture).refunded

		order     = []string{firstOrder}
		twice     = []string{firstOrder, firstOrder}
		operation = []string{"operation "}
		message   = []string{"message "}
	)
	for _, test := range []struct {
		name  string
		setup func(*fixture) orders.Order
		sql   string
		want  findings
	}{
		{"order total differs from Stripe", paid,
			`UPDATE orders SET total = 3601, amount_captured = 3601;
			UPDATE payments SET amount = 3601, authorized = 3601`,
			findings{verify.NoDuplicateCharges: order}},
		{"order shipped without an operation", paid,
			`UPDATE orders SET shipment_state = 'shipped', shipped_at = now()`,
			findings{verify.NoDuplicateShipments: {firstOrder, firstOrder}}},
		{"shipment published twice", (*fixture).shipped,
			`INSERT INTO outbox_messages (topic, subject_type, subject_id, payload)
			SELECT topic, subject_type, subject_id, payload FROM outbox_messages WHERE topic = 'order.shipped'`,
			findings{verify.NoDuplicateShipments: order}},
		{"order currency differs from Stripe", paid,
			`UPDATE orders SET currency = 'eur'; UPDATE payments SET currency = 'eur'`,
			findings{verify.NoDuplicateCharges: order}},
		{"payment differs from Stripe", paid,
			`UPDATE payments SET amount = 600, authorized = 600; UPDATE orders SET amount_captured = 600`,
			findings{verify.NoDuplicateCharges: order}},
		{"payment differs from Stripe and the order", paid,
			`UPDATE payments SET amount = 3599, authorized = 3599`,
			findings{verify.NoDuplicateCharges: order, verify.OrdersMatchPayments: order}},
		{"capture differs from Stripe", captured,
			`UPDATE captures SET amount = 1001; UPDATE payments SET amount = 1001;
			UPDATE orders SET amount_captured = 1001`,
			findings{verify.NoDuplicateCharges: order}},
		{"tip differs from Stripe", tipped, underrecordTip,
			findings{verify.NoDuplicateCharges: order, verify.OrdersMatchPayments: order}},
		{"void never reached Stripe", authorized,
			`INSERT INTO captures
				(public_id, order_id, payment_id, action, amount, currency, state, reason, requested_by, finalized_at)
			SELECT 'void_1', order_id, id, 'void', 0, currency, 'succeeded', 'test', 'ada', now() FROM payments;
			UPDATE payments SET state = 'canceled', finalized_at = now(); UPDATE orders SET state = 'canceled'`,
			findings{verify.NoUnrecordedCharges: {"pi_"}, verify.NoLostMessages: order}},

		{"authorization canceled without a void", authorized,
			`UPDATE payments SET state = 'canceled', finalized_at = now(); UPDATE orders SET state = 'canceled'`,
			findings{
				verify.NoUnrecordedCharges: {"pi_"}, verify.OrdersMatchPayments: order, verify.NoLostMessages: order,
			}},
		{"payment missing", paid, `DELETE FROM payments`, findings{verify.OrdersMatchPayments: order}},
		{"payment for an unpaid order", declined,
			`INSERT INTO payments
				(public_id, order_id, op_key, provider_ref, authorized, amount, currency, finalized_at)
			SELECT 'pay_1', 1001, op_key, provider_ref, 1, 1, 'usd', now() FROM operations`,
			findings{verify.OrdersMatchPayments: order}},
		{"successful charge for an unpaid order", declined,
			`UPDATE operations SET outcome = 'succeeded'`,
			findings{verify.OrdersMatchPayments: twice}},
		{"amount captured differs from the payments", captured,
			`UPDATE orders SET amount_captured = 999`,
			findings{verify.OrdersMatchPayments: order}},
		{"capture contradicts its operation", captured,
			`UPDATE operations SET outcome = 'failed' WHERE kind = 'capture'`,
			findings{verify.OrdersMatchPayments: order}},
		{"charge contradicts its operation", declined, `UPDATE charges SET state = 'canceled'`,
			findings{verify.OrdersMatchPayments: order}},
		{"charge skips a generation", declined, `UPDATE charges SET next_generation = 9`,
			findings{verify.OrdersMatchPayments: order}},
		{"charge missing", declined, `DELETE FROM charges`, findings{verify.OrdersMatchPayments: order}},
		{"paid tip marked failed", tipped,
			`UPDATE charges SET state = 'failed' WHERE purpose = 'tip'`,
			findings{verify.OrdersMatchPayments: twice, verify.NoDuplicateEmails: order}},

		{"purged messages are not lost", paid, `DELETE FROM outbox_messages`, nil},
		{"order.placed never written", declined,
			`DELETE FROM charges; DELETE FROM operations; DELETE FROM outbox_messages`,
			findings{verify.NoLostMessages: order}},
		{"order.paid never written", paid,
			`DELETE FROM receipts; DELETE FROM operations WHERE kind = 'receipt-email'; DELETE FROM outbox_messages`,
			findings{verify.NoLostMessages: order}},
		{"charge never planned", declined, `DELETE FROM charges; DELETE FROM operations`,
			findings{verify.NoLostMessages: message}},
		{"receipts never planned", tipped,
			`DELETE FROM receipts; DELETE FROM operations WHERE kind <> 'charge'`,
			findings{verify.NoLostMessages: {"message ", "message "}}},
		{"capture never planned", captured,
			`DELETE FROM operations WHERE kind = 'capture'`,
			findings{verify.NoLostMessages: {firstOrder}}},
		{"refund never planned", refunded,
			`DELETE FROM operations WHERE kind = 'refund'`,
			findings{verify.NoLostMessages: {firstOrder}, verify.RefundsMatchStripe: {"re_"}}},
		{"refund result never published", refunded,
			`DELETE FROM outbox_messages WHERE topic = 'refund.succeeded'`,
			findings{verify.NoLostMessages: order}},
		{"tip result never published", tipped,
			`DELETE FROM outbox_messages WHERE topic = 'charge.succeeded'`,
			findings{verify.NoLostMessages: order}},
		{"purged results are not lost", refunded,
			`DELETE FROM outbox_messages; UPDATE refunds SET finalized_at = now() - interval '30 days'`, nil},
		{"merchant event missing", paid,
			`DELETE FROM merchant_events WHERE type = 'order.paid'`,
			findings{verify.NoLostMessages: message}},

		{"receipt not recorded", paid, `DELETE FROM receipts`, findings{verify.NoDuplicateEmails: order}},
		{"receipt recorded twice", paid,
			`ALTER TABLE receipts DROP CONSTRAINT receipts_no_duplicates, DROP CONSTRAINT receipts_op_key_key;
			INSERT INTO receipts (order_id, kind, op_key, message_id, recipient, content_hash, provider_response)
			SELECT order_id, kind, op_key, 'other@once.example', recipient, '', '' FROM receipts`,
			findings{verify.NoDuplicateEmails: {firstOrder, firstOrder}}},

		{"stock intact", (*fixture).stocked, `SELECT`, nil},
		{"sold units back in stock", (*fixture).stocked,
			`UPDATE products SET stock = 10`,
			findings{verify.StockIsConserved: {"product "}}},
		{"paid order released its stock", (*fixture).stocked,
			`UPDATE products SET stock = 10; UPDATE order_lines SET allocation = 'released'`,
			findings{verify.StockIsConserved: order}},
		{"declined order holds stock", declined,
			`UPDATE order_lines SET allocation = 'reserved';
			UPDATE products p SET supplied = quantity FROM order_lines l WHERE l.sku = p.sku`,
			findings{verify.StockIsConserved: order}},

		{"completed twice", declined,
			`INSERT INTO operation_events (op_key, type, fence) SELECT op_key, 'completed', fence FROM operations`,
			findings{verify.NoStaleWrites: operation}},

		{"identity changed", declined,
			`UPDATE operations SET identity = identity || '{"attempt": 2}'`,
			findings{verify.KeysMatchOperations: operation}},
		{"parameters changed", declined,
			`UPDATE operations SET params = params || '{"amount": 1}'`,
			findings{verify.KeysMatchOperations: operation, verify.OrdersMatchPayments: order}},
		{"operation has another PaymentIntent", paid,
			`UPDATE operations SET provider_ref = 'pi_other' WHERE kind = 'charge'`,
			findings{verify.KeysMatchOperations: {"pi_", "operation "}, verify.OrdersMatchPayments: twice}},

		{"refund amount differs", refunded,
			`UPDATE refunds SET amount = 1001`,
			findings{verify.RefundsMatchStripe: {"re_"}}},
		{"refund currency differs", refunded,
			`UPDATE refunds SET currency = 'eur'`,
			findings{verify.RefundsMatchStripe: {"re_"}}},
		{"refund missing at Stripe", refunded,
			`UPDATE refunds SET provider_ref = 're_other'`,
			findings{verify.RefundsMatchStripe: {"re_", firstOrder}}},
		{"successful refund marked failed", refunded,
			`UPDATE refunds SET state = 'failed'`,
			findings{verify.RefundsMatchStripe: {"re_", firstOrder}}},
		{"refund contradicts its operation", refunded,
			`UPDATE operations SET outcome = 'failed' WHERE kind = 'refund'`,
			findings{verify.RefundsMatchStripe: order}},
		{"operation without its refund", refunded,
			`UPDATE refunds SET op_key = NULL`,
			findings{verify.RefundsMatchStripe: operation}},
		{"refunds exceed the payment", refunded,
			`INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
			SELECT 'rfd_2', order_id, id, 2601, currency, 'requested', 'test', 'ada' FROM payments`,
			findings{verify.RefundsMatchStripe: order}},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newFixture(t)
			test.setup(f)
			f.Exec(test.sql)
			f.requireViolations(test.want)
		})
	}
}

const underrecordTip = `
	UPDATE charges SET amount = 299 WHERE purpose = 'tip';
	UPDATE payments SET amount = 299, authorized = 299 WHERE purpose = 'tip'`
