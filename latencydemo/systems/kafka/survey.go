package kafka

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// survey watches the disks of the brokers, and the retention.bytes of the topics that the user has named.
type survey struct {
	*cluster
	trial  *driver.Trial
	server *driver.Server
	topics map[string]*surveyedTopic
	always driver.Look // the doubts that hold for the whole run

	disks    disks
	retained []*retainedTopic
}

// surveyedTopic is one of the trial's topics. A limit that is not set, or not told, is unlimited.
type surveyedTopic struct {
	kadm.TopicDetail
	maxBytes, maxAgeMs int64 // of each partition
	segmentBytes       int64
	compacted          bool
	tiered             bool // old segments move to a remote store

	filled  int     // how many partitions get messages
	share   float64 // bytes that one of those gets for each message of the case
	shrinks bool    // compression may make messages far smaller than that

	mostPerMessage float64 // bytes that a partition can get for one message of the case
}

const unlimited = math.MaxInt64

// Survey implements driver.Surveyor.
func (system) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	c, err := connect(ctx, t, s)
	if err != nil {
		return nil, err
	}
	v := &survey{cluster: c, trial: t, server: s, topics: map[string]*surveyedTopic{}}
	if err := v.readTopics(ctx); err != nil {
		v.Close()
		return nil, err
	}
	return v, nil
}

func (v *survey) Close() { v.admin.Close() }

func (v *survey) readTopics(ctx context.Context) error {
	var metadata kadm.Metadata
	err := await(ctx, func() (_ bool, err error) { // not every broker knows a new topic at once
		metadata, err = v.admin.Metadata(ctx, v.server.Streams...)
		return metadata.Topics.Error() == nil, err
	})
	if err != nil {
		return err
	}
	configs, err := v.admin.DescribeTopicConfigs(ctx, v.server.Streams...)
	if err != nil && !isDenied(err) && !v.lacks(ctx, kmsg.DescribeConfigs) {
		return err
	}
	untold, right := "the server does not tell its configuration", ""
	if isDenied(err) {
		untold, right = "the user may not describe its configuration", "allow the user DescribeConfigs on the topic"
	}
	configOf := map[string]kadm.ResourceConfig{}
	for _, config := range configs {
		configOf[config.Name] = config
	}
	var limited []string
	for i, name := range v.server.Streams {
		config := configOf[name]
		v.topics[name] = newSurveyedTopic(v.trial, i, metadata.Topics[name], config)
		isOnlyCompacted := isCompacted(config) && !strings.Contains(property(config, "cleanup.policy"), "delete")
		retained := &retainedTopic{surveyedTopic: v.topics[name], hint: clients.WayOut(v.trial, twinOf(metadata.Topics[name], config)...)}
		if v.server.StreamsNamed && property(config, "retention.bytes") == "" {
			retained.untold, retained.hint = untold, strings.TrimSuffix(retained.hint+"; or "+right, "; or ")
			v.always.DoubtUnless("the load pushes out or replaces messages of others in a named topic", untold, right)
		}
		if v.server.StreamsNamed && (retained.untold != "" || retained.maxBytes != unlimited && !isOnlyCompacted) {
			if err := v.findOwners(ctx, retained); err != nil {
				return err
			}
			if onlyWrites := retained.untold != "" && retained.unseen == mayNotRead; !onlyWrites { // who gets the doubt above
				v.retained, limited = append(v.retained, retained), append(limited, name)
			}
		}
		if ageMs := v.topics[name].maxAgeMs; v.server.StreamsNamed && ageMs < math.MaxInt32 && !isOnlyCompacted {
			clients.DoubtExpiry(&v.always, v.trial, "topic "+name, "retention.ms", time.Duration(ageMs)*time.Millisecond)
		}
		if isCompacted(config) { // Inspect has refused any but a far end
			v.always.Doubt("the load replaces messages in the compacted topic "+name, "the path chooses their keys")
		}
	}
	v.disks = newDisks(metadata, v.topics, limited)
	v.disks.faultPlanned = workload.Has(&v.trial.Case, workload.PlannedOutage)
	return nil
}

func newSurveyedTopic(t *driver.Trial, stream int, detail kadm.TopicDetail, config kadm.ResourceConfig) *surveyedTopic {
	limit := func(name string) int64 {
		if n, _, known := span(kadm.ResourceConfigs{config}, name); known {
			return n
		}
		return unlimited
	}
	c, partitions := &t.Case, max(1, len(detail.Partitions))
	filled, messages := min(partitions, cmp.Or(c.Keys, t.NearKeys, partitions)), 1/float64(c.AllStreams())
	mostMessages := 1
	if replies := workload.RepliesPerMessage(c); replies > 0 && stream >= c.AllStreams() {
		filled, messages, mostMessages = partitions, float64(replies)/float64(c.ReplyStreams()), replies
	}
	serverCompresses := !slices.Contains([]string{"", "producer", "uncompressed"}, property(config, "compression.type"))
	compressible := c.PayloadRandom != "" || c.PayloadPool > 0 || c.PayloadFile != driver.Case{}.PayloadFile
	return &surveyedTopic{
		TopicDetail: detail, maxBytes: limit("retention.bytes"), maxAgeMs: limit("retention.ms"),
		segmentBytes: limit(segmentBytes), compacted: isCompacted(config), tiered: property(config, "remote.storage.enable") == "true",
		filled: filled, share: messages * storedBytes(c) / float64(filled), mostPerMessage: float64(mostMessages * mostStoredBytes(c)),
		shrinks: compressible && (serverCompresses || t.Set[setCompression] != none),
	}
}

// storedBytes returns what a message takes in a log, if the producer joins no more messages than the case does.
func storedBytes(c *driver.Case) float64 {
	const recordHeader = 10
	perBatch := max(1, c.Batch)
	if c.Keys > 0 { // they scatter a batch
		perBatch = max(1, perBatch/c.PartitionCount())
	}
	return float64(c.MessageBytes()+len(strconv.Itoa(c.Keys))+recordHeader) + batchHeader/float64(perBatch)
}

// mostStoredBytes is for the largest message, alone in its record batch, and with a codec that makes it larger.
func mostStoredBytes(c *driver.Case) int {
	const recordAndCodecHeaders, worstExpansion = 128, 6 // one part in so many, by snappy
	return batchHeader + recordAndCodecHeaders + c.LargestMessage() + c.LargestMessage()/worstExpansion
}

func (v *survey) Look(ctx context.Context) (look driver.Look, err error) {
	look.Add(v.always)
	sizes, err := v.disks.look(ctx, v.cluster, &look)
	if err != nil && len(v.retained) > 0 { // their limits must hold all the same
		look.DoubtUnless(fillsDisk, "no broker has described its log directories", awaitBrokers)
		err = nil
	}
	for _, topic := range v.retained {
		room, failure := topic.room(ctx, v, sizes, &look)
		look.Rooms, err = append(look.Rooms, room), cmp.Or(err, failure)
	}
	return look, err
}
