package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/stamped"
)

// partitionLog is a partition as it was at one moment. It reads at any offset without a consumer, and so leaves no trace.
type partitionLog struct {
	client *kgo.Client
	partitionID
	topicID    kadm.TopicID
	leader     int32
	start, end int64
}

type partitionID struct {
	topic     string
	partition int32
}

// logsOf returns all partitions of the topics, in order.
func (c *cluster) logsOf(ctx context.Context, topics ...string) (logs []partitionLog, _ error) {
	metadata, err := c.admin.Metadata(ctx, topics...)
	if err != nil {
		return nil, err
	}
	starts, err := c.admin.ListStartOffsets(ctx, topics...)
	if err != nil {
		return nil, err
	}
	ends, err := c.admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(metadata.Topics.Error(), starts.Error(), ends.Error()); err != nil {
		return nil, err
	}
	for _, topic := range metadata.Topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			logs = append(logs, partitionLog{
				client: c.client, partitionID: partitionID{p.Topic, p.Partition}, topicID: topic.ID, leader: p.Leader,
				start: starts[p.Topic][p.Partition].Offset, end: ends[p.Topic][p.Partition].Offset,
			})
		}
	}
	return logs, nil
}

// excerpt is what one fetch has brought.
type excerpt struct {
	records  []*kgo.Record // without the markers of transactions
	next     int64         // the offset that follows
	meanSize float64       // bytes of the log for each record
}

var decompressor = kgo.DefaultDecompressor()

// fetch reads about so many bytes, and at least one record batch. from must lie before the end of the log.
func (l partitionLog) fetch(ctx context.Context, from int64, bytes int32) (excerpt, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = l.partition, from, bytes
	request := kmsg.NewPtrFetchRequest()
	request.MinBytes, request.MaxWaitMillis = 1, 500
	request.Topics = []kmsg.FetchRequestTopic{{Topic: l.topic, TopicID: l.topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, l.client.Broker(int(l.leader)))
	if err != nil {
		return excerpt{}, err
	}
	err = kerr.ErrorForCode(response.ErrorCode)
	if err == nil && len(response.Topics) == 1 && len(response.Topics[0].Partitions) == 1 {
		var size, count int
		weigh := func(batch kgo.FetchBatchMetrics) {
			size, count = size+batch.CompressedBytes+batchHeader, count+batch.NumRecords
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: l.topic, Partition: l.partition}
		fetched, next := kgo.ProcessFetchPartition(options, &response.Topics[0].Partitions[0], decompressor, weigh)
		if err = fetched.Err; err == nil && next > from {
			return excerpt{fetched.Records, next, float64(size) / float64(max(1, count))}, nil
		}
	}
	return excerpt{}, fmt.Errorf("read partition %d of %s: %w", l.partition, l.topic, cmp.Or[error](err, kerr.OffsetNotAvailable))
}

// sampleBytes is the size of a fetch that only wants an impression.
const sampleBytes = 16 << 10

// sample estimates the bytes between two offsets from so many fetches, which are spread evenly.
func (l partitionLog) sample(ctx context.Context, from, to int64, fetches int) (bytes int64, _ error) {
	for left := int64(fetches); from < to; left-- {
		count := max(1, (to-from)/left)
		fetched, err := l.fetch(ctx, from+count/2, sampleBytes)
		if err != nil {
			return 0, err
		}
		bytes, from = bytes+int64(fetched.meanSize*float64(count)), from+count
	}
	return bytes, nil
}

// generousScale estimates the bytes from an offset to the end in so many stretches. Each counts as if all its records were as large
// as those at its heavier end.
func (l partitionLog) generousScale(ctx context.Context, from int64, stretches int) (byteScale, error) {
	scale := byteScale{{from, 0}}
	if from >= l.end {
		return scale, nil
	}
	first, err := l.fetch(ctx, from, sampleBytes)
	for left := int64(stretches); from < l.end && err == nil; left-- {
		count := max(1, (l.end-from)/left)
		var last excerpt
		last, err = l.fetch(ctx, from+count-1, sampleBytes)
		bytes := int64(max(first.meanSize, last.meanSize) * float64(count))
		from, first = from+count, last
		scale = append(scale, mark{from, scale.total() + bytes})
	}
	return scale, err
}

// search returns the offset of the first record from an offset on that matches. Otherwise it returns how far it has come: to the
// end, to an error, or to where it had asked for budget bytes.
func (l partitionLog) search(ctx context.Context, from, budget int64, matches func(*kgo.Record) bool) (at int64, found bool, _ error) {
	const largestFetch = 4 << 20
	for bytes := int32(sampleBytes); from < l.end; bytes = min(16*bytes, largestFetch) {
		fetched, err := l.fetch(ctx, from, bytes)
		if err != nil {
			return from, false, err
		}
		if i := slices.IndexFunc(fetched.records, matches); i >= 0 {
			return fetched.records[i].Offset, true, nil
		}
		if from, budget = fetched.next, budget-int64(bytes); budget <= 0 {
			break
		}
	}
	return from, false, nil
}

// fromBench reports whether a payload is of this run, or has the stamp of another one, such as an earlier trial. That is enough to
// say that nobody waits for it, but not to delete a topic.
func fromBench(s *driver.Server, payload []byte) bool {
	if s.IsOwnPayload != nil && s.IsOwnPayload(payload) {
		return true
	}
	if _, isText := stamped.SoleText(payload); isText {
		return true
	}
	const longestUptime, latestSend, mostMessages = 10 * 365 * 24 * time.Hour, 10 * time.Minute, 1 << 36
	stamp, err := stamped.ParseStamp(payload)
	sent, late := time.Duration(stamp.Sent), time.Duration(stamp.Sent-stamp.Intended)
	return err == nil && stamp.Seq < mostMessages && time.Second < sent && sent < longestUptime && late.Abs() < latestSend
}
