package drive

import (
	"sync"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

// loneTally is the subscribers' half of a loneWait. It counts how many of them have the newest message of each lane, and the last
// one reports that, after it has timed its own delivery. So nothing wakes the publisher while a delivery of its message is due.
type loneTally struct {
	form        *stamped.Form
	tag         uint32
	subscribers int                     // of each stream; a group is one
	streams     []map[uint32]*laneTally // by stream and publisher
	report      func([]role.Position)   // must not keep its argument
}

type laneTally struct {
	slot int // among the lanes of its stream

	mu     sync.Mutex
	newest position
	have   int
	report [1]role.Position // reused, so that a delivery allocates nothing
}

func newLoneTally(c *workload.Case, form *stamped.Form, tag uint32, report func([]role.Position)) *loneTally {
	t := &loneTally{form: form, tag: tag, subscribers: c.Fanout, streams: make([]map[uint32]*laneTally, c.AllStreams()), report: report}
	lane := 0
	for publisher := range c.AllPublishers() {
		for _, stream := range c.StreamsOf(publisher) {
			if t.streams[stream] == nil {
				t.streams[stream] = map[uint32]*laneTally{}
			}
			lanes := t.streams[stream]
			lanes[uint32(publisher)] = &laneTally{slot: len(lanes), report: [1]role.Position{{Lane: lane, Lone: true}}}
			lane++
		}
	}
	return t
}

// loneCounter enters the deliveries of one subscriber into a loneTally.
type loneCounter struct {
	*loneTally
	stream  uint32
	highest []position // by slot, so that a duplicate does not count for another subscriber
}

func (t *loneTally) newCounter(stream int) *loneCounter {
	return &loneCounter{loneTally: t, stream: uint32(stream), highest: make([]position, len(t.streams[stream]))}
}

// count notes that the subscriber has received payloads. Calls must not overlap.
func (c *loneCounter) count(payloads [][]byte) {
	for _, p := range payloads {
		stamp, err := c.form.Parse(p)
		if err != nil || stamp.Tag != c.tag || stamp.Stream != c.stream {
			continue
		}
		at := positionAt(stamp.Phase, stamp.Seq+1)
		if lane := c.streams[c.stream][stamp.Publisher]; lane != nil && at > c.highest[lane.slot] {
			c.highest[lane.slot] = at
			c.enter(lane, at)
		}
	}
}

func (t *loneTally) enter(lane *laneTally, at position) {
	lane.mu.Lock()
	defer lane.mu.Unlock()
	if at < lane.newest { // its publisher has given up on it
		return
	}
	if at > lane.newest {
		lane.newest, lane.have = at, 0
	}
	if lane.have++; lane.have == t.subscribers {
		lane.report[0].Phase, lane.report[0].Messages = at.phase(), at.messages()
		t.report(lane.report[:])
	}
}
