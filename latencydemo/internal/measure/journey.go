package measure

import (
	"cmp"
	"slices"
)

// Journey records when one message passed each Point on its way to one subscription, which shows where its latency was
// spent. Journeys exist only for the sample of messages that are traced. Times are nanoseconds on the machine's monotonic
// clock.
type Journey struct {
	Publisher, Stream uint16
	Seq               uint64
	Subscription      uint64 // the id assigned by the broker
	Due               int64  // scheduled send time, read from the message's Stamp

	at    [numPoints]int64 // times, indexed by Point
	known uint16           // bit p is set if at[p] is valid
}

// At returns the time at which the message passed p, and reports whether the time is known.
func (j *Journey) At(p Point) (int64, bool) { return j.at[p], j.known&(1<<p) != 0 }

// EndToEnd returns the nanoseconds from the scheduled send time until the application received the message.
func (j *Journey) EndToEnd() int64 { return j.at[PointReceived] - j.Due }

// Takes returns the duration of stage s. ok is false if the start or the end of the stage is unknown. The clocks of two
// processes differ slightly, so a negative duration is possible and is returned as 0.
func (j *Journey) Takes(s Stage) (ns int64, ok bool) {
	from, fromKnown := j.At(s.From)
	to, toKnown := j.At(s.To)
	return max(0, to-from), fromKnown && toKnown
}

func (j *Journey) sameMessage(other *Journey) bool {
	return j.Publisher == other.Publisher && j.Stream == other.Stream && j.Seq == other.Seq
}

// set records the time at which the message passed p, unless a time is already recorded.
func (j *Journey) set(p Point, at int64) {
	if _, known := j.At(p); !known {
		j.at[p] = at
		j.known |= 1 << p
	}
}

// limitWrite caps the end time of a write at the time when the peer read the message. The writer records the end only once
// it is scheduled again, which can be well after the write completed. The cap is the first of readPoints with a known time.
func (j *Journey) limitWrite(written Point, readPoints ...Point) {
	for _, p := range readPoints {
		if at, known := j.At(p); known {
			j.at[written] = min(j.at[written], at) // does not mark an unknown time as known
			return
		}
	}
}

// JoinTraces combines the traces of all processes of a run into one Journey per delivery of a traced message. The journeys
// are sorted by publisher, stream, sequence number and subscription. Nil traces are ignored.
//
// The every argument is the initial sampling interval, TracerConfig.Every. A Tracer doubles the interval whenever its
// buffer is full, and finalEvery is the largest interval that any Tracer reached. The lost result counts the events that
// did not fit into a buffer even then.
func JoinTraces(every uint64, traces ...*TraceResult) (journeys []Journey, finalEvery, lost uint64) {
	halvings := uint32(0) // maximum number of times that any Tracer halved its sample
	var events []traceEvent
	for _, t := range traces {
		if t == nil {
			continue
		}
		halvings = max(halvings, t.Halvings)
		lost += t.Lost
		events = append(events, t.events()...)
	}

	// Events up to PointFanout are shared by all deliveries of a message. Later events belong to a single delivery.
	type delivery struct{ id, subscription uint64 }
	messages := map[uint64]*Journey{} // by id
	deliveries := map[delivery]*Journey{}
	for _, e := range events {
		if !kept(e.id, halvings) || e.point > pointDue {
			continue // another process stopped tracing the message, or the event is malformed
		}
		if e.point <= PointFanout {
			if messages[e.id] == nil {
				messages[e.id] = &Journey{}
			}
			messages[e.id].set(e.point, e.at)
			continue
		}
		d := delivery{e.id, e.subscription}
		if deliveries[d] == nil {
			deliveries[d] = &Journey{}
		}
		if e.point == pointDue {
			deliveries[d].Due = e.at
		} else {
			deliveries[d].set(e.point, e.at)
		}
	}

	for d, j := range deliveries {
		if _, received := j.At(PointReceived); !received {
			continue // dropped on the way, or the run ended first
		}
		publisher, stream, index := splitID(d.id) // index refers to the initial sampling interval
		j.Publisher, j.Stream, j.Seq, j.Subscription = publisher, stream, index*every, d.subscription
		if m := messages[d.id]; m != nil { // copy the shared part of the path
			for p := PointIntended; p <= PointFanout; p++ {
				if at, known := m.At(p); known {
					j.set(p, at)
				}
			}
		}
		j.limitWrite(PointClientWritten, PointBrokerRead, PointArrived) // an external broker records no PointBrokerRead
		j.limitWrite(PointBrokerWritten, PointArrived)
		journeys = append(journeys, *j)
	}
	slices.SortFunc(journeys, func(a, b Journey) int {
		return cmp.Or(
			cmp.Compare(a.Publisher, b.Publisher),
			cmp.Compare(a.Stream, b.Stream),
			cmp.Compare(a.Seq, b.Seq),
			cmp.Compare(a.Subscription, b.Subscription))
	})
	return journeys, every << halvings, lost
}
