package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
)

// disks finds the volumes on which the replicas of the trial's topics lie. A broker whose only volume is full shuts down.
type disks struct {
	topics  map[string]*surveyedTopic
	hosts   map[int32]string // by broker
	volumes []*volume
	byDir   map[logDir]*volume
	placed  map[replica]bool
	unasked driver.Look // has a doubt if the server will never tell

	faultPlanned bool // a silent broker is then taken to be down

	// A request names all partitions until every replica is placed. Then those of few are enough: one for each directory, and
	// those whose sizes matter.
	all, few kadm.TopicsSet
	replicas int
}

const fillsDisk, awaitBrokers = "the load fills a disk of the server", "try again when all brokers answer"

type logDir struct {
	broker int32
	path   string
}

type replica struct {
	partitionID
	broker int32
}

// replicaSizes are in bytes. Those that the server has not told are missing, and so unknown.
type replicaSizes map[replica]driver.Told[int64]

func (s replicaSizes) of(log partitionLog) driver.Told[int64] {
	return s[replica{log.partitionID, log.leader}]
}

// usableIn returns the free bytes of a directory.
func usableIn(dir kadm.DescribedLogDir) driver.Told[int64] {
	if dir.UsableBytes < 0 {
		return driver.Unknown[int64]("it does not tell its free space, as Kafka does since 3.3")
	}
	return driver.Known(dir.UsableBytes)
}

// volume is a file system with the log directories of one or more brokers.
type volume struct {
	logDir        // the first
	total, usable int64
	replicas      map[*surveyedTopic]int
	available     int64 // what was usable at first, and what the topics held then
}

func newDisks(metadata kadm.Metadata, topics map[string]*surveyedTopic, sized []string) disks {
	d := disks{topics: topics, hosts: map[int32]string{}, byDir: map[logDir]*volume{}, placed: map[replica]bool{}, all: metadata.Topics.TopicsSet()}
	for _, broker := range metadata.Brokers {
		d.hosts[broker.NodeID] = broker.Host
	}
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) { d.replicas += len(p.Replicas) })
	for _, topic := range sized {
		d.few.Add(topic, topics[topic].Partitions.Numbers()...)
	}
	return d
}

// look adds a room for each volume. It returns the sizes of the replicas that it has asked for, as far as the server tells them.
func (d *disks) look(ctx context.Context, c *cluster, look *driver.Look) (replicaSizes, error) {
	dirs, err := d.describe(ctx, c)
	if look.Add(d.unasked); d.unasked.Doubts != nil {
		return nil, nil
	}
	if len(dirs) == 0 && err != nil {
		return nil, err
	}
	if err != nil && !d.faultPlanned || len(dirs.Sorted()) == 0 {
		look.DoubtUnless(fillsDisk, "a broker has not described its log directories", awaitBrokers)
	}
	sizes := replicaSizes{}
	for _, dir := range dirs.Sorted() {
		if dir.Err != nil { // it is offline, and takes no load
			continue
		}
		_, measured := usableIn(dir).Get()
		if !measured {
			look.DoubtSpace(fillsDisk, usableIn(dir).WhyUnknown(), "", d.footprint())
		}
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if at := (replica{partitionID{p.Topic, p.Partition}, dir.Broker}); !p.IsFuture && d.topics[p.Topic] != nil {
				if sizes[at] = driver.Known(p.Size); measured {
					d.place(at, p.Size, dir)
				}
			}
		})
	}
	for _, v := range d.volumes {
		look.Rooms = append(look.Rooms, v.room())
	}
	return sizes, nil
}

// footprint supposes that all replicas lie on one disk. The files of a deleted topic stay for a minute.
func (d *disks) footprint() driver.Footprint {
	const ofReplica = 32 << 10 // its directory and small files; the indexes are sparse
	f := driver.Footprint{Fixed: int64(d.replicas) * ofReplica, Lasting: true}
	for _, topic := range d.topics {
		f.PerMessage += float64(topic.filled*topic.Partitions.NumReplicas()) * topic.share
	}
	return f
}

func (d *disks) describe(ctx context.Context, c *cluster) (kadm.DescribedAllLogDirs, error) {
	if d.unasked.Doubts != nil {
		return nil, nil
	}
	partitions := d.few
	if len(d.placed) < d.replicas {
		partitions = d.all
	}
	dirs, err := describeLogDirs(ctx, c, slices.Collect(maps.Keys(d.hosts)), partitions)
	switch {
	case isDenied(err):
		d.unasked.DoubtSpace(fillsDisk, "the user may not describe the cluster", "allow the user Describe on the cluster", d.footprint())
	case err != nil && len(dirs) == 0 && len(d.placed) == 0 && c.lacks(ctx, kmsg.DescribeLogDirs):
		d.unasked.DoubtSpace(fillsDisk, "it does not describe its log directories", "", d.footprint())
	}
	return dirs, err
}

// describeLogDirs waits only briefly for the other brokers once one has answered. They may be down, while that one fills up.
func describeLogDirs(ctx context.Context, c *cluster, brokers []int32, partitions kadm.TopicsSet) (_ kadm.DescribedAllLogDirs, failure error) {
	const grace = time.Second
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		broker int32
		dirs   kadm.DescribedLogDirs
		err    error
	}
	answers := make(chan answer)
	for _, broker := range brokers {
		go func() {
			dirs, err := c.admin.DescribeBrokerLogDirs(ctx, broker, partitions)
			answers <- answer{broker, dirs, err}
		}()
	}
	all := kadm.DescribedAllLogDirs{}
	for range brokers {
		a := <-answers
		if failure = cmp.Or(failure, a.err); a.err != nil {
			continue
		}
		if all[a.broker] = a.dirs; len(all) == 1 {
			defer time.AfterFunc(grace, cancel).Stop()
		}
	}
	return all, failure
}

// place notes the directory of a replica, and how much is free there.
func (d *disks) place(at replica, size int64, dir kadm.DescribedLogDir) {
	key := logDir{dir.Broker, dir.Dir}
	if d.byDir[key] == nil {
		d.byDir[key] = d.volumeOf(dir)
		d.few.Add(at.topic, at.partition)
	}
	v := d.byDir[key]
	v.usable = dir.UsableBytes
	if !d.placed[at] {
		d.placed[at] = true
		v.replicas[d.topics[at.topic]]++
		v.available += size
	}
}

// volumeOf takes directories of one host for one volume if they are equally large and equally full. Kafka names no devices.
func (d *disks) volumeOf(dir kadm.DescribedLogDir) *volume {
	const writtenMeanwhile = 16 << 20
	for _, v := range d.volumes {
		difference := max(v.usable-dir.UsableBytes, dir.UsableBytes-v.usable)
		if d.hosts[v.broker] == d.hosts[dir.Broker] && v.total == dir.TotalBytes && difference < writtenMeanwhile {
			return v
		}
	}
	v := &volume{logDir: logDir{dir.Broker, dir.Dir}, total: dir.TotalBytes, available: dir.UsableBytes, replicas: map[*surveyedTopic]int{}}
	d.volumes = append(d.volumes, v)
	return v
}

// room sets no AtMost, because a broker applies the limits of a topic only every five minutes unless it is told otherwise.
func (v *volume) room() driver.Room {
	const longRun = 24 * time.Hour
	room := driver.Room{
		Name:     fmt.Sprintf("the disk of broker %d (%s)", v.broker, v.path),
		WhenFull: driver.RefusesWrites, Size: max(v.total, v.usable), Free: v.usable,
		Lasting: true, // by default, the files of a deleted topic stay for a minute, in which further trials begin
		Hint:    "free some space, which a deleted topic does only after a minute; in a long run, --system-set max_bytes lets Kafka trim the run's own topics",
	}
	var retained float64
	for topic, replicas := range v.replicas {
		filled := float64(min(replicas, topic.filled*topic.Partitions.NumReplicas()))
		room.PerMessage += filled * topic.share
		if !topic.tiered && !topic.shrinks && topic.maxAgeMs >= longRun.Milliseconds() {
			retained += filled * (float64(topic.maxBytes) + float64(topic.segmentBytes))
		}
	}
	room.Frees = retained < float64(v.available)
	if v.usable == 0 {
		room.Overflowed = 1
	}
	return room
}
