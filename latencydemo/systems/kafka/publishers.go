package kafka

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/semaphore"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// publishers has one producer for each connection of the case. A producer connects to every broker that leads a partition.
type publishers struct {
	*driver.Failure
	producers []*producer
	topics    []string
	trial     *driver.Trial
	config    producerConfig
}

// producer is a client, which retries and reconnects by itself.
type producer struct {
	client  *kgo.Client
	failure *driver.Failure
	expired func() error // reports that delivery_timeout has ended the retries
	// room limits the bytes without an outcome. The library's own limit would block in the middle of a batch.
	room     *semaphore.Weighted
	capacity int64
	spare    sync.Pool // of *batch
}

func (system) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	config, err := parseProducer(t)
	if err != nil {
		return nil, err
	}
	c, err := connect(ctx, t, s)
	if err != nil {
		return nil, err
	}
	defer c.admin.Close()

	p := &publishers{Failure: driver.NewFailure(), topics: s.Streams, trial: t, config: config}
	capacity := bufferOf(t, config)
	timeouts, _ := parseTimeouts(t) // Promise has checked the settings
	expired := func() error { return s.Expired(timeouts.delivery) }
	for range t.Case.PubConns {
		throttled := kgo.WithHooks(throttleHook{s.NewThrottle(producerQuotas)})
		client, err := c.newClient(append(producerOptions(t, config), producerDialer(t, s), throttled)...)
		if err != nil {
			p.disconnect()
			return nil, err
		}
		p.producers = append(p.producers, &producer{
			client: client, failure: p.Failure, expired: expired, room: semaphore.NewWeighted(capacity), capacity: capacity,
		})
	}
	open := func(ctx context.Context, i int) error { return p.producers[i].open(ctx, config) }
	if err := clients.ForEach(ctx, len(p.producers), driver.MaxDials(len(p.producers)), open); err != nil {
		p.disconnect()
		return nil, err
	}
	return p, nil
}

func producerOptions(t *driver.Trial, c producerConfig) []kgo.Opt {
	acks := map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck(), "all": kgo.AllISRAcks()}
	partitioner := kgo.ManualPartitioner()
	if t.Case.Keys > 0 && t.Set[setPartitioner] == byCRC32 {
		partitioner = kgo.StickyKeyPartitioner(kgo.SaramaHasher(crc32.ChecksumIEEE))
	} else if t.Case.Keys > 0 {
		partitioner = kgo.StickyKeyPartitioner(nil) // hashes keys as the Java producer does
	}
	options := []kgo.Opt{
		kgo.RequiredAcks(acks[c.acks]),
		kgo.ProducerBatchCompression(c.codec),
		kgo.ProducerLinger(c.linger),
		kgo.ProducerBatchMaxBytes(int32(c.batchWithinTopic(t))),
		kgo.BrokerMaxWriteBytes(int32(c.requestBytes)),
		kgo.RecordPartitioner(partitioner),
		kgo.MaxBufferedRecords(math.MaxInt32),
		kgo.RecordRetries(c.retries),
		kgo.UnknownTopicRetries(-1), // a broker that has just restarted knows no topics
	}
	if !c.idempotent {
		options = append(options, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(c.inFlight))
	} else if c.inFlight == 1 {
		// The library has no option for this. It keeps to one request only below version 4 of Produce, which lacks zstd.
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 3)
		options = append(options, kgo.MaxVersions(versions))
	}
	return options
}

// open does what would otherwise delay the first message.
func (p *producer) open(ctx context.Context, c producerConfig) error {
	if err := p.client.EnsureProduceConnectionIsOpen(ctx, -1); err != nil {
		return err
	}
	if !c.idempotent {
		return nil
	}
	return await(ctx, func() (bool, error) {
		_, _, err := p.client.ProducerID(ctx)
		if isFinal(err) {
			return false, &driver.HintError{
				Err:  fmt.Errorf("get a producer ID: %w", err),
				Hint: "the user needs the right to write to a topic; or try --system-set idempotence=off",
			}
		}
		return err == nil, nil
	})
}

func (p *publishers) Publisher(i int) driver.Publisher {
	return &publisher{producer: p.producers[i%len(p.producers)], all: p, chooser: newStickyChooser(p.trial, p.config, i)}
}

func (p *publishers) Flush(ctx context.Context) error {
	for _, producer := range p.producers {
		if err := producer.client.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *publishers) Close(ctx context.Context) error {
	defer p.disconnect()
	if p.Err() != nil {
		return nil // the trial has reported the failure
	}
	return p.Flush(ctx)
}

func (p *publishers) disconnect() {
	for _, producer := range p.producers {
		producer.client.Close()
	}
}

type publisher struct {
	*producer
	all     *publishers
	chooser *stickyChooser
}

func (p *publisher) PublishFunc(ctx context.Context, stream int, sizes []int, fill func([][]byte), acks driver.Acks) (driver.Ack, error) {
	return p.PublishKeyed(ctx, stream, nil, sizes, fill, acks)
}

// PublishKeyed waits for room in the producer's buffer, and hands it the messages. The producer forms its own record batches.
func (p *publisher) PublishKeyed(
	ctx context.Context, stream int, keys [][]byte, sizes []int, fill func([][]byte), _ driver.Acks,
) (driver.Ack, error) {
	var weight int64
	for _, size := range sizes {
		weight += int64(size + recordOverhead)
	}
	weight = min(weight, p.capacity)
	if err := p.room.Acquire(ctx, weight); err != nil {
		return nil, err
	}
	b := p.newBatch(len(sizes), weight)
	answer, records, resolve := b.answer, b.records, b.resolveFunc // b is recycled as soon as its last record has an outcome
	now := time.Now()
	for i, payload := range b.payloads.Make(sizes, fill) {
		r := &records[i]
		*r = kgo.Record{Topic: p.all.topics[stream], Value: payload, Timestamp: now}
		if keys != nil {
			r.Key = keys[i]
		} else {
			r.Partition = p.chooser.next(stream, len(payload))
		}
		p.client.Produce(context.Background(), r, resolve) // never blocks
	}
	return answer, nil
}

// batch is the memory of one call of PublishKeyed. The library uses it until every record has an outcome.
type batch struct {
	producer    *producer
	payloads    driver.Batch
	records     []kgo.Record
	resolveFunc func(*kgo.Record, error) // resolve, bound once

	answer  *driver.Answer
	weight  int64
	pending atomic.Int64 // records without an outcome

	// The library reports outcomes one after the other, so these need no lock.
	err     error // the first
	refused int   // records that the server has rejected
}

func (p *producer) newBatch(messages int, weight int64) *batch {
	b, _ := p.spare.Get().(*batch)
	if b == nil {
		b = &batch{producer: p}
		b.resolveFunc = b.resolve
	}
	if cap(b.records) < messages {
		b.records = make([]kgo.Record, messages)
	}
	b.records, b.answer, b.weight, b.err, b.refused = b.records[:messages], driver.NewAnswer(1), weight, nil, 0
	b.pending.Store(int64(messages))
	return b
}

func (b *batch) resolve(r *kgo.Record, err error) {
	if err != nil {
		b.fail(r, err)
	}
	if b.pending.Add(-1) > 0 {
		return
	}
	p, weight := b.producer, b.weight
	if b.err != nil {
		partly := b.refused < len(b.records)
		b.answer.Resolve(&driver.PublishError{Cause: causeOf(b.err), Refused: isFinal(b.err), Partly: partly, Err: b.err})
	} else {
		b.answer.Resolve(nil)
		p.spare.Put(b) // after a failure, a request that is being written may still read the payloads
	}
	p.room.Release(weight)
}

func (b *batch) fail(r *kgo.Record, err error) {
	if b.err == nil {
		if b.err = err; errors.Is(err, kgo.ErrRecordTimeout) {
			b.err = fmt.Errorf("%w: %w", b.producer.expired(), err)
		}
	}
	if isFinal(err) {
		b.refused++
	}
	if refusesLogin(err) { // driver.Logins decides whether that is final
		b.producer.failure.Fail(fmt.Errorf("publish to %s: %w", r.Topic, err))
	} else if isDenied(err) {
		b.producer.failure.Fail(driver.Permanent(fmt.Errorf("publish to %s: %w", r.Topic, err)))
	}
}

// causeOf returns the label under which the results count a failed message.
func causeOf(err error) string {
	if answer, ok := errors.AsType[*kerr.Error](err); ok {
		return answer.Message
	}
	if errors.Is(err, kgo.ErrRecordTimeout) {
		return "delivery timeout"
	}
	if errors.Is(err, kgo.ErrRecordRetries) {
		return "no retries left"
	}
	return "connection lost"
}
