package systems

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/redis/go-redis/v9"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

func init() {
	system.Register(workload.SystemRedis, redisPubSub{})
	redis.SetLogger(noLog{}) // the client logs only errors that it also returns
}

// redisPubSub implements system.System for Redis, so that the benchmark can measure PUBLISH and SUBSCRIBE. Redis replies to
// every PUBLISH, and the reply serves as the ack.
type redisPubSub struct{}

// redisOutputBuffer names the setting that limits the server's output buffer per subscriber.
const redisOutputBuffer = "output_buffer"

func (redisPubSub) Settings() []system.Setting {
	return []system.Setting{{
		Name:     redisOutputBuffer,
		Help:     "bytes that may wait for a subscriber before the server cuts it off; 0 = no limit",
		Default:  "32mb",
		Lossless: "0",
	}}
}

// Promise reports that a slow subscriber is cut off, unless its output buffer is unlimited.
func (redisPubSub) Promise(t *system.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowCutOff, Batch: t.Batch()}
	if t.Case.Acks == workload.AcksNone {
		p.Ack = runrecord.AckNone
	}
	if t.Set[redisOutputBuffer] == "0" {
		p.SlowReader = runrecord.SlowCatchUp
	}
	return p, checkSubConns(t)
}

func (redisPubSub) Serve(t *system.Trial, at system.Listen) system.Command {
	return system.Command{
		Args:    []string{"redis-server", "redis.conf"},
		Files:   map[string]string{"redis.conf": redisConfig(t, at)},
		Install: "install it with: apt-get install redis-server",
	}
}

// redisConfig returns the configuration file of a server that stores nothing on disk.
func redisConfig(t *system.Trial, at system.Listen) string {
	limit := t.Set[redisOutputBuffer]
	conf := fmt.Sprintf("bind %s\n", at.Host) +
		"protected-mode no\n" +
		"save \"\"\n" +
		"appendonly no\n" +
		fmt.Sprintf("dir %s\n", at.Dir) +
		fmt.Sprintf("client-output-buffer-limit pubsub %s %s 60\n", limit, limit) // hard, soft, soft seconds
	if !t.TLS {
		return conf + fmt.Sprintf("port %d\n", at.Port)
	}
	return conf +
		"port 0\n" + // no unencrypted port
		fmt.Sprintf("tls-port %d\n", at.Port) +
		fmt.Sprintf("tls-cert-file %s\n", at.CertFile) +
		fmt.Sprintf("tls-key-file %s\n", at.KeyFile) +
		"tls-auth-clients no\n"
}

// dialRedis connects to s and pings it. It returns the client and the client's underlying connection.
func dialRedis(ctx context.Context, s *system.Server) (*redis.Client, net.Conn, error) {
	// go-redis does not expose its connections, so the dialer remembers the first one, which the
	// ping below opens. Later dials open one connection per subscription.
	var first net.Conn
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := dialTCP(ctx, s)
		if first == nil {
			first = conn
		}
		return conn, err
	}
	c := redis.NewClient(&redis.Options{
		Dialer:          dial,
		Addr:            s.Addr,
		Username:        s.User,
		Password:        s.Password,
		Protocol:        2,
		DisableIdentity: true,
		PoolSize:        1,
		DialerRetries:   1,
		MaxRetries:      -1, // never retry: a repeated publish would be a duplicate
		// go-redis ignores context cancellation, so calls need timeouts in case the server stops answering.
		ReadTimeout:           serverTimeout,
		WriteTimeout:          serverTimeout,
		ContextTimeoutEnabled: true,
	})
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := c.Ping(ctx).Err(); err != nil {
		return nil, nil, errors.Join(err, c.Close())
	}
	return c, first, nil
}

// Publishers returns synchronous publishers if each has only one batch in flight and so waits for
// the replies anyway. Otherwise it returns asynchronous publishers.
func (redisPubSub) Publishers(ctx context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	oneBatchInFlight := t.Case.Load == workload.LoadClosed && t.Case.Inflight == 1
	if oneBatchInFlight {
		return dialRedisSyncPublishers(ctx, s, t.Case.PubConns)
	}
	return dialRedisAsyncPublishers(ctx, s, t.Case.PubConns)
}

func (redisPubSub) Subscribers(ctx context.Context, _ *system.Trial, s *system.Server) (system.Subscribers, error) {
	c, _, err := dialRedis(ctx, s)
	return &redisSubscribers{client: c, channels: s.Streams}, err
}

type redisSubscribers struct {
	client   *redis.Client // each subscription opens a connection of its own
	channels []string      // by stream
}

// Subscribe returns once the server has confirmed the subscription.
func (subs *redisSubscribers) Subscribe(ctx context.Context, stream, _ int) (system.Subscription, error) {
	sub := subs.client.Subscribe(ctx, subs.channels[stream])
	if _, err := sub.Receive(ctx); err != nil {
		return nil, errors.Join(err, sub.Close())
	}
	return redisSubscription{sub}, nil
}

func (subs *redisSubscribers) Close(context.Context) error { return subs.client.Close() }

type redisSubscription struct{ sub *redis.PubSub }

// Run calls Receive directly instead of using PubSub.Channel, which drops messages when its buffer is full.
func (s redisSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	// Receive ignores cancellation, but returns when the subscription is closed.
	stopWatching := context.AfterFunc(ctx, func() { _ = s.sub.Close() })
	defer stopWatching()
	var payload []byte
	for {
		received, err := s.sub.Receive(ctx)
		if err != nil {
			return fmt.Errorf("the server cut the subscriber off: %w", err)
		}
		if m, ok := received.(*redis.Message); ok { // skip replies to commands
			payload = append(payload[:0], m.Payload...)
			deliver([][]byte{payload})
		}
	}
}

func (s redisSubscription) Dropped() uint64 { return 0 } // the client drops nothing

// noLog is a go-redis logger that discards its input.
type noLog struct{}

func (noLog) Printf(context.Context, string, ...any) {}
