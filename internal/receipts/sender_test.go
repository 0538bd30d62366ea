package receipts_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/platform/mail"
	"shop/internal/receipts"
)

func requirePossiblyDelivered(t *testing.T, op once.Operation) {
	t.Helper()
	require.Equal(t, once.Stuck, op.State)
	require.Equal(t, receipts.ReasonPossiblyDelivered, op.Reason)
	require.True(t, op.OutcomeUnknown)
}

func requireSentOnce(t *testing.T, f *fixture) {
	t.Helper()
	op := f.send(f.receipt)
	require.True(t, op.Succeeded(), op.Error)
	require.NotContains(t, string(op.Result), "duplicate_possible")
	require.Len(t, f.emails(), 1)
	require.Len(t, f.records(), 1)
}

func TestSender_RetriesTemporaryFailures(t *testing.T) {
	eachTransport(t, func(t *testing.T, f *fixture) {
		f.fail("tempfail", 3)
		requireSentOnce(t, f)
		requireSentOnce(t, f) // a duplicate job is a replay
	})
}

// Reports: https://github.com/langfuse/langfuse/pull/16578, https://github.com/ory/kratos/issues/402
func TestSender_RejectedRecipientFailsImmediately(t *testing.T) {
	eachTransport(t, func(t *testing.T, f *fixture) {
		_, rejected := f.place("gone@example.com")
		f.fail("reject_rcpt", 1)
		op := f.send(rejected)
		require.Equal(t, once.Failed, op.Outcome)
		require.EqualValues(t, 1, op.Claims)
		requireSentOnce(t, f)
	})
}

func TestSender_FullMailboxEndsAsUndelivered(t *testing.T) {
	f := newFixture(t)
	_, full := f.place("full@example.com")
	f.fail("mailbox_full", 1)
	require.Equal(t, once.Failed, f.send(full).Outcome)

	f.exec(`UPDATE operations SET created_at = now() - interval '10 days'`) // an earlier outage does not count
	f.fail("mailbox_tempfail", 3)
	for range 2 {
		op, err := f.do(ctx, f.receipt)
		require.NoError(t, err)
		require.Equal(t, receipts.ReasonRecipientUnavailable, op.Reason)
		require.True(t, op.DeadlineAt.After(*op.DueAt), "it needs no attention")
		require.NotContains(t, op.Error, f.order.Email)
	}
	f.exec(`
		UPDATE operations
		SET checkpoint = jsonb_set(checkpoint,
			'{handler:email,first_deferred_at}', to_jsonb(now() - interval '73 hours'))`)
	require.Equal(t, once.Failed, f.send(f.receipt).Outcome)
}

// Report: https://github.com/deltachat/deltachat-core/issues/223
func TestSender_RecoversDaysAfterConfigurationError(t *testing.T) {
	eachTransport(t, func(t *testing.T, f *fixture) {
		f.fail("reject_sender", 2)
		for range 2 {
			op, err := f.do(ctx, f.receipt)
			require.NoError(t, err)
			require.Equal(t, once.Waiting, op.State)
			require.Equal(t, receipts.ReasonMailConfiguration, op.Reason)
			f.exec(`
				UPDATE operations
				SET claims = 90, fence = 90,
					created_at = now() - interval '10 days', first_sent_at = now() - interval '10 days'`)
		}

		f.fail("tempfail", 1) // at Resend, the first unconfirmed attempt
		requireSentOnce(t, f)
	})
}

// Report: https://github.com/adamcooke/staytus/issues/216
func TestSender_BoundsRetries(t *testing.T) {
	f := newFixture(t)
	f.fail("tempfail", 1000)
	f.exec(`UPDATE operations SET created_at = created_at - interval '31 days'`)
	op := f.send(f.receipt)
	require.Equal(t, receipts.ReasonMailRetriesExhausted, op.Reason)
	require.False(t, op.OutcomeUnknown)
}

// Report: https://github.com/Devlaner/devlane/issues/374
func TestSender_SMTPSendsAtMostTwoCopies(t *testing.T) {
	f := newFixture(t)
	f.fail("refuse_connection", 2) // definite failures do not count
	f.fail("tempfail", 1)
	f.fail("accept_then_drop", 1000)
	requirePossiblyDelivered(t, f.send(f.receipt))

	op, err := f.worker().Run(ctx, f.receipt, &once.RunOptions{Early: true})
	require.NoError(t, err)
	emails := f.emails()
	require.Len(t, emails, 2)
	require.Equal(t, emails[0].MessageID, emails[1].MessageID)

	f.retry(op)
	requirePossiblyDelivered(t, f.send(f.receipt))
	require.Len(t, f.emails(), 3, "a manual retry allows one more attempt")
}

// crashWhileSending makes an attempt whose outcome is never stored, as if its worker had been killed.
func (f *fixture) crashWhileSending() {
	f.exec(makeOverdue)
	f.exec(`ALTER TABLE operations ADD CONSTRAINT killed CHECK (state = 'running') NOT VALID`)
	_, err := f.worker().Run(ctx, f.receipt, nil)
	require.ErrorContains(f.t, err, "killed")
	f.exec(`ALTER TABLE operations DROP CONSTRAINT killed`)
}

func TestSender_CrashesAfterEnvelopeAreNotCopies(t *testing.T) {
	f := newFixture(t)
	for _, fault := range []string{"reject_sender", "reject_rcpt"} {
		f.fail(fault, 1)
		f.crashWhileSending()
		f.crash()
	}
	op := f.send(f.receipt)
	require.True(t, op.Succeeded(), op.Error)
	require.Len(t, f.emails(), 1)
}

func TestSender_CrashesAfterEndOfDataAreCopies(t *testing.T) {
	f := newFixture(t)
	f.crashWhileSending()
	for range 2 { // the second crash uses up the attempt that the first manual retry allowed
		f.crashWhileSending()
		op := f.send(f.receipt)
		requirePossiblyDelivered(t, op)
		f.retry(op)
	}
	require.Len(t, f.emails(), 3)

	f.crash() // does not use up the attempt
	require.Contains(t, string(f.send(f.receipt).Result), "duplicate_possible")
	require.Len(t, f.emails(), 4)
}

func TestSender_OnlyRetriesNeedACheckpoint(t *testing.T) {
	eachTransport(t, func(t *testing.T, f *fixture) {
		f.fail("reject_sender", 1)
		_, err := f.do(ctx, f.receipt)
		require.NoError(t, err)
		f.exec(`
			ALTER TABLE operations
			ADD CONSTRAINT unsaved CHECK (state <> 'running' OR NOT checkpoint -> 'handler:email' ? 'unconfirmed')`)

		op, err := f.do(ctx, f.receipt)
		require.NoError(t, err)
		require.Contains(t, op.Error, "unsaved")
		require.Empty(t, f.emails(), "a retry that cannot be recorded is not sent")

		_, first := f.place("grace@example.com")
		require.EqualValues(t, 1, f.send(first).Claims)

		f.exec(`ALTER TABLE operations DROP CONSTRAINT unsaved`)
		require.NotContains(t, string(f.send(f.receipt).Result), "duplicate_possible")
		require.Len(t, f.emails(), 1)
	})
}

func TestSender_DoesNotResendAfterFailedCommit(t *testing.T) {
	f := newFixture(t)
	f.exec(`ALTER TABLE receipts ADD CONSTRAINT broken CHECK (false)`)
	for range 3 {
		op, err := f.do(ctx, f.receipt)
		require.NoError(t, err)
		require.Contains(t, op.Error, "broken")
	}
	f.exec(`ALTER TABLE receipts DROP CONSTRAINT broken`)
	requireSentOnce(t, f)
	require.NotEmpty(t, f.records()[0].ProviderResponse)
}

func TestSender_RenderFailureIsNotAnAttempt(t *testing.T) {
	f := newFixture(t)
	f.exec(`ALTER TABLE orders RENAME TO unavailable`)
	for range 3 {
		op, err := f.do(ctx, f.receipt)
		require.NoError(t, err)
		require.Equal(t, receipts.ReasonRenderFailed, op.Reason)
	}
	f.exec(`ALTER TABLE unavailable RENAME TO orders`)
	requireSentOnce(t, f)
}

type cancelAfterSend struct {
	mail.Transport
	cancel func()
}

func (c cancelAfterSend) Send(ctx context.Context, m mail.Message) (string, error) {
	defer c.cancel()
	return c.Transport.Send(ctx, m)
}

func TestSender_CompletesAfterJobCancellation(t *testing.T) {
	f := newFixture(t)
	jobCtx, cancel := context.WithCancel(ctx)
	f.transport = cancelAfterSend{f.transport, cancel}
	op, err := f.do(jobCtx, f.receipt)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}

func TestSender_StoresResponseWithInvalidUTF8(t *testing.T) {
	f := newFixture(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() {
		conn, err := listener.Accept()
		_ = listener.Close()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, "220 test\r\n")
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			if lines.Text() == "DATA" {
				fmt.Fprint(conn, "354 continue\r\n")
				for lines.Scan() && lines.Text() != "." {
				}
			}
			fmt.Fprint(conn, "250 accept\xe9\x00\r\n")
		}
	}()
	f.transport, err = mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + listener.Addr().String(), From: from})
	require.NoError(t, err)

	require.True(t, f.send(f.receipt).Succeeded())
	require.Contains(t, f.records()[0].ProviderResponse, "accept")
}

func TestSender_ResendDeliversOnceUnderFaults(t *testing.T) {
	f := newFixture(t).useResend()
	for _, kind := range []string{"rate_limit", "tempfail", "error_with_effect", "accept_then_drop"} {
		f.fail(kind, 2)
		f.crash()
	}
	requireSentOnce(t, f)
	require.NotContains(t, dbtest.Dump(t, f.pool), "re_test", "the API key must not be stored")
}

func TestSender_ResendStopsBeforeKeyExpires(t *testing.T) {
	f := newFixture(t).useResend()
	f.crash()
	f.exec(`UPDATE operations SET claimed_at = claimed_at - interval '20 hours 1 minute'`)
	requirePossiblyDelivered(t, f.send(f.receipt))
	require.Empty(t, f.emails())
}

func TestSender_ResendKeyAgeCountsFromFirstLostResponse(t *testing.T) {
	f := newFixture(t).useResend()
	f.fail("error_with_effect", 1)
	_, err := f.do(ctx, f.receipt)
	require.NoError(t, err)
	f.exec(`
		UPDATE operations
		SET checkpoint = jsonb_set(checkpoint,
			'{handler:email,first_lost_at}', to_jsonb(now() - interval '21 hours'))`)
	requirePossiblyDelivered(t, f.send(f.receipt))
}

func TestSender_IdentitySurvivesRestore(t *testing.T) {
	eachTransport(t, func(t *testing.T, f *fixture) {
		original := f.send(f.receipt)
		f.exec(`TRUNCATE orders, operations RESTART IDENTITY CASCADE`)

		other, key := f.place("grace@example.com")
		require.Equal(t, f.order.ID, other.ID, "another customer gets the order number")
		require.NotEqual(t, original.ProviderRef, f.send(key).ProviderRef)
		require.Len(t, simtest.Emails(t, f.inbox, other.Email), 1)

		_, key = f.place(f.order.Email)
		require.True(t, f.send(key).Succeeded())
		if emails := f.emails(); f.transport.KeyTTL() > 0 {
			require.Len(t, emails, 1)
		} else {
			require.Equal(t, emails[0].MessageID, emails[1].MessageID)
		}
	})
}

func TestSender_LostResponseThenCrashIsOneAttempt(t *testing.T) {
	f := newFixture(t)
	f.fail("accept_then_drop", 1)
	f.crashWhileSending()

	op := f.send(f.receipt)
	require.True(t, op.Succeeded(), op.Error)
	require.Len(t, f.emails(), 2)
}
