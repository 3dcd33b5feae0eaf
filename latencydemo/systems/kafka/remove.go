package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"felix/latencydemo/driver"
)

const (
	kindTopic driver.ObjectKind = "topic"
	kindGroup driver.ObjectKind = "group" // goes with its offsets
)

// Remove implements driver.Remover.
func (system) Remove(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	if len(s.Own().All()) == 0 {
		return nil
	}
	c, err := connect(ctx, t, s)
	if err != nil {
		return err
	}
	defer c.admin.Close()
	return errors.Join(c.deleteTopics(ctx, s), c.deleteGroups(ctx, s.Own()))
}

// byName returns the objects of one kind, and their names.
func byName(own *driver.Objects, kind driver.ObjectKind) (objects map[string]driver.Object, names []string) {
	objects = map[string]driver.Object{}
	for _, o := range own.Of(kind) {
		objects[o.Name], names = o, append(names, o.Name)
	}
	return objects, names
}

// identityOf returns "" for a server whose topics have no ID, as before Kafka 2.8.
func identityOf(id kadm.TopicID) string {
	if id == (kadm.TopicID{}) {
		return ""
	}
	return id.String()
}

// removal deletes the topics of a run, unless others have begun to use them.
type removal struct {
	*cluster
	server  *driver.Server
	began   time.Time
	readers func() *readers         // asks only once
	ids     map[string]kadm.TopicID // of the named topics that were sighted
}

// errBatched keeps a topic that may go on the list, until one request deletes it with many others.
var errBatched = errors.New("to be deleted with others")

func (c *cluster) deleteTopics(ctx context.Context, s *driver.Server) (failure error) {
	own := s.Own()
	groups, _ := byName(own, kindGroup)
	r := removal{cluster: c, server: s, began: time.Now(), ids: map[string]kadm.TopicID{}}
	r.readers = sync.OnceValue(func() *readers {
		const patience = 5 * time.Second // a broker that is down must not use up the time for the deletion
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		return c.findReaders(ctx, func(group string) bool { _, listed := groups[group]; return listed })
	})
	var batch []string
	for _, topic := range own.Of(kindTopic) {
		err := own.Delete(topic, func() (driver.Sighting, error) { return r.sight(ctx, topic) }, func() error {
			if id := r.ids[topic.Name]; identityOf(id) != "" {
				return c.deleteByID(ctx, topic.Name, id)
			}
			batch = append(batch, topic.Name)
			return errBatched
		})
		if failure == nil && !errors.Is(err, errBatched) {
			failure = err
		}
	}
	return errors.Join(failure, c.deleteByName(ctx, own, batch))
}

// release takes the run's retention.bytes from a topic that stays, where it would delete the messages of others.
func (r removal) release(ctx context.Context, topic driver.Object) string {
	configs, err := r.admin.DescribeTopicConfigs(ctx, topic.Name)
	if err == nil && len(configs) > 0 && configs[0].Err == nil {
		if now := property(configs[0], retentionBytes); now != topic.Limit {
			return fmt.Sprintf("it keeps the %s=%s that somebody else has set", retentionBytes, now)
		}
		var answers kadm.AlterConfigsResponses
		answers, err = r.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: retentionBytes, Value: new(noRetentionLimit)}}, topic.Name)
		if err == nil && len(answers) > 0 && answers[0].Err == nil {
			return fmt.Sprintf("the bench has changed its %s from %s to %s", retentionBytes, topic.Limit, noRetentionLimit)
		}
	}
	return fmt.Sprintf("the bench could not lift the %s=%s that it has set, and at which Kafka deletes messages", retentionBytes, topic.Limit)
}

func (r removal) sight(ctx context.Context, topic driver.Object) (seen driver.Sighting, err error) {
	seen, err = r.findUsers(ctx, topic)
	if topic.Limit != "" {
		seen.Release = func() string { return r.release(ctx, topic) }
	}
	return seen, err
}

func (r removal) findUsers(ctx context.Context, topic driver.Object) (seen driver.Sighting, err error) {
	if topic.Named {
		if seen, err = r.identify(ctx, topic.Name); err != nil || seen.Identity == "" || seen.Identity != topic.Identity {
			return seen, err
		}
	}
	if groups := r.readers().groupsOf(topic.Name); len(groups) > 0 {
		seen.UsedBy = "the group " + groups[0]
		return seen, nil
	}
	if seen.Unasked = r.readers().hidden; !topic.Named || seen.Unasked != "" {
		return seen, nil
	}
	switch foreign, err := r.holdsForeign(ctx, topic.Name); {
	case isDenied(err):
		seen.Unasked = "the user may not read it"
	case err != nil:
		return seen, err
	case foreign:
		seen.UsedBy = "messages of others"
	}
	return seen, nil
}

func (r removal) identify(ctx context.Context, topic string) (seen driver.Sighting, err error) {
	const creationLag = time.Second // for which a broker may not know a topic that the controller has created
	err = await(ctx, func() (bool, error) {
		metadata, err := r.admin.Metadata(ctx, topic)
		found := metadata.Topics[topic]
		r.ids[topic] = found.ID
		seen = driver.Sighting{Identity: identityOf(found.ID), Gone: errors.Is(found.Err, kerr.UnknownTopicOrPartition)}
		return found.Err == nil || time.Since(r.began) > creationLag, err
	})
	if isDenied(err) {
		return driver.Sighting{Unasked: "the user may not describe it"}, nil
	}
	return seen, err
}

// holdsForeign reads a topic until it finds a message that the run has not written, or no message has come since the last read.
func (r removal) holdsForeign(ctx context.Context, topic string) (found bool, err error) {
	isForeign := func(record *kgo.Record) bool { return !r.server.Wrote(record.Value) }
	next := map[int32]int64{}
	err = await(ctx, func() (bool, error) {
		logs, err := r.logsOf(ctx, topic)
		unchanged := err == nil
		for _, log := range logs {
			if from := max(log.start, next[log.partition]); from < log.end && !found && err == nil {
				next[log.partition], found, err = log.search(ctx, from, unlimited, isForeign)
				unchanged = false
			}
		}
		if isFinal(err) && !errors.Is(err, kerr.OffsetOutOfRange) { // retention may move the start
			return false, err
		}
		return found || unchanged, nil
	})
	return found, err
}

// deleteByID cannot hit a topic that has taken the name since it was sighted.
func (c *cluster) deleteByID(ctx context.Context, topic string, id kadm.TopicID) error {
	return withinQuota(ctx, []string{topic}, func(topics []string) (again []string, _ error) {
		request := kmsg.NewPtrDeleteTopicsRequest()
		request.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
		request.TopicNames = topics // sent only in the versions that take no ID
		response, err := request.RequestWith(ctx, c.client)
		if err != nil {
			return nil, err
		}
		for _, answer := range response.Topics {
			err = kerr.ErrorForCode(answer.ErrorCode)
		}
		switch {
		case errors.Is(err, kerr.ThrottlingQuotaExceeded):
			return topics, nil
		case errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil, nil
		}
		return nil, err
	})
}

func (c *cluster) deleteByName(ctx context.Context, own *driver.Objects, topics []string) (refusal error) {
	objects, _ := byName(own, kindTopic)
	for chunk := range slices.Chunk(topics, recordsPerRequest) {
		err := withinQuota(ctx, chunk, func(chunk []string) (again []string, _ error) {
			answers, err := c.admin.DeleteTopics(ctx, chunk...)
			for topic, answer := range answers {
				switch {
				case answer.Err == nil, errors.Is(answer.Err, kerr.UnknownTopicOrPartition):
					own.Drop(objects[topic])
				case errors.Is(answer.Err, kerr.ThrottlingQuotaExceeded):
					again = append(again, topic)
				default:
					refusal = answer.Err
				}
			}
			return again, err
		})
		if err != nil {
			return err
		}
	}
	return refusal
}
