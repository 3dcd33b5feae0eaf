package kafka

import (
	"context"

	"felix/latencydemo/driver"
)

// retainedLog follows a partition with retention.bytes. Kafka deletes a segment once that many bytes follow it. It does not tell
// where segments end, so a message counts as safe only while fewer bytes follow the message itself.
type retainedLog struct {
	measuredLog
	*surveyedTopic
	oldEnd     int64 // before the run
	unreadable bool  // for lack of the right

	slowest position
	// needed is the first offset that a reader has yet to read, and that is not known to hold a message of the bench.
	needed  int64
	foreign bool // the message there is known to be somebody else's
	// The log has at most counted - m.counted bytes after the offset of a mark m. The marks are in order, and the last is at the end.
	marks   []mark
	counted int64

	droppedRead, droppedUnread int64
}

type mark struct{ offset, counted int64 }

// measuredLog is a partition with its size, and with its extent just before that was told.
type measuredLog struct {
	partitionLog
	size   driver.Told[int64] // by the leader
	before partitionLog
}

// advance takes the latest state of the log and of its readers. It may read budget bytes, and takes for unread what it cannot count.
func (l *retainedLog) advance(ctx context.Context, s *driver.Server, now measuredLog, slowest position, budget int64) {
	was, first := l.measuredLog, len(l.marks) == 0
	if !first {
		l.noteDropped(now)
	}
	if from := min(max(slowest.offset, now.start), now.end); from > l.needed || slowest.offset < l.slowest.offset {
		l.needed, l.foreign = from, false
	}
	l.measuredLog, l.slowest = now, slowest

	grown, told := l.grownSince(was)
	if roomy := told && l.unreadBytes() < l.maxBytes/4-grown; !roomy && !l.foreign && !l.unreadable { // to read is a load too
		var err error
		l.needed, l.foreign, err = l.search(ctx, l.needed, budget, isOfOthers(s))
		l.unreadable = isDenied(err)
	}
	if !told {
		from := was.before.end
		if first || l.needed >= from {
			from, l.marks = l.needed, []mark{{l.needed, l.counted}}
		}
		_, sized := l.size.Get()
		if sizeSaysAll := sized && from == l.start; !sizeSaysAll && !l.unreadable {
			grown, told, _ = l.count(ctx, from, budget)
		}
	}
	if l.counted += grown; !told {
		l.marks = nil
	}
	if !told || l.end > l.marks[len(l.marks)-1].offset {
		l.marks = append(l.marks, mark{l.end, l.counted})
	}
	for len(l.marks) > 1 && l.marks[1].offset <= l.needed {
		l.marks = l.marks[1:]
	}
}

// grownSince returns the difference of two sizes, unless the server may have deleted something between them.
func (l *retainedLog) grownSince(was measuredLog) (bytes int64, told bool) {
	then, toldThen := was.size.Get()
	now, toldNow := l.size.Get()
	sameSegments := was.before.start == l.start && was.before.leader == l.leader && now >= then && !l.compacted
	return now - then, toldThen && toldNow && sameSegments
}

// unreadBytes returns the most that the log can hold from needed on, which is unlimited if nothing is known.
func (l *retainedLog) unreadBytes() int64 {
	most, sized := l.size.Get()
	if !sized {
		most = unlimited
	}
	if oldest := l.marks[0]; oldest.offset <= l.needed {
		most = min(most, l.counted-oldest.counted)
	}
	return most
}

// noteDropped counts the messages of others that the limit has removed since the last look. It takes the positions of that look,
// because a group whose messages have gone commits an offset beyond them.
func (l *retainedLog) noteDropped(now measuredLog) {
	then, _ := l.size.Get()
	size, sized := now.size.Get()
	if !sized {
		size = l.unreadBytes()
	}
	if full := max(then, size) >= l.maxBytes; !full { // they were old, or their owner has deleted them
		return
	}
	oldGone := min(now.start, l.oldEnd)
	l.droppedRead += max(0, min(oldGone, l.slowest.offset)-l.start)
	if l.slowest != noReader && l.needed < now.start {
		l.droppedUnread += max(1, oldGone-l.needed) // how many of the later ones were of others is not known
	}
}
