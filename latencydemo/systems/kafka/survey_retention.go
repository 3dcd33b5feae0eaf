package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

const (
	fetchesAtOnce = 16
	mayNotRead    = "the user may not read the topic"
)

// retainedTopic follows a named topic whose retention.bytes is set, or is not told. Kafka deletes a segment once that many bytes
// follow it. It does not tell where segments end, so a message is safe only while the whole partition is smaller.
type retainedTopic struct {
	*surveyedTopic
	hint   string
	untold string // why the limit is unknown, or ""

	others bool   // it holds a message of others, which then holds for the whole run
	unseen string // why the bench only assumes that, or ""
	logs   map[int32]*retainedLog
	filled clients.Filled
}

// retainedLog says up to which offsets a partition has been read.
type retainedLog struct {
	searched, counted int64
	bytes             int64 // before counted, with all that the server has deleted since
}

// twinOf returns the settings that give a topic of the bench the limits and the replicas of another.
func twinOf(topic kadm.TopicDetail, config kadm.ResourceConfig) []string {
	settings, properties := []string{setReplicas + "=" + strconv.Itoa(topic.Partitions.NumReplicas())}, map[string]string{}
	if n := property(config, setMinInSync); n != "" {
		settings = append(settings, setMinInSync+"="+n)
	}
	for _, name := range []string{"retention.bytes", "retention.ms", segmentBytes} {
		if value := property(config, name); value != "" {
			properties[name] = value
		}
	}
	if properties["retention.bytes"] == "" {
		return nil
	}
	return append(settings, setTopicConfig+"="+strings.Join(phrase.Assignments(properties), ","))
}

// findOwners reads what the topic held before the run, up to the first message of others.
func (v *survey) findOwners(ctx context.Context, t *retainedTopic) error {
	logs, err := v.logsOf(ctx, t.Topic)
	if err != nil {
		return err
	}
	const yes = 1
	t.logs = map[int32]*retainedLog{}
	for _, log := range logs {
		t.logs[log.partition] = &retainedLog{}
	}
	told := v.server.BeforeClients("others in "+t.Topic, func() driver.Told[int64] {
		ctx, cancel := context.WithTimeout(ctx, clients.TimeToRead)
		defer cancel()
		switch err = t.search(ctx, v.server, logs); {
		case t.others:
			return driver.Known[int64](yes)
		case isDenied(err):
			err = nil
			return driver.Unknown[int64](mayNotRead)
		case err != nil && ctx.Err() != nil:
			err = nil
			return driver.Unknown[int64](clients.TooLongToRead)
		}
		return driver.Known[int64](0)
	})
	held, known := told.Get()
	t.others, t.unseen = held == yes || !known, told.WhyUnknown()
	for _, log := range logs {
		t.logs[log.partition].searched = log.end
	}
	return err
}

// search sets t.others if it finds such a message among those that it has not seen yet.
func (t *retainedTopic) search(ctx context.Context, s *driver.Server, logs []partitionLog) error {
	errFound := errors.New("a message of others")
	err := clients.ForEach(ctx, len(logs), fetchesAtOnce, func(ctx context.Context, i int) (err error) {
		l, found := t.logs[logs[i].partition], false
		l.searched, found, err = logs[i].search(ctx, max(l.searched, logs[i].start), unlimited, func(r *kgo.Record) bool { return !clients.FromBench(s, r.Value) })
		if found {
			return errFound
		}
		return err
	})
	if t.others = errors.Is(err, errFound); t.others {
		return nil
	}
	return err
}

// room describes the topic by its fullest partition.
func (t *retainedTopic) room(ctx context.Context, v *survey, sizes replicaSizes, look *driver.Look) (driver.Room, error) {
	room := driver.Room{
		Name: fmt.Sprintf("topic %s (retention.bytes)", t.Topic), WhenFull: driver.DropsOld, Hint: t.hint, Unknown: t.untold,
		Size: t.maxBytes, PerMessage: t.share, MostPerMessage: t.mostPerMessage, Lasting: true, Frees: t.shrinks,
	}
	logs, err := v.logsOf(ctx, t.Topic)
	if err != nil {
		return room, err
	}
	for _, log := range logs {
		t.logs[log.partition] = cmp.Or(t.logs[log.partition], &retainedLog{})
	}
	fullest, err := t.fullest(ctx, logs, sizes)
	if err != nil {
		return room, err
	}
	size, sized := fullest.Get()
	// To read is a load too. Where the topic has subscribers of the trial, they notice a message of others.
	if near := t.untold != "" || !sized || size > t.maxBytes/2; near && !t.others && (v.trial.End != driver.BothEnds || !v.trial.Subscribes()) {
		if err := t.search(ctx, v.server, logs); isDenied(err) {
			look.DoubtUnless("the load pushes out what others write to topic "+t.Topic+" during the run", "the user may not read that topic", "allow the user Read on the topic")
		} else if err != nil {
			return room, err
		}
	}
	room.Free, room.OnlyBench, room.Unseen, room.Unknown = max(0, t.maxBytes-size), !t.others, t.unseen, cmp.Or(t.untold, fullest.WhyUnknown())
	return t.filled.Note(room), nil
}

// fullest returns the bytes of the largest partition. If the server does not tell and they matter, it counts them.
func (t *retainedTopic) fullest(ctx context.Context, logs []partitionLog, sizes replicaSizes) (driver.Told[int64], error) {
	const bytesToRead = 256 << 20 // in one look
	bytes := make([]int64, len(logs))
	errUncounted := errors.New("too much to count")
	err := clients.ForEach(ctx, len(logs), fetchesAtOnce, func(ctx context.Context, i int) error {
		log, l := logs[i], t.logs[logs[i].partition]
		if size, told := sizes.of(log).Get(); told && !t.tiered { // whose size leaves out what is remote
			bytes[i] = size
			return nil
		} else if !t.others || t.untold != "" {
			return errUncounted
		}
		var err error
		l.counted, err = log.walk(ctx, max(l.counted, log.start), bytesToRead/int64(len(logs)), func(e excerpt) bool {
			l.bytes += e.bytes
			return true
		})
		if bytes[i] = l.bytes; err == nil && l.counted < log.end {
			return errUncounted
		}
		return err
	})
	switch {
	case isDenied(err):
		return driver.Unknown[int64]("the user may neither describe the cluster nor read the topic"), nil
	case errors.Is(err, errUncounted):
		return driver.Unknown[int64]("the server does not tell its size, and there is too much to count"), nil
	}
	return driver.Known(slices.Max(bytes)), err
}
