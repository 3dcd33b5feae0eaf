package kafka

import (
	"math/rand/v2"

	"felix/latencydemo/driver"
)

// javaBatchBytes is the default of batch.size in Kafka's Java producer.
const javaBatchBytes = 16 << 10

// stickyChooser places one publisher's messages without a key as the Java producer does: it draws a partition of the topic
// at random, and stays there for batch.size bytes. It draws from the trial's seed, whatever the brokers' load.
type stickyChooser struct {
	random      *rand.Rand
	partitions  int
	stickyBytes int
	inTurn      bool // partitioner=round_robin: each message goes to the next partition
	byStream    map[int]stickyPartition
}

type stickyPartition struct {
	partition int32
	room      int // bytes
}

// newStickyChooser follows batch_size only if the user has set it. Our default would keep a short run on a few partitions.
func newStickyChooser(t *driver.Trial, c producerConfig, publisher int) *stickyChooser {
	s := &stickyChooser{
		random:     rand.New(rand.NewPCG(t.Seed, ^uint64(publisher))), // not the numbers of its schedule
		partitions: t.Case.PartitionCount(), stickyBytes: javaBatchBytes, byStream: map[int]stickyPartition{},
		inTurn: t.Set[setPartitioner] == roundRobin,
	}
	if _, given := t.Case.SystemSet[setBatchSize]; given {
		s.stickyBytes = c.batchBytes
	}
	return s
}

// next returns the partition of a message of the given size.
func (s *stickyChooser) next(stream, bytes int) int32 {
	if s.partitions == 1 {
		return 0
	}
	at := s.byStream[stream]
	if s.inTurn {
		s.byStream[stream] = stickyPartition{partition: (at.partition + 1) % int32(s.partitions)}
		return at.partition
	}
	if at.room <= 0 {
		at = stickyPartition{partition: int32(s.random.IntN(s.partitions)), room: s.stickyBytes}
	}
	at.room -= bytes
	s.byStream[stream] = at
	return at.partition
}
