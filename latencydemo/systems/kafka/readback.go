package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// ReadsExactly implements driver.ExactReader.
func (system) ReadsExactly() {}

// ReadBack reads every partition up to the end of its leader's log. That can lie beyond the high watermark, at which a consumer
// waits while a replica that has died still counts as in sync.
func (system) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	c, err := connect(ctx, t, s)
	if err == nil {
		defer c.admin.Close()
		err = c.readBack(ctx, t, s.Streams[r.Stream], r)
	}
	if isDenied(err) || errors.Is(err, driver.ErrLogin) {
		return fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	return err
}

func (c *cluster) readBack(ctx context.Context, t *driver.Trial, topic string, r driver.Reading) error {
	ends, err := c.logEnds(ctx, t, topic)
	if err != nil || len(ends) == 0 {
		return err
	}
	oldest, err := c.admin.ListStartOffsets(ctx, topic)
	if err = cmp.Or(err, oldest.Error()); err != nil {
		return err
	}
	starts := map[int32]kgo.Offset{}
	var trims []driver.Trim
	for partition, end := range ends {
		var from int64
		if int(partition) < len(r.From) && r.From[partition] <= end { // otherwise the log has been cut
			from = r.From[partition]
		}
		if start := oldest[topic][partition].Offset; start > from {
			trims = append(trims, driver.Trim{Partition: int(partition), From: from, Start: start, End: end})
		}
		if from = max(from, oldest[topic][partition].Offset); from < end {
			starts[partition] = kgo.NewOffset().At(from)
		}
	}
	sizes := &logSizes{bytes: map[int]int64{}}
	if err := c.consume(ctx, t, topic, starts, ends, r, sizes); err != nil || len(trims) == 0 {
		return err
	}
	if err := c.explainTrims(ctx, t, topic, trims, sizes); err != nil {
		return err
	}
	for _, trim := range trims {
		if err := clients.ReportTrim(r, "topic "+topic, trim); err != nil {
			return err
		}
	}
	return nil
}

// logEnds returns the offset that the next message of each partition will get. It returns none for a topic that is gone.
func (c *cluster) logEnds(ctx context.Context, t *driver.Trial, topic string) (map[int32]int64, error) {
	const metadataLag = 5 * time.Second // for which a broker that has just started may not know a topic
	var found kadm.TopicDetail
	began := time.Now()
	err := await(ctx, func() (bool, error) {
		metadata, err := c.admin.Metadata(ctx, topic)
		found = metadata.Topics[topic]
		return !errors.Is(found.Err, kerr.UnknownTopicOrPartition) || time.Since(began) > metadataLag, err
	})
	if err != nil || errors.Is(found.Err, kerr.UnknownTopicOrPartition) {
		return nil, err
	}
	if len(found.Partitions) == 0 {
		return nil, fmt.Errorf("topic %s: %w", topic, cmp.Or[error](found.Err, kerr.LeaderNotAvailable))
	}
	var epochs kadm.OffsetForLeaderEpochRequest
	for _, p := range found.Partitions {
		if p.Leader < 0 {
			return nil, fmt.Errorf("partition %d of %s has no leader", p.Partition, topic)
		}
		epochs.Add(topic, p.Partition, p.LeaderEpoch)
	}
	answers, err := c.admin.OffsetForLeaderEpoch(ctx, epochs) // the present epoch ends where the log does
	onlyWatermarks := err != nil && c.lacks(ctx, kmsg.OffsetForLeaderEpoch)
	switch producer, _ := parseProducer(t); { // Promise has checked the settings
	case onlyWatermarks && producer.acks != "all": // otherwise an ack comes only when the watermark has passed the message
		return nil, fmt.Errorf("%w where its logs end, which only acks=all makes needless", driver.ErrUnknown)
	case err != nil && !onlyWatermarks:
		return nil, err
	}
	watermarks, err := c.admin.ListEndOffsets(ctx, topic) // they are higher if a leader has changed meanwhile
	if err = cmp.Or(err, watermarks.Error()); err != nil {
		return nil, err
	}
	ends := map[int32]int64{}
	for partition := range found.Partitions {
		answer, answered := answers[topic][partition]
		if !onlyWatermarks && (!answered || answer.Err != nil) {
			return nil, fmt.Errorf("partition %d of %s: %w", partition, topic, cmp.Or[error](answer.Err, kerr.LeaderNotAvailable))
		}
		ends[partition] = max(answer.EndOffset, watermarks[topic][partition].Offset)
	}
	return ends, nil
}

// consume reads each partition of starts up to its end, and takes it out of starts.
func (c *cluster) consume(
	ctx context.Context, t *driver.Trial, topic string, starts map[int32]kgo.Offset, ends map[int32]int64, r driver.Reading, sizes *logSizes,
) error {
	if len(starts) == 0 {
		return nil
	}
	const fetchBytes = 4 << 20
	isolation := kgo.ReadUncommitted() // the publishers have no transactions, so those of others need not hold the read up
	if t.End == driver.FarEnd && t.Set[setIsolation] == readCommitted {
		isolation = kgo.ReadCommitted()
	}
	client, err := c.newClient(
		kgo.FetchIsolationLevel(isolation),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: maps.Clone(starts)}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.KeepControlRecords(), // the marker of somebody's transaction may be the last record
		kgo.WithHooks(sizes),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxWait(500*time.Millisecond),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for len(starts) > 0 {
		fetches := client.PollFetches(ctx)
		for record := range fetches.RecordsAll() {
			if _, open := starts[record.Partition]; open {
				clients.FoundInLog(r, int(record.Partition), record.Offset, record.Value)
			}
			if record.Offset+1 >= ends[record.Partition] {
				delete(starts, record.Partition)
			}
		}
		if err := fetches.Err(); err != nil && len(starts) > 0 {
			return fmt.Errorf("%d partitions of %s were not read to their end: %w", len(starts), topic, err)
		}
	}
	return nil
}

// endsOfUsersTopics returns Facts.Ends.
func endsOfUsersTopics(ctx context.Context, c *cluster, t *driver.Trial, topics []string) ([][]int64, error) {
	listed, err := endOffsets(ctx, c, t, topics)
	ends := make([][]int64, len(topics))
	for i, topic := range topics {
		for partition := range int32(len(listed[topic])) {
			ends[i] = append(ends[i], listed[topic][partition].Offset)
		}
	}
	return ends, err
}
