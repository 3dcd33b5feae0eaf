package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// subscribers has one consumer for each subscription. A lone subscriber assigns itself all partitions. The members of a
// group get theirs from the group's leader.
type subscribers struct {
	cluster *cluster
	trial   *driver.Trial
	server  *driver.Server
	starts  kadm.ListedOffsets // the end of each partition before the first subscription

	ctx    context.Context // of the consumers' own requests
	cancel context.CancelFunc
	failed *driver.Failure // the first error of any consumer

	mu        sync.Mutex
	consumers []*consumer
}

func (system) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	c, err := connect(ctx, t, s)
	if err != nil {
		return nil, err
	}
	subs := &subscribers{cluster: c, trial: t, server: s, failed: driver.NewFailure()}
	if subs.starts, err = endOffsets(ctx, c, t, s.Streams); err != nil {
		c.admin.Close()
		return nil, err
	}
	subs.ctx, subs.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return subs, nil
}

// Subscribe starts a consumer. It begins at offsets that are known already, so it misses nothing while it connects.
func (s *subscribers) Subscribe(_ context.Context, stream, i int) (driver.Subscription, error) {
	topic := s.server.Streams[stream]
	c := &consumer{topic: topic, failed: s.failed, mayDrop: retentionDrops(s.trial), guarded: s.server.Logins != nil, next: map[int32]int64{}}
	c.rollbacks = rollbackWatch{server: s.server, partitions: map[int32]*partitionEnd{}}
	if s.trial.Case.Slow.TimeOf(stream, i) > 0 {
		c.pollRecords = javaPollRecords
	}
	starts := map[int32]kgo.Offset{}
	for partition, end := range s.starts[topic] {
		starts[partition] = kgo.NewOffset().At(end.Offset)
	}
	config, _ := parseConsumer(s.trial) // Promise has checked the settings
	options := append(config.fetchOptions(s.trial),
		kgo.WithContext(s.ctx), kgo.WithHooks(c, roundTripHook{s.server}, throttleHook{s.server.NewThrottle(consumerQuotas)}),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if s.trial.Case.Members() > 1 {
		c.group = groupName(s.server, topic, s.trial.Case.GroupOf(i))
		options = append(options, c.groupOptions(starts, config)...)
	} else {
		for partition, end := range s.starts[topic] {
			c.next[partition] = end.Offset
		}
		c.assigned.Store(int64(len(starts)))
		options = append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts}))
	}
	var err error
	if c.client, err = s.cluster.newClient(options...); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.consumers = append(s.consumers, c)
	return c, nil
}

// Settle waits until every group is stable, and every consumer that has partitions is fetching.
func (s *subscribers) Settle(ctx context.Context) error {
	var waitingFor string
	err := await(ctx, func() (_ bool, err error) {
		if err := s.failed.Err(); err != nil {
			return false, err
		}
		if waitingFor, err = s.unstableGroup(ctx); waitingFor != "" || err != nil {
			return false, err
		}
		for _, c := range s.consumers {
			if !c.ready() {
				waitingFor = "a consumer of " + c.topic + " to fetch"
				return false, nil
			}
		}
		return true, nil
	})
	for _, c := range s.consumers {
		c.outlasts.Store(workload.Has(&s.trial.Case, workload.PlannedOutage))
	}
	if err != nil && waitingFor != "" {
		return fmt.Errorf("wait for %s: %w", waitingFor, err)
	}
	return err
}

func (s *subscribers) Close(ctx context.Context) error {
	defer s.cluster.admin.Close()
	s.leaveGroups(ctx)
	s.cancel()
	var closing sync.WaitGroup
	for _, c := range s.consumers {
		closing.Go(c.client.Close)
	}
	closing.Wait()
	return nil
}

// javaPollRecords is the default of max.poll.records. The library commits the records of a poll only once the next has begun, so a
// subscriber that works would otherwise commit nothing for a whole fetch.
const javaPollRecords = 500

// consumer implements driver.PartitionedSubscription.
type consumer struct {
	client      *kgo.Client
	topic       string
	group       string // "" for a lone subscriber
	failed      *driver.Failure
	mayDrop     bool // whether the guarantee allows that retention deletes unread messages
	guarded     bool // whether driver.Logins decides when a refused login is final
	pollRecords int  // the most that a poll returns; 0 = all that was fetched
	// outlasts is set by Settle in a case with a fault. The consumer then goes on after an error, because a new one would start
	// at the end of the log.
	outlasts atomic.Bool

	assigned atomic.Int64 // partitions
	fetching atomic.Bool  // a fetch was sent since the latest assignment
	joins    atomic.Int64 // how often the group has assigned partitions
	dropped  atomic.Uint64

	// These belong to Run.
	next      map[int32]int64 // the offset that each partition should deliver next
	rollbacks rollbackWatch
	seenJoins int64
	partition int
	payloads  [][]byte
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (c *consumer) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Fetch.Int16() && err == nil {
		c.fetching.Store(true)
	}
}

func (c *consumer) ready() bool {
	joined := c.group == "" || c.joins.Load() > 0
	return joined && (c.assigned.Load() == 0 || c.fetching.Load())
}

func (c *consumer) Partition() int  { return c.partition }
func (c *consumer) Dropped() uint64 { return c.dropped.Load() }

func (c *consumer) Run(ctx context.Context, deliver func([][]byte)) error {
	for {
		fetches := c.client.PollRecords(ctx, c.pollRecords)
		if err := ctx.Err(); err != nil {
			return err
		}
		if joins := c.joins.Load(); joins != c.seenJoins { // other members may have read on
			c.seenJoins = joins
			clear(c.next)
		}
		for _, fetch := range fetches {
			for _, topic := range fetch.Topics {
				for i := range topic.Partitions {
					if err := c.take(&topic.Partitions[i], deliver); err != nil {
						c.failed.Fail(err)
						return driver.Permanent(err)
					}
				}
			}
		}
	}
}

// take delivers what a fetch has brought for one partition. It returns only errors from which the client does not recover.
func (c *consumer) take(p *kgo.FetchPartition, deliver func([][]byte)) error {
	if refusesLogin(p.Err) && c.guarded || isDenied(p.Err) && c.outlasts.Load() {
		time.Sleep(pollInterval) // the library asks again at once
		return nil
	}
	if isDenied(p.Err) || errors.Is(p.Err, kgo.ErrClientClosed) || errors.Is(p.Err, kerr.InvalidSessionTimeout) {
		return fmt.Errorf("consume %s: %w", c.topic, p.Err)
	}
	if c.rollbacks.take(c.topic, p); len(p.Records) == 0 {
		return nil
	}
	// Retention takes only the start of a log. A gap after that holds the markers of transactions, or is a loss.
	kept := min(p.Records[0].Offset, p.LogStartOffset)
	if next, known := c.next[p.Partition]; known && kept > next {
		switch deleted := kept - next; {
		case c.mayDrop:
			c.dropped.Add(uint64(deleted))
		case strings.HasPrefix(c.topic, ownPrefix) && !c.outlasts.Load():
			return fmt.Errorf("retention has deleted %d unread messages: raise --system-set %s", deleted, setMaxBytes)
		}
	}
	c.next[p.Partition] = p.Records[len(p.Records)-1].Offset + 1
	c.partition = int(p.Partition)
	for _, r := range p.Records {
		c.payloads = append(c.payloads, r.Value)
	}
	deliver(c.payloads)
	clear(c.payloads) // or they would keep the response alive
	c.payloads = c.payloads[:0]
	return nil
}
