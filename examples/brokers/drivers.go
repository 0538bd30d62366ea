package main

import (
	"context"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/IBM/sarama"
	amqp "github.com/rabbitmq/amqp091-go"
	"gocloud.dev/pubsub"
	_ "gocloud.dev/pubsub/awssnssqs"
	_ "gocloud.dev/pubsub/gcppubsub"
	"gocloud.dev/pubsub/kafkapubsub"
	_ "gocloud.dev/pubsub/rabbitpubsub"
)

// muxFor returns the opener of a broker URL. It replaces two Kafka defaults that can lose messages.
func muxFor(url string) *pubsub.URLMux {
	if !strings.HasPrefix(url, kafkapubsub.Scheme+":") {
		return pubsub.DefaultURLMux()
	}
	config := kafkapubsub.MinimalConfig()
	config.Version = sarama.DefaultVersion
	config.Producer.RequiredAcks = sarama.WaitForAll      // by default, only the leader confirms
	config.Consumer.Offsets.Initial = sarama.OffsetOldest // by default, a new group skips existing messages

	opener := &kafkapubsub.URLOpener{Brokers: strings.Split(os.Getenv("KAFKA_BROKERS"), ","), Config: config}
	mux := new(pubsub.URLMux)
	mux.RegisterTopic(kafkapubsub.Scheme, opener)
	mux.RegisterSubscription(kafkapubsub.Scheme, opener)
	return mux
}

// markPersistent makes RabbitMQ write a message to disk before confirming it.
func markPersistent(as func(any) bool) error {
	var message *amqp.Publishing
	if as(&message) {
		message.DeliveryMode = amqp.Persistent
	}
	return nil
}

// ack acknowledges a message. If that fails, the message is delivered again.
func ack(message *pubsub.Message) {
	if delivery, ok := rabbitDelivery(message); ok {
		_ = delivery.Ack(false)
		return
	}
	message.Ack()
}

// nack returns a message to its queue.
func nack(message *pubsub.Message) {
	if delivery, ok := rabbitDelivery(message); ok {
		const multiple, requeue = false, true
		_ = delivery.Nack(multiple, requeue)
		return
	}
	message.Nack()
}

// rabbitDelivery lets the caller acknowledge on the channel that delivered the message. rabbitpubsub v0.49 silently
// replaces a closed channel and sends old delivery tags on the new one, where they acknowledge other messages.
func rabbitDelivery(message *pubsub.Message) (delivery amqp.Delivery, ok bool) {
	if ok = message.As(&delivery); ok {
		runtime.SetFinalizer(message, nil) // it would log that the message was never acknowledged
	}
	return delivery, ok
}

// escapeForSQS escapes the two characters that JSON allows but SQS rejects.
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessage.html
var escapeForSQS = strings.NewReplacer("\ufffe", `\ufffe`, "\uffff", `\uffff`).Replace

// shutdown flushes and closes a topic or subscription. Whatever it fails to flush is delivered again.
func shutdown(client interface{ Shutdown(context.Context) error }) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_ = client.Shutdown(ctx)
}
