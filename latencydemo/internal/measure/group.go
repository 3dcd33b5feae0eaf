package measure

// GroupConfig describes a subscription whose messages interleave: it has several members or partitions, or keys.
type GroupConfig struct {
	Members int
	// Order is checked among the messages of one publisher that share any of the following. At least one must be set.
	ByMember, ByPartition bool
	Keys                  int // 0 = not by key; see KeyOf
	// WithinKeys, unless it is 0, narrows ByMember and ByPartition to the messages that also share one of so many keys.
	WithinKeys int
	// KeysOf, unless it is nil, gives Keys for each publisher. Subjects are such keys.
	KeysOf func(publisher int) int
}

// KeyOf returns which of its keys a publisher gives to a message. Publishers use the keys in turn, and begin far apart. So a
// message need not carry its key, and the one before it with the same key is number seq - keys.
func KeyOf(publisher uint32, seq uint64, keys int) int {
	const stride = 2654435761 // a prime near 2^32 divided by the golden ratio
	return int((seq + uint64(publisher)*stride) % uint64(keys))
}

// Origin says how a batch has reached a group.
type Origin struct{ Member, Partition int }

// group is the part of a Receiver that only a GroupConfig needs.
type group struct {
	GroupConfig
	origin   Origin   // of the batch that is being recorded
	byMember []uint64 // measured deliveries, without duplicates
	fresh    [][]byte // the result of RecordFrom
}

// groupLane holds what has arrived at a group from one publisher in one phase.
type groupLane struct {
	arrived SeqBitmap
	heads   map[int]uint64 // by member or partition: the highest number, plus 1
	// overtakers holds, by key, the highest number that arrived before the previous one of its key. It stays empty while keys
	// are in order, however many there are.
	overtakers map[uint64]uint64
}

func newGroupLane() *groupLane {
	return &groupLane{
		arrived: NewSeqBitmap(), heads: map[int]uint64{}, overtakers: map[uint64]uint64{},
	}
}

// RecordFrom is RecordBatch for a Receiver with a GroupConfig. Calls must not overlap. It returns the intact payloads that no
// member has received before. The result is valid until the next call.
func (r *Receiver) RecordFrom(origin Origin, payloads [][]byte, now int64) (fresh [][]byte) {
	r.recording.Lock()
	defer r.recording.Unlock()
	g := r.group
	g.origin, g.fresh = origin, g.fresh[:0]
	delivered, lastAt := r.delivered, r.lastAt
	for _, p := range payloads {
		before := r.warmup.Delivered + r.delivered
		if r.record(p, now); r.warmup.Delivered+r.delivered != before {
			g.fresh = append(g.fresh, p)
		}
	}
	g.byMember[origin.Member] += r.delivered - delivered
	r.lastAt = max(r.lastAt, lastAt) // members read the clock before they wait for each other
	r.storeProgress()
	return g.fresh
}

// recordInGroup notes a measured message in the current lane, and reports whether it is new to the group.
func (r *Receiver) recordInGroup(seq uint64) (isNew bool) {
	l := r.current
	set := &l.group.arrived
	missingBefore := set.missing()
	if !set.Add(seq) {
		l.duplicates++
		r.noteDuplicate(seq)
		return false
	}
	r.missing += int64(set.missing()) - int64(missingBefore)
	l.head = set.head
	if !r.redelivering && r.group.overtaken(l.group, seq) {
		l.late++
		l.reordered.addOne(seq)
	}
	return true
}

// overtaken notes the first arrival of seq, and reports whether a message that should follow it has arrived before.
func (g *group) overtaken(l *groupLane, seq uint64) (late bool) {
	if g.ByMember || g.ByPartition {
		path := g.origin.Member
		if g.ByPartition {
			path = g.origin.Partition
		}
		if g.WithinKeys > 0 {
			path = path*g.WithinKeys + int(seq%uint64(g.WithinKeys))
		}
		if late = seq < l.heads[path]; !late {
			l.heads[path] = seq + 1
		}
	}
	if g.Keys == 0 {
		return late
	}
	// Of the later messages of this key that have arrived, the lowest has come before its predecessor.
	keys := uint64(g.Keys)
	if seq < l.overtakers[seq%keys] {
		return true
	}
	if seq >= keys && !l.arrived.Has(seq-keys) {
		l.overtakers[seq%keys] = seq
	}
	return late
}
