package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/core"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// Crowd gives each visitor a consumer, on a stream that only visitors use, unless a stream of the user stores their subjects.
// Idle clients are those of core NATS, because a consumer that pulls is not idle.
func (Driver) Crowd(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Crowd, error) {
	const keptMessages = 2 * workload.MaxUnderWay
	plain, err := core.Driver{}.Crowd(ctx, t, s)
	if err != nil || t.Case.Churn == 0 {
		return plain, err
	}
	c := &crowd{Crowd: plain, trial: t, server: s, stream: s.CrowdName("churn"), stem: s.CrowdTopic('.', "churn")}
	ignore := func(error) {} // each publish reports a lost connection
	if c.sender, err = natsserver.DialJetStream(ctx, t, s, natsserver.Hooks{OnError: ignore, OnClosed: ignore}); err != nil {
		return nil, err
	}
	filter := c.stem + "." + natsserver.AnyToken
	made := churnObject(ctx, c.sender, s)
	if s.Own().Add(made); made.Within != "" {
		c.stream = made.Within
		return c, nil
	}
	config := jetstream.StreamConfig{Name: c.stream, Subjects: []string{filter}, MaxMsgs: keptMessages, MaxBytes: 1 << 20}
	if size, err := quantity.ParseSize(t.Case.SystemSet[natsserver.SetMaxBytes]); err == nil { // the account may allow no more
		config.MaxBytes = within(config.MaxBytes, size)
	}
	config.MaxConsumers = consumerLimit(t, 2*workload.MaxUnderWay) // that of a visitor who failed stays for a while
	if anyStream(t, setStorage, "memory") {
		config.Storage = jetstream.MemoryStorage
	}
	if _, err := c.sender.CreateStream(ctx, config); err != nil {
		c.sender.Conn().Close()
		return nil, streamError(ctx, "create", c.stream, err)
	}
	return c, nil
}

// churnObject returns the stream of the visitors, or their consumers if a stream of the user stores their subjects.
func churnObject(ctx context.Context, js jetstream.JetStream, s *driver.Server) driver.Object {
	if s.StreamsNamed { // the subjects of two streams cannot overlap
		storing, err := js.StreamNameBySubject(ctx, s.CrowdTopic('.', "churn")+"."+natsserver.AnyToken)
		if err == nil && storing != s.CrowdName("churn") {
			return consumersOn(s, storing)
		}
	}
	return driver.Object{Kind: kindStream, Name: s.CrowdName("churn")}
}

type crowd struct {
	driver.Crowd
	trial  *driver.Trial
	server *driver.Server
	stream string
	stem   string // of the visitors' subjects
	sender jetstream.JetStream
}

func (c *crowd) Visit(ctx context.Context, n int) (_ driver.Visitor, err error) {
	v := &visitor{Inbox: driver.NewInbox(), crowd: c, name: c.server.CrowdName("visitor-" + strconv.Itoa(n))}
	v.subject = c.stem + ".visitor-" + strconv.Itoa(n)
	if v.js, err = natsserver.DialJetStream(ctx, c.trial, c.server, natsserver.Hooks{OnError: v.End, OnClosed: v.End}); err != nil {
		return nil, err
	}
	limits := limitsOf(c.trial)
	consumer, err := v.js.CreateConsumer(ctx, c.stream, jetstream.ConsumerConfig{
		Name: v.name, FilterSubject: v.subject, DeliverPolicy: jetstream.DeliverNewPolicy, AckPolicy: jetstream.AckNonePolicy,
		InactiveThreshold: within(time.Minute, limits.inactive),
	})
	if err == nil {
		v.pulling, err = consumer.Consume(func(m jetstream.Msg) { v.Put(driver.Addressed(m.Data(), m.Subject(), v.subject)) },
			jetstream.PullMaxMessages(within(jetstream.DefaultMaxMessages, limits.requestBatch)))
	}
	if err != nil {
		v.js.Conn().Close()
		return nil, fmt.Errorf("create a consumer: %w", err)
	}
	return v, nil
}

// Close deletes the consumers of visitors that have failed, and the stream unless it is the user's.
func (c *crowd) Close(ctx context.Context) error {
	c.sender.Conn().Close()
	return errors.Join(c.Crowd.Close(ctx), removeOwn(ctx, c.trial, c.server))
}

type visitor struct {
	*driver.Inbox
	crowd         *crowd
	name, subject string
	js            jetstream.JetStream
	pulling       jetstream.ConsumeContext
}

func (v *visitor) Dropped() uint64 { return 0 }

func (v *visitor) Send(ctx context.Context, payload []byte) error {
	_, err := v.crowd.sender.Publish(ctx, v.subject, payload)
	return err
}

func (v *visitor) Leave(ctx context.Context) error {
	defer v.js.Conn().Close()
	v.pulling.Stop()
	return v.js.DeleteConsumer(ctx, v.crowd.stream, v.name)
}
