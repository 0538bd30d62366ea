package main

import (
	"context"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"gocloud.dev/pubsub"
	"gocloud.dev/pubsub/rabbitpubsub"

	"shop/examples/internal/exampletest"
	"shop/internal/outbox"
)

func TestRabbitMQ_StaleAcknowledgmentDoesNotRemoveAnotherDelivery(t *testing.T) {
	_, url, _ := strings.Cut(startRabbitMQ(t).env[0], "=")
	conn, err := amqp.Dial(url)
	require.NoError(t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, rabbitpubsub.OpenTopic(conn, "events", nil).Send(ctx, &pubsub.Message{Body: []byte("a")}))

	receive := func(s *pubsub.Subscription) (*pubsub.Message, *amqp.Channel) {
		message, err := s.Receive(ctx)
		require.NoError(t, err)
		delivery, _ := rabbitDelivery(message)
		return message, delivery.Acknowledger.(*amqp.Channel)
	}
	subscription := rabbitpubsub.OpenSubscription(conn, "notifier", nil)
	stale, channel := receive(subscription)
	require.NoError(t, channel.Ack(99, false)) // an unknown tag closes the channel, as consumer_timeout does
	exampletest.WaitFor(t, "the channel to close", channel.IsClosed)
	_, channel = receive(subscription)

	process(ctx, stale, func(context.Context, []byte) error { return nil })
	require.NoError(t, subscription.Shutdown(ctx))
	require.NoError(t, channel.Close())
	unacknowledged, _ := receive(rabbitpubsub.OpenSubscription(conn, "notifier", nil))
	require.Equal(t, "a", string(unacknowledged.Body))
}

func TestEncode_EscapesCharactersThatSQSRejects(t *testing.T) {
	const id = "\ufffe\uffff"
	body, err := encode(outbox.Message{SubjectID: id})
	require.NoError(t, err)
	require.False(t, strings.ContainsAny(string(body), id))
	e, err := decode(body)
	require.NoError(t, err)
	require.Equal(t, id, e.ID)
}
