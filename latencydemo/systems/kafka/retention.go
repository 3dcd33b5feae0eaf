package kafka

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
)

// batchHeader is what a record batch takes in a log, besides its records.
const batchHeader = 61

// logSizes adds up what a consumer fetches, as it lies in the log. To ask for a log's size would need a right to the cluster.
type logSizes struct {
	mu    sync.Mutex
	bytes map[int]int64 // by partition
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (s *logSizes) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, partition int32, batch kgo.FetchBatchMetrics) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes[int(partition)] += int64(batch.CompressedBytes + batchHeader)
}

func (s *logSizes) of(partition int) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes[partition]
}

// explainTrims adds the topic's limits to the trims of partitions that were read from start to end. Kafka deletes a segment for
// its size only if at least retention.bytes remain.
func (c *cluster) explainTrims(ctx context.Context, t *driver.Trial, topic string, trims []driver.Trim, sizes *logSizes) error {
	producer, err := parseProducer(t)
	if err != nil {
		return err
	}
	configs, err := c.admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return err
	}
	var maxAge time.Duration
	if ms, _, known := span(configs, "retention.ms"); known && ms <= math.MaxInt64/int64(time.Millisecond) {
		maxAge = time.Duration(max(1, ms)) * time.Millisecond
	}
	maxBytes, _, known := span(configs, "retention.bytes")
	for i := range trims {
		trim := &trims[i]
		trim.Full, trim.MaxAge, trim.Unordered = known && sizes.of(trim.Partition) >= maxBytes, maxAge, producer.mayReorder()
	}
	return nil
}
