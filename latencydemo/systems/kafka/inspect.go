package kafka

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/disk"
)

// Inspect reads the real configuration of the trial's topics. Where they differ, the weakest value counts.
func (system) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Facts, error) {
	facts := driver.Facts{Client: driver.ModuleVersion("github.com/twmb/franz-go"), Set: map[string]string{}}
	producer, err := parseProducer(t)
	if err != nil {
		return facts, err
	}
	c, err := connect(ctx, t, s)
	if err != nil {
		return facts, err
	}
	defer c.admin.Close()
	metadata, err := c.admin.Metadata(ctx, s.Streams...)
	if err != nil {
		return facts, topicError("look up", s.Streams[0], err, "")
	}
	if id := metadata.Topics[s.Streams[0]].ID; id != (kadm.TopicID{}) {
		facts.Place.Store = metadata.Cluster + " " + s.Streams[0] + " " + id.String()
	}
	replicas := math.MaxInt
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) { replicas = min(replicas, len(p.Replicas)) })
	facts.Set[setReplicas] = ""
	if 0 < replicas && replicas < math.MaxInt { // or else the server has listed none
		facts.Set[setReplicas] = strconv.Itoa(replicas)
	}
	facts.Server, facts.Clustered = serverVersion(ctx, c, t), len(metadata.Brokers) > 1
	if len(metadata.Brokers) > 1 {
		facts.Set[factBrokers] = strconv.Itoa(len(metadata.Brokers))
		for _, broker := range metadata.Brokers {
			facts.Nodes = append(facts.Nodes, addrOf(broker))
		}
	}
	if c.mechanism != "" {
		facts.Set[setSASL] = c.mechanism
	}
	if producer.acks != t.Set[setAcks] {
		facts.Set[setAcks] = producer.acks
	}

	if s.StreamsNamed {
		if facts.Ends, err = endsOfUsersTopics(ctx, c, t, s.Streams); err != nil {
			return facts, err
		}
	}

	configs, err := c.admin.DescribeTopicConfigs(ctx, s.Streams...)
	if err != nil && !isDenied(err) && !c.lacks(ctx, kmsg.DescribeConfigs) {
		return facts, err
	}
	if err := checkTopics(t, configs); err != nil {
		return facts, &driver.HintError{Err: err, Hint: "leave --stream out"}
	}
	if err := c.checkFarKeys(ctx, t, s, configs); err != nil {
		return facts, err
	}
	addTopicFacts(facts.Set, t, configs)
	facts.Set[factFileSystem] = fileSystem(s, len(metadata.Brokers))
	facts.Warnings = append(warnings(t, s, facts.Set), sizeWarnings(t, s, configs)...)
	if id := t.Set[setClientID]; t.InUse && id != usualClientID {
		facts.Warnings = append(facts.Warnings, "the load may use up the quota of other clients named "+id)
	}
	if members, partitions := t.Case.Members(), len(metadata.Topics[s.Streams[0]].Partitions); members > partitions {
		remedy := phrase.Either(t.End == driver.FarEnd, "give the topic more", "raise --partitions")
		facts.Warnings = append(facts.Warnings, fmt.Sprintf("%d of %d members of a group get no partition: %s", members-partitions, members, remedy))
	}
	return facts, nil
}

// serverVersion returns the version of the bench's own server. Any other tells only the versions of its requests.
func serverVersion(ctx context.Context, c *cluster, t *driver.Trial) string {
	if in, err := findInstallation(); err == nil && !t.UsersServer {
		return "Apache Kafka " + in.version
	}
	brokers, _ := c.admin.ApiVersions(ctx) // without an answer, the version is unknown
	for _, broker := range brokers.Sorted() {
		if broker.Err == nil {
			return apiVersion(broker.VersionGuess())
		}
	}
	return ""
}

// fittingGuess matches the library's guess, which it gives only as a text, if the requests are those of a release of Kafka, or of
// a later one than it knows.
var fittingGuess = regexp.MustCompile(`^(at least )?v[\d.]+$`)

// apiVersion returns "" for any other guess. That only says which old release has no request that the server lacks.
func apiVersion(guess string) string {
	if !fittingGuess.MatchString(guess) {
		return ""
	}
	return "Kafka API " + guess
}

// checkTopics returns an error if the trial must not or cannot publish to one of the topics.
func checkTopics(t *driver.Trial, configs kadm.ResourceConfigs) error {
	for _, topic := range configs {
		if isCompacted(topic) && t.End != driver.FarEnd { // see checkFarKeys
			return fmt.Errorf("topic %s is compacted: messages of the run would replace others", topic.Name)
		}
		limit, err := strconv.Atoi(property(topic, maxMessageBytes))
		if largest := t.Case.LargestMessage(); err == nil && largest > limit && t.Set[setCompression] == none {
			return fmt.Errorf("messages of %d bytes: max.message.bytes of topic %s is %d", largest, topic.Name, limit)
		}
	}
	return nil
}

// property returns a value of a topic's configuration, or "" if the server has not told it.
func property(topic kadm.ResourceConfig, name string) string {
	for _, config := range topic.Configs {
		if config.Key == name {
			return config.MaybeValue()
		}
	}
	return ""
}

// span returns the lowest and the highest value of a numeric property. -1, which means no limit, counts as the highest
// number. known is false unless every topic tells the value.
func span(configs kadm.ResourceConfigs, name string) (low, high int64, known bool) {
	low = math.MaxInt64
	for _, topic := range configs {
		n, err := strconv.ParseInt(property(topic, name), 10, 64)
		if err != nil {
			return 0, 0, false
		}
		if n < 0 {
			n = math.MaxInt64
		}
		low, high = min(low, n), max(high, n)
	}
	return low, high, len(configs) > 0
}

// addTopicFacts adds the properties that decide the guarantee, spelt as the settings are. An unknown one is "".
func addTopicFacts(set map[string]string, t *driver.Trial, configs kadm.ResourceConfigs) {
	asked, _ := parseTopic(t) // Promise has checked the settings
	set[setMinInSync], set[setFlush], set[setMaxBytes], set[factRetention] = "", "", "", ""
	if n, _, known := span(configs, "min.insync.replicas"); known {
		set[setMinInSync] = strconv.FormatInt(n, 10)
	}
	switch _, n, known := span(configs, "flush.messages"); {
	case !known:
	case n == asked.flushEvery:
		set[setFlush] = t.Set[setFlush]
	case n == neverFlush:
		set[setFlush] = "never"
	case n == 1:
		set[setFlush] = "always"
	default:
		set[setFlush] = strconv.FormatInt(n, 10)
	}
	partitions := filledPartitions(&t.Case)
	switch n, _, known := span(configs, "retention.bytes"); {
	case !known:
	case n >= math.MaxInt64/partitions:
		set[setMaxBytes] = none
	case n == max(1, asked.maxBytes/partitions):
		set[setMaxBytes] = t.Set[setMaxBytes]
	default:
		set[setMaxBytes] = quantity.FormatSize(max(1, n) * partitions)
	}
	switch ms, _, known := span(configs, "retention.ms"); {
	case !known:
	case ms > math.MaxInt64/int64(time.Millisecond):
		set[factRetention] = none
	default:
		set[factRetention] = (time.Duration(ms) * time.Millisecond).String()
	}
	if asked.properties != nil {
		set[setTopicConfig] = propertiesFact(t, asked.properties, configs)
	}
	if limit, _, known := span(configs, maxMessageBytes); known {
		set[factMaxBatch] = strconv.FormatInt(limit, 10)
	}
}

// fileSystem returns the type of the file system with the logs, or "" if it is unknown.
func fileSystem(s *driver.Server, brokers int) string {
	switch {
	case s.Dir != "":
		return disk.FileSystemOf(s.Dir)
	case s.Pid != 0 && brokers == 1:
		return disk.FileSystemOfOpenFile(s.Pid, "/"+s.Streams[0]+"-0/")
	}
	return ""
}

func warnings(t *driver.Trial, s *driver.Server, set map[string]string) []string {
	var texts []string
	for _, c := range beyondBounds(t.Case.SystemSet) {
		texts = append(texts, change{c.name, c.given, t.Set[c.name]}.String())
	}
	for _, w := range lingers(t) {
		if w.Linger >= workload.DefaultIdleTimeout && w.FullAt > 1 {
			texts = append(texts, fmt.Sprintf("with %s=%s, our clients let a message wait for up to %v, until about %d make a batch",
				w.Setting, t.Set[w.Setting], w.Linger, w.FullAt))
		}
	}
	if text := pollIntervalWarning(t); text != "" {
		texts = append(texts, text)
	}
	if flush := cmp.Or(set[setFlush], t.Set[setFlush]); (flush == "always" || flush == "1") && disk.InMemory(set[factFileSystem]) {
		text := "flush=always reaches no disk: the server's files are on " + set[factFileSystem]
		if s.Dir != "" {
			text += "; set TMPDIR to a directory on a disk"
		}
		texts = append(texts, text)
	}
	return texts
}
