package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// retainedLog follows a partition with retention.bytes. Kafka deletes a segment once that many bytes follow it. It does not tell
// where segments end, so a message counts as safe only while fewer bytes follow the message itself.
type retainedLog struct {
	partitionLog
	*surveyedTopic
	scale  byteScale
	size   driver.Told[int64] // by the leader
	oldEnd int64              // before the run
	young  bool               // its first message is too recent for a segment to have been closed for its age

	unreadable bool // for lack of the right
	unweighed  bool // the scale lacks what the log held before the run

	slowest position
	// needed is the first offset that the slowest group has yet to read, and that is not known to hold a message of the bench.
	needed  int64
	foreign bool // the message there is known to be somebody else's

	// unseen says why a reader may be anywhere in what the log held before the run, or is "". Such a reader needs nothing before
	// firstForeign, where all messages are of the bench.
	unseen       string
	firstForeign int64

	droppedRead, droppedUnread int64
}

// position is how far a group has read a partition. The zero value stands for no group.
type position struct {
	group  string
	offset int64
	active bool
}

// slowestAt passes over the groups that have committed nothing of the topic. Others begin a new partition at its start.
func (r *readers) slowestAt(p partitionID) (slowest position) {
	for _, group := range r.groupsOf(p.topic) {
		reader := r.byTopic[p.topic][group]
		if offset := reader.committed[p.partition]; len(reader.committed) > 0 && (slowest.group == "" || offset < slowest.offset) {
			slowest = position{group, offset, reader.active}
		}
	}
	return slowest
}

// lookAtRetention adds the rooms of the limited topics.
func (v *survey) lookAtRetention(ctx context.Context, sizes replicaSizes, look *driver.Look) error {
	logs, err := v.logsOf(ctx, v.limited...)
	if err != nil {
		return err
	}
	v.renewReaders(ctx)
	if err := v.beginLogs(ctx, logs, sizes); err != nil {
		return err
	}
	err = clients.ForEach(ctx, len(logs), fetchesAtOnce, func(ctx context.Context, i int) error {
		l := v.logs[logs[i].partitionID]
		l.follow(v.readers.slowestAt(l.partitionID))
		if l.unseen != "" { // a coordinator that falls silent later hides nobody who was seen
			l.unseen = v.readers.whyUnseen(l.topic)
		}
		l.advance(logs[i], sizes.of(logs[i]), storedBytes(&v.trial.Case))
		return l.skipBench(ctx, v.server, bytesToRead/int64(len(logs)))
	})
	byTopic := map[string][]*retainedLog{}
	for _, log := range logs {
		byTopic[log.topic] = append(byTopic[log.topic], v.logs[log.partitionID])
	}
	for _, topic := range v.limited {
		look.Rooms = append(look.Rooms, retentionRooms(byTopic[topic])...)
		if reason := v.unknownAbout(topic, byTopic[topic]); reason != "" {
			look.Doubts = append(look.Doubts, fmt.Sprintf("the load pushes unread messages out of topic %s, because %s", topic, reason))
		}
	}
	return err
}

const (
	fetchesAtOnce = 16
	bytesToRead   = 64 << 20 // from all logs together, to tell whose messages they hold
)

// renewReaders asks again, but seldom in a cluster with so many groups that this is a load. Old offsets only understate the room.
func (v *survey) renewReaders(ctx context.Context) {
	const manyGroups, pauseFactor = 100, 10
	began := time.Now()
	if began.Before(v.readersUntil) {
		return
	}
	found := v.findReaders(ctx, isGroupOfBench)
	if v.readers != nil && found.hidden != "" {
		found.keepMissing(v.readers)
	}
	if v.readers = found; found.count > manyGroups {
		v.readersUntil = began.Add(pauseFactor * time.Since(began))
	}
}

// whyUnseen returns why a group may be further behind in a topic than r tells, or "".
func (r *readers) whyUnseen(topic string) string {
	for _, group := range r.groupsOf(topic) {
		if len(r.byTopic[topic][group].committed) == 0 {
			return "the group " + group + " has not committed how far it has read"
		}
	}
	if r.hidden == "" && r.filtered {
		return "Kafka lists all groups only to a user who may describe the cluster"
	}
	return r.hidden
}

// unknownAbout returns why the rooms of a topic may be wrong, or "".
func (v *survey) unknownAbout(topic string, logs []*retainedLog) string {
	if slices.ContainsFunc(logs, func(l *retainedLog) bool { return l.unweighed && (l.slowest.group != "" || l.unseen != "") }) {
		return "the user may neither read it nor describe the cluster"
	}
	return v.readers.whyUnseen(topic)
}

// beginLogs weighs the partitions that it sees for the first time.
func (v *survey) beginLogs(ctx context.Context, logs []partitionLog, sizes replicaSizes) error {
	logs = slices.DeleteFunc(slices.Clone(logs), func(log partitionLog) bool { return v.logs[log.partitionID] != nil })
	if len(logs) == 0 {
		return nil
	}
	oldest, _ := v.admin.ListOffsetsAfterMilli(ctx, 0, v.limited...) // without an answer, only an empty log is young
	const samplesOfAll, leastSamples = 16, 2
	begun := make([]*retainedLog, len(logs))
	err := clients.ForEach(ctx, len(logs), fetchesAtOnce, func(ctx context.Context, i int) error {
		log := logs[i]
		l := &retainedLog{partitionLog: log, surveyedTopic: v.topics[log.topic], size: sizes.of(log), oldEnd: log.end}
		age := time.Now().UnixMilli() - oldest[log.topic][log.partition].Timestamp
		if log.start == log.end {
			age = 0
		}
		l.young = age+time.Hour.Milliseconds() < l.segmentAgeMs/2 // which leaves room for the run, and for segment.jitter.ms
		l.follow(v.readers.slowestAt(log.partitionID))
		begun[i] = l
		if err := l.allowForUnseen(ctx, v.server, v.readers.whyUnseen(log.topic), bytesToRead/int64(len(logs))); err != nil {
			return err
		}
		return l.weigh(ctx, max(leastSamples, samplesOfAll/len(logs)))
	})
	if err != nil {
		return err
	}
	for _, l := range begun {
		v.logs[l.partitionID] = l
	}
	return nil
}

// allowForUnseen sets unseen and firstForeign, unless why is "" or the log holds only messages of the bench.
func (l *retainedLog) allowForUnseen(ctx context.Context, s *driver.Server, why string, budget int64) (err error) {
	if why == "" {
		return nil
	}
	l.firstForeign, _, err = l.search(ctx, l.start, budget, func(r *kgo.Record) bool { return !fromBench(s, r.Value) })
	if l.firstForeign < l.oldEnd {
		l.unseen = why
	}
	if isDenied(err) || errors.Is(err, kerr.OffsetOutOfRange) {
		return nil
	}
	return err
}

// weigh makes the scale. Unread messages may be larger than the mean of the log, so they are sampled.
func (l *retainedLog) weigh(ctx context.Context, samples int) (err error) {
	size, told := l.size.Get()
	sized, firstUnread := told && !l.tiered, l.end
	if l.slowest.group != "" {
		firstUnread = min(l.needed, l.end)
	}
	if l.unseen != "" {
		firstUnread = min(firstUnread, l.firstForeign)
	}
	whole := byteScale{{l.start, 0}, {l.end, size}}
	if sized && firstUnread == l.end {
		l.scale = whole
		return nil
	}
	var read int64
	unread, err := l.generousScale(ctx, firstUnread, samples)
	if err == nil {
		read, err = l.sample(ctx, l.start, firstUnread, samples)
	}
	if !sized {
		size = read + unread.total()
	}
	l.scale = unread.inLog(l.start, read, size)
	if isDenied(err) {
		l.scale, l.unreadable, l.unweighed, err = whole, true, !sized, nil
	}
	return err
}

// follow takes the latest position of the slowest group.
func (l *retainedLog) follow(slowest position) {
	if from := max(slowest.offset, l.start); from > l.needed || slowest.offset < l.slowest.offset {
		l.needed, l.foreign = from, false
	}
	l.slowest = slowest
}

// advance takes the latest extent of the log, and counts the messages of others that its limit has removed.
func (l *retainedLog) advance(now partitionLog, size driver.Told[int64], perMessage float64) {
	before, toldBefore := l.size.Get()
	after, toldAfter := size.Get()
	grown := int64(float64(now.end-l.end) * perMessage)
	if sameSegments := now.start == l.start && toldBefore && toldAfter && after >= before && !l.tiered; sameSegments {
		grown = after - before
	}
	const marksInLimit = 256
	l.scale.extend(now.end, max(0, grown), l.maxBytes/marksInLimit)

	if full := max(before, after, l.scale.after(l.start)) >= l.maxBytes; full && now.start > l.start { // otherwise they were old
		oldGone := min(now.start, l.oldEnd)
		var unread int64
		if l.slowest.group != "" && l.needed < now.start {
			unread = max(0, oldGone-l.needed)
			if l.foreign && unread == 0 { // how many more have come during the run is not known
				l.droppedUnread++
			}
		}
		l.droppedUnread += unread
		l.droppedRead += max(0, oldGone-max(l.start, l.firstForeign)-unread)
	}
	l.partitionLog, l.size = now, size
	l.scale.forget(l.start)
	l.follow(l.slowest)
}

// skipBench moves needed past messages of the bench. To read those of this run is a load, which waits until room gets short.
func (l *retainedLog) skipBench(ctx context.Context, s *driver.Server, budget int64) (err error) {
	roomy := l.needed >= l.oldEnd && l.scale.after(l.needed) < l.maxBytes/4
	if l.slowest.group == "" || l.foreign || l.unreadable || roomy {
		return nil
	}
	l.needed, l.foreign, err = l.search(ctx, l.needed, budget, func(r *kgo.Record) bool { return !fromBench(s, r.Value) })
	if l.unreadable = isDenied(err); l.unreadable || errors.Is(err, kerr.OffsetOutOfRange) {
		return nil
	}
	return err
}

// freeBefore returns how many bytes can be added before the message at an offset may go.
func (l *retainedLog) freeBefore(offset int64) int64 {
	free := max(0, l.maxBytes-l.scale.after(offset))
	size, sized := l.size.Get()
	if l.young && l.start == 0 && sized && l.segmentBytes != unlimited && l.batchBytes != unlimited && !l.tiered {
		free = max(free, l.segmentBytes-l.batchBytes-size) // nothing goes while the first segment is the only one
	}
	return free
}

// retentionRooms describes a topic by its fullest partition.
func retentionRooms(logs []*retainedLog) (rooms []driver.Room) {
	if len(logs) == 0 {
		return nil
	}
	topic := logs[0].surveyedTopic
	read := driver.Room{
		Name: fmt.Sprintf("topic %s (retention.bytes)", topic.Topic), WhenFull: driver.DropsRead, Hint: "leave --stream out",
		Size: topic.maxBytes, Free: unlimited, PerMessage: topic.share, Lasting: true,
	}
	unread := read
	unread.WhenFull, unread.Frees = driver.DropsUnread, true
	for _, l := range logs {
		read.Overflowed += l.droppedRead
		unread.Overflowed += l.droppedUnread
		firstUnread := l.oldEnd
		if l.slowest.group != "" {
			firstUnread = min(firstUnread, l.needed)
			if free := l.freeBefore(l.needed); free < unread.Free {
				unread.Free = free
				unread.Hint = fmt.Sprintf("let the group %s catch up, raise retention.bytes, or name another topic", l.slowest.group)
			}
			if stuck := !l.slowest.active && (l.foreign || l.unreadable); stuck && !l.shrinks {
				unread.Frees = false
			}
		}
		if oldest := max(l.start, l.firstForeign); oldest < firstUnread || l.droppedRead > 0 {
			read.Free, read.Unseen = min(read.Free, l.freeBefore(oldest)), cmp.Or(read.Unseen, l.unseen)
		}
	}
	if read.Unseen != "" {
		read.Frees, read.Hint = topic.shrinks, read.Hint+", or let the user describe the cluster and the offsets of all groups"
	}
	for _, room := range []driver.Room{read, unread} {
		if room.Free != unlimited {
			room.Size = max(room.Size, room.Free)
			rooms = append(rooms, room)
		}
	}
	return rooms
}
