package main

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"cloud.google.com/go/pubsub/v2/pstest"
	"github.com/Admiral-Piett/goaws/app/gosqs"
	"github.com/Admiral-Piett/goaws/app/models"
	"github.com/Admiral-Piett/goaws/app/router"
	"github.com/IBM/sarama"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"google.golang.org/grpc"

	"shop/examples/internal/exampletest"
)

type broker struct {
	topic, subscription string // URLs
	env                 []string
	stop, start         func()      // begin and end an outage
	drained             func() bool // every message has been acknowledged
}

func startRabbitMQ(t *testing.T) broker {
	dir, port, epmdPort := t.TempDir(), exampletest.FreePort(t), exampletest.FreePort(t)
	env := []string{
		"HOME=" + dir, "ERL_EPMD_PORT=" + epmdPort, "RABBITMQ_NODENAME=test@localhost",
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1", "RABBITMQ_NODE_PORT=" + port,
		"RABBITMQ_DIST_PORT=" + exampletest.FreePort(t), "RABBITMQ_MNESIA_BASE=" + dir + "/data",
		"RABBITMQ_LOG_BASE=" + dir, "RABBITMQ_LOGS=-", "RABBITMQ_ENABLED_PLUGINS_FILE=" + dir + "/plugins",
		"RABBITMQ_CONFIG_FILE=" + dir + "/none", "RABBITMQ_CONF_ENV_FILE=" + dir + "/none",
		"ERL_CRASH_DUMP_SECONDS=0", "ERL_FLAGS=-kernel inet_dist_use_interface {127,0,0,1}",
	}
	bin := "/usr/lib/rabbitmq/bin" // Debian's wrappers on the PATH switch to the rabbitmq user
	if _, err := os.Stat(bin); err != nil {
		bin = ""
	}
	exampletest.Start(t, env, "epmd", "-address", "127.0.0.1") // otherwise Erlang leaves a daemon behind
	exampletest.WaitForPort(t, epmdPort)

	url := "amqp://guest:guest@127.0.0.1:" + port
	var server *exampletest.Process
	start := func() {
		server = exampletest.Start(t, env, filepath.Join(bin, "rabbitmq-server"))
		var conn *amqp.Connection
		exampletest.WaitFor(t, "RabbitMQ", func() bool {
			require.False(t, server.Exited())
			var err error
			conn, err = amqp.Dial(url)
			return err == nil
		})
		defer conn.Close()
		ch, err := conn.Channel()
		require.NoError(t, err)
		require.NoError(t, ch.ExchangeDeclare("events", "fanout", true, false, false, false, nil))
		_, err = ch.QueueDeclare("notifier", true, false, false, false, nil)
		require.NoError(t, err)
		require.NoError(t, ch.QueueBind("notifier", "", "events", false, nil))
	}
	start()

	ctl := func(args ...string) ([]byte, error) {
		cmd := exec.Command(filepath.Join(bin, "rabbitmqctl"), args...)
		cmd.Env = append(os.Environ(), env...)
		return cmd.Output()
	}
	return broker{
		topic: "rabbit://events", subscription: "rabbit://notifier?prefetch_count=32",
		env: []string{"RABBIT_SERVER_URL=" + url}, start: start,
		// Stop cleanly: a node that was killed a moment after its first boot has come back without a confirmed message.
		stop: func() {
			_, err := ctl("stop_app")
			require.NoError(t, err)
			server.Kill()
		},
		drained: func() bool {
			output, _ := ctl("--silent", "list_queues", "name", "messages")
			return strings.Contains(string(output), "notifier\t0")
		},
	}
}

func startKafka(t *testing.T) broker {
	partitions := []int32{0, 1}
	l := listen(t)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(int32(len(partitions)), "events"),
		kfake.ListenFn(func(_, _ string) (net.Listener, error) { return l, nil }))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)

	return broker{
		topic: "kafka://events", subscription: "kafka://notifier?topic=events",
		env: []string{"KAFKA_BROKERS=" + l.Addr().String()}, stop: l.stop, start: l.start,
		drained: func() bool {
			client, err := sarama.NewClient(cluster.ListenAddrs(), nil)
			require.NoError(t, err)
			defer client.Close()
			admin, err := sarama.NewClusterAdminFromClient(client)
			require.NoError(t, err)
			committed, err := admin.ListConsumerGroupOffsets("notifier", map[string][]int32{"events": partitions})
			require.NoError(t, err)
			return !slices.ContainsFunc(partitions, func(partition int32) bool {
				end, err := client.GetOffset("events", partition, sarama.OffsetNewest)
				require.NoError(t, err)
				return max(0, committed.GetBlock("events", partition).Offset) < end
			})
		},
	}
}

func startSQS(t *testing.T) broker {
	logrus.SetLevel(logrus.ErrorLevel)
	queue := &models.Queue{Name: "events", VisibilityTimeout: 10, Duplicates: map[string]time.Time{}}
	models.SyncQueues.Queues[queue.Name] = queue
	quit := make(chan bool)
	go gosqs.PeriodicTasks(time.Second, quit)
	t.Cleanup(func() { close(quit) })
	l := listen(t)
	go func() { _ = http.Serve(l, router.New()) }()

	url := "awssqs://sqs.example/123456789012/events?region=us-east-1&endpoint=http://" + l.Addr().String()
	return broker{
		topic: url, subscription: url + "&raw=true",
		env: []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}, stop: l.stop, start: l.start,
		drained: func() bool {
			models.SyncQueues.Lock()
			defer models.SyncQueues.Unlock()
			return len(queue.Messages) == 0
		},
	}
}

func startPubSub(t *testing.T) broker {
	const topic, subscription = "projects/test/topics/events", "projects/test/subscriptions/notifier"
	emulator := pstest.NewServer()
	t.Cleanup(func() { _ = emulator.Close() })
	_, err := emulator.GServer.CreateTopic(t.Context(), &pubsubpb.Topic{Name: topic})
	require.NoError(t, err)
	_, err = emulator.GServer.CreateSubscription(t.Context(),
		&pubsubpb.Subscription{Name: subscription, Topic: topic, AckDeadlineSeconds: 10})
	require.NoError(t, err)

	l, server := listen(t), grpc.NewServer()
	pubsubpb.RegisterPublisherServer(server, &emulator.GServer)
	pubsubpb.RegisterSubscriberServer(server, &emulator.GServer)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)

	return broker{
		topic: "gcppubsub://" + topic, subscription: "gcppubsub://" + subscription,
		env: []string{"PUBSUB_EMULATOR_HOST=" + l.Addr().String()}, stop: l.stop, start: l.start,
		drained: func() bool {
			return !slices.ContainsFunc(emulator.Messages(), func(m *pstest.Message) bool { return m.Acks == 0 })
		},
	}
}

// outageListener makes an emulator unreachable without losing its state.
type outageListener struct {
	net.Listener
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

func listen(t *testing.T) *outageListener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return &outageListener{Listener: l}
}

func (l *outageListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, conn)
	if l.down {
		_ = conn.Close()
	}
	return conn, nil
}

func (l *outageListener) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = true
	for _, conn := range l.conns {
		_ = conn.Close()
	}
}

func (l *outageListener) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = false
}
