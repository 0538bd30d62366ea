package mail

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"regexp"
)

// classifySetup classifies an error that is not about the recipient. Network errors and 4xx replies are temporary.
// Anything else, such as a 5xx reply or an untrusted certificate, needs a configuration change.
func classifySetup(err error) error {
	temporary := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		temporary = reply.Code < 500
	} else if netErr, ok := errors.AsType[*net.OpError](err); ok {
		temporary = netErr.Op != "remote error" // how crypto/tls reports an alert
	}

	if temporary {
		return err
	}
	return fmt.Errorf("%w: %w", ErrConfiguration, err)
}

// classifyRecipient classifies an error from RCPT TO onward. The step does not identify the cause: by default, Postfix
// also reports a rejected EHLO name or sender there. See https://www.postfix.org/postconf.5.html#smtpd_delay_reject.
func classifyRecipient(err error) error {
	if reply, ok := errors.AsType[*textproto.Error](err); ok && reply.Code >= 500 && blamesRecipient(reply.Msg) {
		return fmt.Errorf("%w: %w", ErrBadRecipient, err)
	}
	return classifySetup(err)
}

// classifyEndOfData treats anything but a refusal as a possible delivery.
func classifyEndOfData(err error) error {
	if reply, ok := errors.AsType[*textproto.Error](err); ok && reply.Code >= 400 {
		return classifyRecipient(err)
	}
	return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
}

var (
	// Enhanced status codes (RFC 3463, RFC 7505): an unknown, malformed, moved or disabled destination.
	recipientStatus = regexp.MustCompile(`^5\.(1\.(1|2|3|6|10)|2\.1)\b`)
	// A bad sender address, or a security or policy decision.
	senderStatus = regexp.MustCompile(`^5\.(1\.[78]|7\.\d+)\b`)

	// Some servers, such as Exim, send no enhanced codes, and others use 5.1.1 for an unknown sender too.
	recipientText = regexp.MustCompile(`(?i)(no such|unknown|invalid) (user|mailbox|recipient)\b|` +
		`(user|mailbox|recipient) +(unknown|not found|does not exist)`)
	senderText = regexp.MustCompile(
		`(?i)\b(sender|from address|mail from|helo|ehlo|authenticat|relaying|relay (access|denied|not))`)

	quotedAddress = regexp.MustCompile(`\S+@\S+`)
)

// blamesRecipient reports whether a reply definitely means a bad address. An ambiguous reply does not count, because
// a needless retry costs less than a lost email.
func blamesRecipient(reply string) bool {
	reply = quotedAddress.ReplaceAllString(reply, "")
	if senderStatus.MatchString(reply) || senderText.MatchString(reply) {
		return false
	}
	return recipientStatus.MatchString(reply) || recipientText.MatchString(reply)
}
