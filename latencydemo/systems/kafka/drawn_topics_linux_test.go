package kafka

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

// usedTopic is a topic of the user's, and a load on it. Every message that it has written must stay, read or not.
type usedTopic struct {
	name       string
	sizes      [][]int   // of the values, by partition and offset
	committed  [][]int64 // by group and partition; 0 is left out, as by a group that has not come to that partition
	member     bool      // the first group has one
	newcomer   newcomer  // a further group, or ""
	header     int       // bytes
	codec      kgo.CompressionCodec
	batch      int32 // bytes
	segment    int   // bytes, about
	limit      int64
	properties string

	load    driver.Case
	total   int64
	mustRun bool

	written map[[2]int64]uint32 // checksums, by partition and offset
}

// mostBytes returns the bytes of the values and headers in the fullest partition, with so many more for each.
func (u *usedTopic) mostBytes(overhead int) (most float64) {
	for _, sizes := range u.sizes {
		var sum int
		for _, size := range sizes {
			sum += size + u.header + overhead
		}
		most = max(most, float64(sum))
	}
	return most
}

// drawTopic gives three seeds of five a load that is close to the limit, and the others one that must run.
func drawTopic(t *testing.T, seed uint64, late newcomer) *usedTopic {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(least, most float64) float64 { return least + (most-least)*random.Float64() }
	oneOf := func(choices ...int) int { return choices[random.IntN(len(choices))] }
	codecs := []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	u := &usedTopic{
		name: fmt.Sprint("drawn-", seed, late), newcomer: late, sizes: make([][]int, oneOf(1, 3, 8, 8)), committed: make([][]int64, 1+random.IntN(3)),
		member: random.IntN(4) == 0, header: oneOf(0, 0, 40, 400), codec: kgo.NoCompression(), batch: int32(oneOf(40_000, 100_000)),
		segment: oneOf(100_000, 200_000, 1<<20), properties: "segment.ms=1000", load: caseWith(t, ""),
	}
	stored := 1.0 // share of the written bytes
	if random.IntN(3) == 0 {
		u.codec, stored = codecs[random.IntN(len(codecs))], 0.6
	}
	for partition := range u.sizes {
		sizes := slices.Repeat([]int{oneOf(20, 200)}, 500+random.IntN(500))
		for range 2 + random.IntN(3) {
			burst, size := sizes[random.IntN(len(sizes)-60):][:10+random.IntN(50)], oneOf(5000, 10_000, 20_000)
			for i := range burst {
				burst[i] = size
			}
		}
		u.sizes[partition] = sizes
		for group := range u.committed {
			u.committed[group] = append(u.committed[group], int64(between(0.2, 1)*float64(len(sizes))))
		}
	}
	if last := len(u.sizes) - 1; last > 0 && random.IntN(5) == 0 {
		u.committed[0][last] = 0
	}

	const leastOverhead, mostOverhead, leastRoom = 8, 100, 500_000
	u.load.Partitions, u.load.Payload, u.load.Load = len(u.sizes), oneOf(2000, 8000, 16_000), workload.LoadClosed
	var bytes float64 // of the load, for each partition
	switch seed % 5 {
	case 1, 3: // nearly half of what is free
		free := between(leastRoom, 3*leastRoom)
		u.limit, bytes, u.mustRun = int64(u.mostBytes(mostOverhead)+free), 0.49*free, true
	case 2: // the topic is nearly full, and all have caught up
		for partition := range u.sizes {
			u.sizes[partition] = append(u.sizes[partition], slices.Repeat([]int{20_000}, 100)...)
			for _, group := range u.committed {
				group[partition] = int64(len(u.sizes[partition]))
			}
		}
		u.limit = int64(u.mostBytes(mostOverhead))
		bytes = float64(u.limit) / 4
	default:
		u.limit = int64(u.mostBytes(mostOverhead) + between(0, 2*leastRoom))
		bytes = between(0.7, 2) * (float64(u.limit) - stored*u.mostBytes(leastOverhead))
		u.load.Load, u.load.Batch, u.load.Keys = workload.LoadSaturate, oneOf(1, 1, 16), oneOf(0, 0, 0, 3, 100)
		u.load.SystemSet = valuesOf([]string{"", "", "batch_size=1MB", "compression=lz4", "acks=1"}[random.IntN(5)])
	}
	if u.mustRun {
		u.load.SystemSet = valuesOf("partitioner=round_robin")
	}
	u.total = int64(bytes) * int64(len(u.sizes)) / int64(u.load.Payload)
	u.total = max(1, u.total/16) * 16
	return u
}

// hiddenBursts has large messages where samples do not find them.
func hiddenBursts(t *testing.T) *usedTopic {
	const partitions = 8
	sizes := slices.Repeat([]int{200}, 4000)
	for _, burst := range [][]int{sizes[450:550], sizes[2200:2900]} {
		copy(burst, slices.Repeat([]int{10_000}, len(burst)))
	}
	u := &usedTopic{
		name: "hidden-bursts", sizes: slices.Repeat([][]int{sizes}, partitions), committed: [][]int64{slices.Repeat([]int64{2000}, partitions)},
		codec: kgo.NoCompression(), batch: 16_384, segment: 1 << 20, limit: 12e6, load: caseWith(t, ""), total: 8500,
	}
	u.load.Partitions, u.load.Payload, u.load.Load, u.load.Rate = partitions, 8000, workload.LoadOpen, 2000
	return u
}

// fill creates the topic. Kafka takes no segment.bytes below 1 MiB, so the timestamps close the smaller segments.
func (u *usedTopic) fill(t *testing.T, n *neighbour) {
	n.addTopic(t, u.name, len(u.sizes), fmt.Sprintf("retention.bytes=%d segment.bytes=1048576 %s", u.limit, u.properties))
	producer, err := kgo.NewClient(kgo.SeedBrokers(n.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(pollInterval),
		kgo.ProducerBatchCompression(u.codec), kgo.ProducerBatchMaxBytes(u.batch))
	must(t, err)
	defer producer.Close()
	noise := rand.NewChaCha8([32]byte{})
	var records []*kgo.Record
	u.written = map[[2]int64]uint32{}
	for partition, sizes := range u.sizes {
		at := time.Now().Add(-time.Hour)
		for offset, size := range sizes {
			at = at.Add(time.Second * time.Duration(size+u.header) / time.Duration(u.segment))
			r := &kgo.Record{Topic: u.name, Partition: int32(partition), Value: make([]byte, size), Timestamp: at}
			_, _ = noise.Read(r.Value[size/2:]) // it never fails
			if u.header > 0 {
				r.Headers = []kgo.RecordHeader{{Key: "trace", Value: make([]byte, u.header)}}
				_, _ = noise.Read(r.Headers[0].Value[u.header/2:])
			}
			records = append(records, r)
			u.written[[2]int64{int64(partition), int64(offset)}] = crc32.ChecksumIEEE(r.Value)
		}
	}
	must(t, producer.ProduceSync(t.Context(), records...).FirstErr())
	for group, positions := range u.committed {
		var offsets kadm.Offsets
		for partition, at := range positions {
			if at > 0 {
				offsets.AddOffset(u.name, int32(partition), at, -1)
			}
		}
		must(t, n.admin.CommitAllOffsets(t.Context(), fmt.Sprint(u.name, "-", group), offsets))
	}
	if u.member {
		n.join(t, u.name+"-0", u.name)
	}
	if u.newcomer != "" {
		n.arrive(t, u.newcomer, u.name+"-late", u.name)
	}
}

// lost reads the topic back, and returns how many messages it lacks.
func (u *usedTopic) lost(t *testing.T, n *neighbour) int {
	from, wanted := map[int32]kgo.Offset{}, map[int32]int64{}
	for partition, sizes := range u.sizes {
		from[int32(partition)], wanted[int32(partition)] = kgo.NewOffset().AtStart(), int64(len(sizes)-1)
	}
	consumer := n.client(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{u.name: from}), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for len(wanted) > 0 {
		fetches := consumer.PollFetches(ctx)
		must(t, fetches.Err())
		for _, r := range fetches.Records() {
			if place := [2]int64{int64(r.Partition), r.Offset}; u.written[place] == crc32.ChecksumIEEE(r.Value) {
				delete(u.written, place)
			}
			if r.Offset >= wanted[r.Partition] {
				delete(wanted, r.Partition)
			}
		}
	}
	return len(u.written)
}

// awaitRetention returns when the server has applied retention.bytes to all topics. The check that trims a topic of the test may
// have passed others before the call, so it waits for two.
func (n *neighbour) awaitRetention(t *testing.T) {
	const topic = "hourglass"
	n.addTopic(t, topic, 1, "retention.bytes=1 segment.bytes=1048576")
	defer n.deleteTopic(t, topic)
	const messages, size = 15, 90_000 // more than a segment
	for round := range int64(2) {
		n.write(t, topic, theirs, messages, size)
		eventually(t, "the server has applied its retention", func(ctx context.Context) bool {
			starts, err := n.admin.ListStartOffsets(ctx, topic)
			return err == nil && starts[topic][0].Offset > round*messages
		})
	}
}

func drawTopics(t *testing.T, from, to uint64) (topics []*usedTopic) {
	for seed := from; seed < to; seed++ {
		topics = append(topics, drawTopic(t, seed, ""))
	}
	return topics
}

// drawNewcomers returns so many topics for each newcomer. Every second load must run.
func drawNewcomers(t *testing.T, each uint64) (topics []*usedTopic) {
	for i, late := range []newcomer{streamsApp, awaitsAssignment, awaitsMembers} {
		for round := range each {
			topics = append(topics, drawTopic(t, 5*(3*round+uint64(i))+round%2, late))
		}
	}
	return topics
}

// Samples of a log and the mean over its partitions made room that was not there, and valid runs destroyed unread messages.
func (u *usersServer) testUsedTopics(t *testing.T, topics []*usedTopic) {
	for _, topic := range topics {
		t.Run(topic.name, func(t *testing.T) {
			topic.fill(t, u.neighbour)
			run := func(total int64, duration time.Duration) (*runrecord.Record, error) {
				return u.try(t, u.open, topic.load, func(spec *runplan.Spec) {
					systemtest.WithStream(topic.name)(spec)
					spec.Sizes.Total, spec.Sizes.Duration, spec.Sizes.Warmup = total, duration, 0
				})
			}
			r, err := run(topic.total, 0)
			if finding.CodeOf(err) == finding.CodeNoRoom && !topic.mustRun { // a load of unknown size goes as far as the bench lets it
				r, err = run(0, 5*time.Second)
			}
			switch {
			case topic.mustRun:
				systemtest.WantOutcome(t, r, err, systemtest.Complete)
			case finding.CodeOf(err) == finding.CodeNoRoom:
				t.Logf("refused: %v", err)
			case err != nil:
				t.Fatal(err)
			case r.Has(finding.CodeHarmed):
				t.Errorf("reasons %q", r.Reasons)
			default:
				t.Logf("%d published; reasons %q", r.Counts.Published, r.Reasons)
			}
		})
	}
	u.awaitRetention(t)
	for _, topic := range topics {
		if topic.written == nil { // -run has left it out
			continue
		}
		if diff := cmp.Diff(0, topic.lost(t, u.neighbour)); diff != "" {
			t.Errorf("%s: messages that are gone (-want +got)\n%s", topic.name, diff)
		}
		u.deleteTopic(t, topic.name)
	}
}
