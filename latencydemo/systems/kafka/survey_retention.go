package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// The limits of one look at the messages of all logs together.
const (
	fetchesAtOnce = 16
	bytesToRead   = 256 << 20
	timeToRead    = 5 * time.Second
)

// position is how far the slowest reader has read a partition.
type position struct {
	offset int64
	group  string
	active bool
	unseen string // why a reader may be anywhere, or ""
	hidden bool   // that is because the server has not told of all groups
}

var noReader = position{offset: unlimited}

// slowestAt puts a group at the start unless it has committed an offset that the log has. The log must be newer than the readers.
func (v *survey) slowestAt(log partitionLog) position {
	if why := v.readers.whyUnproved(log.topic); why != "" {
		return position{unseen: why}
	}
	if v.neverSeen != "" {
		return position{unseen: v.neverSeen, hidden: true}
	}
	slowest := noReader
	for _, group := range v.readers.groupsOf(log.topic) {
		reader := v.readers.byTopic[log.topic][group]
		offset := reader.committed[log.partition]
		if offset > log.end {
			offset = 0
		}
		if offset < slowest.offset {
			slowest = position{offset: offset, group: group, active: reader.active}
		}
	}
	return slowest
}

// manyGroups is the number of groups beyond which it is a load on the cluster to ask for all their offsets.
const manyGroups = 100

// renewReaders asks again. Among many groups it does so seldom, because old offsets only understate the room, and asks in between only
// for the groups that are new.
func (v *survey) renewReaders(ctx context.Context) {
	const pauseFactor = 10
	began := time.Now()
	if began.Before(v.readersUntil) {
		v.readers.add(v.findReaders(ctx, func(group string) bool { return isGroupOfBench(group) || v.readers.listed[group] }))
		return
	}
	found := v.findReaders(ctx, isGroupOfBench)
	if v.readers == nil || v.neverSeen != "" { // a coordinator that falls silent later hides nobody who was seen
		v.neverSeen = found.whyIncomplete()
	}
	if v.readers != nil && found.hidden != "" {
		found.keepMissing(v.readers)
	}
	if v.readers = found; len(found.listed) > manyGroups {
		v.readersUntil = began.Add(pauseFactor * time.Since(began))
	}
}

// whyUnproved names a group that may read a topic and has no proved position there, or returns "".
func (r *readers) whyUnproved(topic string) string {
	for _, group := range r.groupsOf(topic) {
		switch reader := r.byTopic[topic][group]; {
		case reader.shares:
			return "the share group " + group + " does not tell which messages it has given up on"
		case len(reader.committed) == 0:
			return "the group " + group + " has not committed how far it has read"
		}
	}
	return r.whyOffList()
}

// whyIncomplete returns why there may be further groups, or "".
func (r *readers) whyIncomplete() string {
	if r.hidden == "" && r.filtered {
		return "Kafka lists all groups only to a user who may describe the cluster"
	}
	return r.hidden
}

// lookAtRetention adds the rooms of the disks and of the limited topics.
func (v *survey) lookAtRetention(ctx context.Context, look *driver.Look) error {
	v.renewReaders(ctx)
	before, err := v.logsOf(ctx, v.limited...)
	if err != nil {
		return err
	}
	sizes, err := v.disks.look(ctx, v.cluster, look)
	if err != nil {
		return err
	}
	logs, err := v.logsOf(ctx, v.limited...)
	if err != nil {
		return err
	}
	earlier, byTopic := map[partitionID]partitionLog{}, map[string][]*retainedLog{}
	for _, log := range before {
		earlier[log.partitionID] = log
	}
	for _, log := range logs {
		if v.logs[log.partitionID] == nil {
			v.logs[log.partitionID] = &retainedLog{surveyedTopic: v.topics[log.topic], oldEnd: log.end}
		}
		byTopic[log.topic] = append(byTopic[log.topic], v.logs[log.partitionID])
	}
	reading, cancel := context.WithTimeout(ctx, timeToRead)
	defer cancel()
	err = clients.ForEach(ctx, len(logs), fetchesAtOnce, func(_ context.Context, i int) error {
		l, now := v.logs[logs[i].partitionID], measuredLog{partitionLog: logs[i], before: earlier[logs[i].partitionID]}
		if !l.tiered { // whose size leaves out what is remote
			now.size = sizes.of(logs[i])
		}
		l.advance(reading, v.server, now, v.slowestAt(logs[i]), bytesToRead/int64(len(logs)))
		return nil
	})
	if err != nil {
		return err
	}
	for _, topic := range v.limited {
		look.Rooms = append(look.Rooms, v.topics[topic].rooms(byTopic[topic])...)
		if why := cmp.Or(v.readers.whyUnproved(topic), v.readers.whyIncomplete()); why != "" {
			look.Doubt("the load pushes unread messages out of topic "+topic, why)
		}
		audit := func(ctx context.Context) (string, error) { return v.audit(ctx, byTopic[topic]) }
		look.Audits = append(look.Audits, audit)
	}
	return nil
}

// room returns one of the topic's rooms, with nothing free.
func (t *surveyedTopic) room(whenFull driver.Overflow) driver.Room {
	return driver.Room{
		Name: fmt.Sprintf("topic %s (retention.bytes)", t.Topic), WhenFull: whenFull, Hint: "leave --stream out",
		Size: t.maxBytes, PerMessage: t.share, MostPerMessage: t.mostPerMessage, Lasting: true,
	}
}

// rooms describes a topic by its fullest partition.
func (t *surveyedTopic) rooms(logs []*retainedLog) []driver.Room {
	read, unread := t.room(driver.DropsRead), t.room(driver.DropsUnread)
	read.Free, unread.Free, unread.Frees = unlimited, unlimited, true
	for _, l := range logs {
		read.Overflowed += l.droppedRead
		unread.Overflowed += l.droppedUnread
		if size, _ := l.size.Get(); l.start < min(l.oldEnd, l.slowest.offset) || l.droppedRead > 0 {
			read.Free = min(read.Free, max(0, t.maxBytes-size))
		}
		if l.slowest == noReader && l.droppedUnread == 0 {
			continue
		}
		if free := max(0, t.maxBytes-l.unreadBytes()); free < unread.Free {
			unread.Free, unread.Unseen, unread.Hint = free, l.whyUnseen(), read.Hint+l.furtherHint()
		}
		if stuck := !l.slowest.active && (l.foreign || l.unreadable); stuck && !t.shrinks {
			unread.Frees = false
		}
	}
	return slices.DeleteFunc([]driver.Room{read, unread}, func(r driver.Room) bool { return r.Free == unlimited })
}

func (l *retainedLog) whyUnseen() string {
	switch {
	case l.unreadBytes() != unlimited:
		return l.slowest.unseen
	case l.unreadable:
		return "the user may not read the topic, and the server does not tell its size"
	}
	return "there was too much to count, and the server does not tell the topic's size"
}

func (l *retainedLog) furtherHint() string {
	switch {
	case l.slowest.hidden:
		return ", or let the user describe the cluster and the offsets of all groups"
	case l.slowest.group == "":
		return ", or raise retention.bytes"
	}
	return ", let the group " + l.slowest.group + " catch up, or raise retention.bytes"
}

// audit is one of the Audits of a look, for the logs of one topic. It counts them anew, and uses none of their marks.
func (v *survey) audit(ctx context.Context, logs []*retainedLog) (threat string, _ error) {
	var overfull atomic.Int64
	err := clients.ForEach(ctx, len(logs), fetchesAtOnce, func(ctx context.Context, i int) error {
		l := logs[i]
		if size, sized := l.size.Get(); sized && size <= l.maxBytes || l.end == l.oldEnd {
			return nil
		}
		oldest, _, err := l.search(ctx, l.needed, unlimited, isOfOthers(v.server))
		if err != nil {
			return err
		}
		bytes, _, err := l.count(ctx, oldest, l.maxBytes)
		if bytes > l.maxBytes {
			overfull.Add(1)
		}
		return err
	})
	if overfull.Load() == 0 {
		return "", err
	}
	unread := "unread messages"
	if why := logs[0].slowest.unseen; why != "" {
		unread = "messages that may be unread, because " + why
	}
	return fmt.Sprintf("topic %s is now so far beyond its retention.bytes that the server's next check can delete %s", logs[0].topic, unread), nil
}
