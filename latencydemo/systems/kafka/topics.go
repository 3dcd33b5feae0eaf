package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// ownPrefix begins the names of the bench's topics and groups, so that one prefixed ACL covers them.
const ownPrefix = "latencydemo-"

func newPrefix() string { return ownPrefix + strings.ToLower(rand.Text()[:8]) + "-" }

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)

// Prepare creates topics with names of the trial's own. If the user has named the topics, it creates only those that are
// missing. It returns when every partition has a leader. remove deletes the groups, and what was created unless others use it.
func (k system) Prepare(
	ctx context.Context, t *driver.Trial, s *driver.Server,
) (topics []string, remove func(context.Context) error, err error) {
	c, err := connect(ctx, t, s)
	if err != nil {
		return nil, nil, err
	}
	defer c.admin.Close()
	if t.UsersServer {
		if err := checkAdvertised(ctx, c, t, s); err != nil {
			return nil, nil, err
		}
	}
	var missing []string
	if s.StreamsNamed {
		topics = s.Streams
		if missing, err = missingTopics(ctx, c, t, topics); err != nil {
			return nil, nil, err
		}
	} else {
		prefix := newPrefix()
		for i := range s.Streams {
			topics = append(topics, prefix+strconv.Itoa(i))
		}
		missing = topics
	}
	if err = createTopics(ctx, c, t, s, missing); err == nil {
		_, err = endOffsets(ctx, c, t, topics)
	}
	if err == nil { // or no group will form
		listGroups(t, s, topics)
	}
	return topics, func(ctx context.Context) error { return k.Remove(ctx, t, s) }, err
}

func addrOf(broker kadm.BrokerDetail) string {
	return net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
}

// checkAdvertised dials every broker. Clients would retry for long, without a word, if only the seed can be reached.
func checkAdvertised(ctx context.Context, c *cluster, t *driver.Trial, s *driver.Server) error {
	metadata, err := c.admin.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	for _, broker := range metadata.Brokers {
		addr := addrOf(broker)
		conn, err := dialer(t, s)(ctx, "tcp", addr)
		if err != nil {
			return &driver.HintError{
				Err:  fmt.Errorf("broker %d advertises %s: %w", broker.NodeID, addr, err),
				Hint: "advertised.listeners must name an address that this machine can reach",
			}
		}
		_ = conn.Close() // nothing was written
	}
	return nil
}

// missingTopics returns those of the user's topics that do not exist, or an error if one does not fit the trial.
func missingTopics(ctx context.Context, c *cluster, t *driver.Trial, topics []string) (missing []string, err error) {
	for _, topic := range topics {
		if !topicName.MatchString(topic) {
			return nil, &driver.HintError{
				Err: fmt.Errorf("%q is no name of a topic", topic), Hint: "use up to 249 letters, digits, '.', '_' and '-'",
			}
		}
	}
	metadata, err := c.admin.Metadata(ctx, topics...)
	if err != nil {
		return nil, topicError("look up", topics[0], err, "")
	}
	for _, topic := range topics {
		switch found := metadata.Topics[topic]; {
		case errors.Is(found.Err, kerr.UnknownTopicOrPartition):
			missing = append(missing, topic)
		case found.Err != nil:
			return nil, topicError("look up", topic, found.Err, "")
		case len(found.Partitions) != t.Case.PartitionCount() && t.End != driver.FarEnd: // whose subscribers read all that it has
			return nil, &driver.HintError{
				Err:  fmt.Errorf("topic %s has %d partitions, not %d", topic, len(found.Partitions), t.Case.PartitionCount()),
				Hint: fmt.Sprintf("give --partitions %d, or leave --stream out", len(found.Partitions)),
			}
		}
	}
	return missing, nil
}

// recordsPerRequest is the most partitions and configurations that one request creates. A controller refuses 10,000.
const recordsPerRequest = 5000

// createTopics lists each topic as the trial's own unless the server refuses it. Without an answer, it may yet be created.
func createTopics(ctx context.Context, c *cluster, t *driver.Trial, s *driver.Server, topics []string) error {
	config, err := parseTopic(t)
	if err != nil {
		return err
	}
	producer, err := parseProducer(t)
	if err != nil {
		return err
	}
	properties := topicProperties(&t.Case, config, producer.batchBytes)
	if t.InUse && t.End != driver.BothEnds && t.Set[setMaxBytes] == auto { // it stays, and our limit would hit the messages of others
		maps.DeleteFunc(properties, func(name string, _ *string) bool {
			return (name == "retention.bytes" || name == segmentBytes) && config.properties[name] == ""
		})
	}
	object := func(topic string) driver.Object {
		o := s.NewObject(t, kindTopic, topic)
		if limit := optional.OrZero(properties[retentionBytes]); limit != noRetentionLimit {
			o.Limit = limit
		}
		return o
	}
	partitions := t.Case.PartitionCount()
	first := min(partitions, recordsPerRequest)
	lasting, cancel := clients.UntilAnswered(ctx)
	defer cancel()
	for chunk := range slices.Chunk(topics, max(1, recordsPerRequest/(1+first+len(properties)))) {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := withinQuota(ctx, chunk, func(chunk []string) (again []string, _ error) {
			for _, topic := range chunk {
				s.Own().Add(object(topic))
			}
			answers, err := c.admin.CreateTopics(lasting, int32(first), int16(cmp.Or(config.replicas, -1)), properties, chunk...)
			if err != nil {
				return nil, err
			}
			// The bench's size of segments only makes retention prompt, and some hosted services accept none.
			_, usersSegments := config.properties[segmentBytes]
			canYield := properties[segmentBytes] != nil && !usersSegments
			for _, answer := range answers.Sorted() {
				if isFinal(answer.Err) || errors.Is(answer.Err, kerr.ThrottlingQuotaExceeded) {
					s.Own().Drop(object(answer.Topic))
				}
				switch {
				case answer.Err == nil && s.StreamsNamed:
					s.Own().Identify(object(answer.Topic), identityOf(answer.ID))
				case t.End == driver.FarEnd && errors.Is(answer.Err, kerr.TopicAlreadyExists): // the middle was faster
				case answer.Err == nil, !s.StreamsNamed && errors.Is(answer.Err, kerr.RequestTimedOut): // the caller waits for the leaders
				case errors.Is(answer.Err, kerr.ThrottlingQuotaExceeded):
					again = append(again, answer.Topic)
				case canYield && refusesProperties(answer.Err):
					delete(properties, segmentBytes)
					again = append(again, answer.Topic)
				default:
					err = cmp.Or(err, topicError("create", answer.Topic, answer.Err, answer.ErrMessage))
				}
			}
			return again, err
		})
		if err != nil {
			return err
		}
	}
	for _, topic := range topics {
		for n := first; n < partitions; {
			n = min(n+recordsPerRequest, partitions)
			answers, err := c.admin.UpdatePartitions(ctx, n, topic)
			if err = cmp.Or(err, answers.Error()); err != nil {
				return topicError("add partitions to", topic, err, answers[topic].ErrMessage)
			}
		}
	}
	return nil
}

// withinQuota repeats a request for those topics that it returns. A server may limit the rate at which partitions come and go.
func withinQuota(ctx context.Context, topics []string, request func(topics []string) (again []string, err error)) error {
	err := await(ctx, func() (_ bool, err error) {
		topics, err = request(topics)
		return len(topics) == 0, err
	})
	if len(topics) > 0 && errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("wait for the server's quota of changes to partitions: %w", err)
	}
	return err
}

const segmentBytes, retentionBytes, noRetentionLimit = "segment.bytes", "retention.bytes", "-1"

func refusesProperties(err error) bool {
	return errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidConfig)
}

// topicProperties returns the configuration of a new topic.
func topicProperties(c *driver.Case, config topicConfig, batchBytes int) map[string]*string {
	properties := map[string]*string{"cleanup.policy": new("delete")}
	set := func(name string, n int64) { properties[name] = new(strconv.FormatInt(n, 10)) }
	if config.minInSync > 0 {
		set("min.insync.replicas", int64(config.minInSync))
	}
	if config.flushEvery > 0 {
		set("flush.messages", config.flushEvery)
	}
	const defaultMaxBatch = 1 << 20
	if batchBytes > defaultMaxBatch {
		set(maxMessageBytes, int64(batchBytes+batchOverhead))
	}
	if config.maxBytes < 0 {
		set("retention.bytes", -1)
	} else { // Kafka limits each partition, and deletes only whole segments
		retention := max(1, config.maxBytes/filledPartitions(c))
		set("retention.bytes", retention)
		set(segmentBytes, min(max(retention/4, 2*int64(max(batchBytes, defaultMaxBatch))), 1<<30))
	}
	for name, value := range config.properties {
		properties[name] = &value
	}
	return properties
}

// filledPartitions returns how many partitions of all topics get messages.
func filledPartitions(c *driver.Case) int64 {
	return int64(c.AllStreams()) * int64(c.FilledPartitions())
}

// topicError adds a hint to the error of a request about a topic. detail is the server's own text, if it has sent one.
func topicError(verb, topic string, err error, detail string) error {
	hint := "--stream names a topic that exists"
	switch {
	case isDenied(err):
		hint = "the user needs all rights to the topics " + ownPrefix + "*; or name a topic with --stream"
	case errors.Is(err, kerr.InvalidReplicationFactor):
		hint = "lower --system-set replicas"
	case refusesProperties(err):
		hint = "correct --system-set topic_config or max_bytes; or name a topic with --stream"
	}
	if answer, ok := errors.AsType[*kerr.Error](err); ok && detail != "" {
		err = fmt.Errorf("%s: %s", answer.Message, detail)
	}
	return &driver.HintError{Err: fmt.Errorf("%s topic %s: %w", verb, topic, err), Hint: hint}
}

// endOffsets returns the end of every partition. It waits until the leaders of new topics have made their logs.
func endOffsets(ctx context.Context, c *cluster, t *driver.Trial, topics []string) (ends kadm.ListedOffsets, err error) {
	var cause error
	err = await(ctx, func() (bool, error) {
		ends, cause = c.admin.ListEndOffsets(ctx, topics...)
		if cause = cmp.Or(cause, ends.Error()); isFinal(cause) {
			return false, cause
		}
		incomplete := func(topic string) bool { return len(ends[topic]) < t.Case.PartitionCount() }
		return cause == nil && !slices.ContainsFunc(topics, incomplete), nil
	})
	if err != nil {
		return nil, &driver.HintError{
			Err:  fmt.Errorf("wait for the leaders of all partitions: %w", cmp.Or(cause, err)),
			Hint: "--ready-timeout gives a busy server more time",
		}
	}
	return ends, nil
}
