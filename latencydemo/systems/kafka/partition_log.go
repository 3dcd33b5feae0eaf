package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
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
	records []*kgo.Record // without the markers of transactions
	next    int64         // the offset that follows
	bytes   int64         // that its record batches take in the log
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
		answer := &response.Topics[0].Partitions[0]
		answer.RecordBatches = batchesBefore(l.end, answer.RecordBatches)
		options := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: l.topic, Partition: l.partition}
		fetched, next := kgo.ProcessFetchPartition(options, answer, decompressor, nil)
		if err = fetched.Err; err == nil && next > from {
			return excerpt{fetched.Records, next, int64(len(answer.RecordBatches))}, nil
		}
	}
	return excerpt{}, fmt.Errorf("read partition %d of %s: %w", l.partition, l.topic, cmp.Or[error](err, kerr.OffsetNotAvailable))
}

// batchesBefore returns the whole record batches that begin before an offset. A fetch may end in the middle of one.
func batchesBefore(end int64, batches []byte) []byte {
	const offsetBytes, lengthBytes = 8, 4 // with which each begins
	rest := batches
	for len(rest) >= offsetBytes+lengthBytes && int64(binary.BigEndian.Uint64(rest)) < end {
		size := offsetBytes + lengthBytes + int64(binary.BigEndian.Uint32(rest[offsetBytes:]))
		if size > int64(len(rest)) {
			break
		}
		rest = rest[size:]
	}
	return batches[:len(batches)-len(rest)]
}

// walk reads from an offset on, until visit returns false or it has read more than budget bytes. It returns how far it has come.
func (l partitionLog) walk(ctx context.Context, from, budget int64, visit func(excerpt) bool) (at int64, _ error) {
	const firstFetch, largestFetch = 16 << 10, 4 << 20
	for bytes := int32(firstFetch); from < l.end && budget >= 0; bytes = min(16*bytes, largestFetch) {
		fetched, err := l.fetch(ctx, from, bytes)
		if err != nil || !visit(fetched) {
			return from, err
		}
		from, budget = fetched.next, budget-fetched.bytes
	}
	return from, nil
}

// search returns the offset of the first record from an offset on that matches. Otherwise it returns how far it has come.
func (l partitionLog) search(ctx context.Context, from, budget int64, matches func(*kgo.Record) bool) (at int64, found bool, err error) {
	var match *kgo.Record
	at, err = l.walk(ctx, from, budget, func(e excerpt) bool {
		if i := slices.IndexFunc(e.records, matches); i >= 0 {
			match = e.records[i]
		}
		return match == nil
	})
	if match != nil {
		return match.Offset, true, nil
	}
	return at, false, err
}
