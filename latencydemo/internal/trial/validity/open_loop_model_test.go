package validity

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/noise"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// reader returns how long a subscriber needs for a message that it begins to read at a time.
type reader func(at time.Duration) time.Duration

// reads returns a reader of perSec messages a second.
func reads(perSec float64) reader {
	return func(time.Duration) time.Duration { return time.Duration(1e9 / perSec) }
}

// then returns a reader that turns into later at a time.
func (r reader) then(from time.Duration, later reader) reader {
	return func(at time.Duration) time.Duration {
		if at < from {
			return r(at)
		}
		return later(at)
	}
}

func (r reader) stalled(from, length time.Duration) reader {
	return func(at time.Duration) time.Duration {
		if from <= at && at < from+length {
			return from + length - at
		}
		return r(at)
	}
}

// inBursts returns a reader that gets so many messages at the start of each period. The last number repeats.
func inBursts(period time.Duration, messages ...int) reader {
	burst, taken := 0, 0
	return func(at time.Duration) time.Duration {
		for taken++; taken > messages[min(burst, len(messages)-1)]; taken = 1 {
			burst++
		}
		return max(time.Microsecond, time.Duration(burst)*period-at)
	}
}

// noisy adds pauses of up to 200 ms that take a third of the time.
func (r reader) noisy(seed uint64) reader {
	random, next := rand.New(rand.NewPCG(seed, 0)), time.Duration(0)
	return func(at time.Duration) time.Duration {
		if at < next {
			return r(at)
		}
		pause := time.Duration(random.Int64N(200e6))
		next = at + pause + time.Duration(random.Int64N(400e6))
		return pause
	}
}

// every returns a reader that turns into other for a part of each period, the first time at from.
func (r reader) every(period, from, length time.Duration, other reader) reader {
	return func(at time.Duration) time.Duration {
		if inPeriod := (at - from) % period; at < from || inPeriod >= length {
			return r(at)
		} else if other == nil {
			return length - inPeriod
		}
		return other(at)
	}
}

// stallsEvery returns a reader that stands still for a part of each period, the first time at from.
func (r reader) stallsEvery(period, from, length time.Duration) reader {
	return r.every(period, from, length, nil)
}

// loop is an open loop into a queue for each reader.
type loop struct {
	c         workload.Case
	length    time.Duration
	byTotal   bool          // it ends after the messages of that time, as with --total
	room      int           // the batches that a queue holds before it blocks the publishers; 0 = any number
	cost      time.Duration // of the bench, for each batch
	throttled time.Duration // says the server
	seed      uint64
	readers   []reader
	windows   []driver.ClientWindow
}

const loopTag, loopStart = 7, int64(1030 * time.Millisecond)

// loopPublisher is a publisher of a loop. Its times count from the start.
type loopPublisher struct {
	sender                          *measure.Sender
	schedule                        *workload.Schedule
	due, free, longestWait, blocked time.Duration
}

// run returns the record of the loop.
func (l loop) run(t *testing.T) *runrecord.Record {
	t.Helper()
	l.c.Fanout = len(l.readers)
	p := resolved(t, l.c)
	p.Sizes.TraceEvery, p.Sizes.Seed = -1, l.seed
	p.Description.Windows = append(p.Description.Windows, runplan.WindowsUnder("--system-set", l.windows...)...)
	if !l.byTotal {
		p.Sizes.Duration = l.length
	}
	publishers, receivers := l.clients(t, &p.Case)
	payloads := make([][]byte, p.Case.Batch)
	for i := range payloads {
		payloads[i] = make([]byte, stamped.StampLen)
	}
	var done []time.Duration // by batch
	busyUntil, overtime := make([]time.Duration, len(l.readers)), p.Overtime()
	for active := slices.Clone(publishers); len(active) > 0; {
		pub := slices.MinFunc(active, func(a, b *loopPublisher) int { return cmp.Compare(max(a.due, a.free), max(b.due, b.free)) })
		sent := max(pub.due, pub.free)
		if gaveUp := overtime > 0 && sent >= l.length && sent-pub.due > pub.longestWait+overtime; gaveUp || pub.due >= l.length {
			active = slices.DeleteFunc(active, func(other *loopPublisher) bool { return other == pub })
			continue
		}
		accepted := sent
		if l.room > 0 && len(done) >= l.room {
			accepted = max(sent, done[len(done)-l.room])
		}
		pub.sender.Published(pub.sender.Stamp(0, payloads, loopStart+int64(pub.due), loopStart+int64(sent)), loopStart+int64(accepted))
		for i, read := range l.readers {
			busyUntil[i] = max(busyUntil[i], accepted)
			for range payloads {
				busyUntil[i] += read(busyUntil[i])
			}
			receivers[i].RecordBatch(payloads, loopStart+int64(busyUntil[i]))
		}
		done, pub.blocked = append(done, slices.Max(busyUntil)), pub.blocked+accepted-sent
		pub.due, pub.free, pub.longestWait = time.Duration(pub.schedule.Next()), accepted+l.cost, max(pub.longestWait, accepted-sent)
	}

	o := observe.Observed{Timeline: observe.Timeline{MeasureStart: loopStart, DrainEnd: loopStart + int64(slices.Max(busyUntil))}}
	o.Machine.Noise = noise.Noise{Steal: new(0.0), CapacityNs: 1e9}
	o.Results.Pubs, o.Results.Subs = &role.Result{}, &role.Result{}
	for _, pub := range publishers {
		r, sent := o.Results.Pubs, pub.sender.Result()
		if p.Case.Uneven() {
			sent.FirstAt = loopStart
		}
		r.Senders = append(r.Senders, sent)
		r.BlockedNs, r.MostBlockedNs = r.BlockedNs+int64(pub.blocked), max(r.MostBlockedNs, int64(pub.blocked))
	}
	for _, receiver := range receivers {
		o.Results.Subs.Receivers = append(o.Results.Subs.Receivers, role.ReceiverResult{ReceiverResult: receiver.Result()})
	}
	out, evidence, err := recorder.Record(p, o)
	if err != nil {
		t.Fatal(err)
	}
	out.Record.ServerLimits = &runrecord.ServerLimits{ThrottledNs: int64(l.throttled)}
	return Judge(out.Record, p, o, evidence).Onto(out.Record)
}

func (l loop) clients(t *testing.T, c *workload.Case) (publishers []*loopPublisher, receivers []*measure.Receiver) {
	for i := range c.Publishers {
		sender, err := measure.NewSender(measure.SenderConfig{Tag: loopTag, Publisher: uint32(i), Streams: 1})
		if err != nil {
			t.Fatal(err)
		}
		sender.Mark()
		schedule := c.NewSchedule(i, 0, l.seed)
		publishers = append(publishers, &loopPublisher{sender: sender, schedule: schedule, due: time.Duration(schedule.Next())})
	}
	for i := range l.readers {
		receiver, err := measure.NewReceiver(measure.ReceiverConfig{ID: "0." + strconv.Itoa(i), Tag: loopTag, Publishers: c.Publishers})
		if err != nil {
			t.Fatal(err)
		}
		receiver.Mark(loopStart)
		receivers = append(receivers, receiver)
	}
	return publishers, receivers
}

// queued returns the record of an open loop that keeps its schedule, into a queue without a limit for each reader.
func queued(t *testing.T, c workload.Case, length time.Duration, readers ...reader) *runrecord.Record {
	t.Helper()
	return loop{c: c, length: length, readers: readers}.run(t)
}

// findings returns the kinds of the reasons and of the warnings.
func findings(r *runrecord.Record) string {
	var kinds []string
	for i, text := range slices.Concat(r.Reasons, r.Warnings) {
		kind, _, _ := strings.Cut(text, ":")
		if i < len(r.Reasons) {
			kind = "invalid " + kind
		}
		kinds = append(kinds, kind)
	}
	return strings.Join(kinds, ", ")
}
