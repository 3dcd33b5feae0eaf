package episode

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"

	"felix/internal/judge/causes"
	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

const (
	us     = ms / 1000
	second = 1000 * ms
)

// world simulates a run: one publisher, a server with one thread, the subscribers of one stream, and what a sampler sees of
// them. The zero value is an even closed loop.
type world struct {
	workload.Case
	cpus     int // of the machine; 2 by default
	lengthNs int64
	workNs   func(at int64) int64 // the server's time for a message

	frozen, asleep, busy, onDisk, throttled []Span // the server
	benchFrozen, stolen                     []Span
	neighbour                               []Span // takes the CPUs for up to sliceNs at a time
	sliceNs                                 int64
	loss                                    []Span // of everything; it is sent again afterwards
	deaf                                    []Span // the path to the last subscriber, without any trace

	remote, lossUnseen bool
	edit               func(*Run)
}

func spans(from, length int64) []Span { return []Span{{From: from, To: from + length}} }

func every(period, length, until int64) (all []Span) {
	for at := period * 3 / 4; at+length < until; at += period {
		all = append(all, Span{From: at, To: at + length})
	}
	return all
}

// after returns the first time from at on that lies in none of the spans.
func after(at int64, lists ...[]Span) int64 {
	for moved := true; moved; {
		moved = false
		for _, list := range lists {
			for _, s := range list {
				if s.From <= at && at < s.To {
					at, moved = s.To, true
				}
			}
		}
	}
	return at
}

func overlapOf(list []Span, s Span) (ns int64) {
	for _, o := range list {
		ns += o.Overlap(s)
	}
	return ns
}

// sampleNs is the length of a sample. The first ends at sampleNs/3, so that samples and intervals differ.
const sampleNs = 100 * ms

func sampleAt(at int64) int { return int((at + sampleNs*2/3) / sampleNs) }

func (w world) run(t *testing.T, seed uint64) *Run {
	t.Helper()
	racetest.Slow(t) // nothing here runs concurrently
	const tag = 7
	random := rand.New(rand.NewPCG(seed, 53))
	origin := 1000*second + random.Int64N(second) // t=0 on the monotonic clock
	c, err := w.Resolve()
	must(t, err)
	w.Case, w.lengthNs = c, cmp.Or(w.lengthNs, 6*second)
	if w.workNs == nil {
		w.workNs = func(int64) int64 { return 200 * us }
	}
	var hiccups []Span // of the machine, which nothing reports
	for at := int64(0); at < min(w.lengthNs, 20*second); at += int64(random.ExpFloat64() * float64(700*ms)) {
		hiccups = append(hiccups, Span{From: at + ms, To: at + ms + random.Int64N(8*ms)})
	}

	sender, err := measure.NewSender(measure.SenderConfig{Tag: tag, Streams: 1, Alone: c.NoSubscribers})
	must(t, err)
	sender.Mark()
	receivers, stalls := make([]*measure.Receiver, c.Fanout), make([][]Span, c.Fanout)
	for i := range receivers {
		id := fmt.Sprintf("0.%d", i)
		receivers[i], err = measure.NewReceiver(measure.ReceiverConfig{ID: id, Tag: tag, Publishers: 1})
		must(t, err)
		for _, h := range overloadHolds(&c, id, 0) {
			if h.flag == "--stall" {
				stalls[i] = append(stalls[i], h.Span)
			}
		}
	}
	if c.Fanout > 0 {
		stalls[c.Fanout-1] = append(stalls[c.Fanout-1], w.deaf...)
	}

	cpu, waited := map[int]int64{}, map[int]int64{}
	payloads, hop := [][]byte{make([]byte, stamped.StampLen)}, 50*us+int64(c.Link.RTT)/2
	received := make([]int64, c.Fanout)
	var served, end, first int64
	schedule := c.NewSchedule(0, 0, seed)
	if c.Uneven() {
		profile := measure.Profile{Steps: c.RateProfile, StartAt: origin, EndAt: origin + w.lengthNs}
		sender.FollowProfile(profile)
		for _, r := range receivers {
			r.FollowProfile(profile)
		}
		first = schedule.Next()
	}
	for due := first; due < w.lengthNs; {
		sent := after(due, w.benchFrozen, w.stolen)
		if c.Load != workload.LoadOpen {
			due = sent
		}
		served = after(max(served, after(sent, w.loss)+hop), w.frozen, w.asleep, w.busy, w.onDisk, w.throttled, w.stolen, hiccups)
		if after(served, w.neighbour) > served && (len(waited) == 0 || random.Int64N(w.sliceNs) < 4*w.gapNs()/5) {
			slice := w.sliceNs/2 + random.Int64N(w.sliceNs/2)
			served += slice
			waited[sampleAt(served)] += slice
		}
		work := w.workNs(served) * (80 + random.Int64N(40)) / 100
		served += work
		cpu[sampleAt(served)] += work

		batch := sender.Stamp(0, payloads, origin+due, origin+sent)
		sender.Published(batch, origin+sent)
		acked := after(served+hop, w.benchFrozen, w.stolen)
		if end = max(end, acked); c.NoSubscribers {
			sender.Completed(batch, origin+acked)
		}
		for i, r := range receivers {
			if rate := c.Slow.Of(0, i); rate > 0 {
				received[i] += stamped.StampLen * second / rate
			}
			received[i] = after(max(received[i], served+hop), w.benchFrozen, w.stolen, stalls[i])
			r.RecordBatch(payloads, origin+received[i])
			end = max(end, received[i])
		}
		switch {
		case c.Load != workload.LoadOpen:
			due = acked
		case c.Uneven():
			due = schedule.Next()
		case c.Arrival == workload.ArrivalPoisson:
			due += int64(random.ExpFloat64() * float64(w.gapNs()))
		default:
			due += w.gapNs()
		}
	}

	var results []measure.ReceiverResult
	for _, r := range receivers {
		results = append(results, r.Result())
	}
	merged, err := measure.Merge([]measure.SenderResult{sender.Result()}, results)
	must(t, err)
	r := &Run{Case: &w.Case, Merged: &merged, LoadEndNs: merged.Window.LastPublishAt - origin}
	r.Record, r.Clients = &runrecord.Record{Case: runrecord.Case{Case: w.Case}}, []Process{{Name: "clients"}}
	if p99 := merged.EndToEnd.PerMille(990); p99 != nil && c.LatencyKind() == workload.KindLatency {
		r.P99Ns = *p99
	}
	for _, s := range append(w.benchFrozen, w.stolen...) {
		r.Clients[0].Delays = append(r.Clients[0].Delays, Delay{Span: s, Cause: pause.Stopped})
	}
	for i := range sampleAt(end) + 1 {
		r.Samples = append(r.Samples, w.sample(i, cpu[i], waited[i], random))
	}
	if w.edit != nil {
		w.edit(r)
	}
	return r
}

func (w *world) gapNs() int64 { return int64(float64(second) / cmp.Or(w.Rate, 3000)) }

func (w *world) sample(i int, cpuNs, waitedNs int64, random *rand.Rand) store.Sample {
	s := store.Sample{AtNs: int64(i)*sampleNs + sampleNs/3, Ns: sampleNs}
	span := causes.SpanOf(&s)
	ticks := func() int64 { return random.Int64N(5) / 4 * 10 * ms } // the kernel counts in those
	s.CPUs, s.LongestStealNs = cmp.Or(w.cpus, 2), new(overlapOf(w.stolen, span))
	s.OthersCPUNs, s.StealNs = new(int64(s.CPUs)*overlapOf(w.neighbour, span)+ticks()), new(int64(s.CPUs)**s.LongestStealNs)
	if !w.lossUnseen {
		s.LostPackets = new(overlapOf(w.loss, Span{From: span.From - 150*ms, To: span.To - 150*ms}) / (10 * ms))
	}
	if w.remote {
		return s
	}
	s.ServerCPUNs, s.ServerWaitNs = new(cpuNs+overlapOf(w.busy, span)), new(waitedNs+overlapOf(w.throttled, span)+random.Int64N(2*ms))
	s.ServerLongestWaitNs = new(*s.ServerWaitNs)
	s.ThrottledNs, s.ServerState = new(overlapOf(w.throttled, span)), store.ServerAsleep
	if overlapOf(w.frozen, span) > 20*ms {
		s.ServerState = store.ServerFrozen
	} else if overlapOf(w.onDisk, span) > 20*ms {
		s.ServerState = store.ServerOnDisk
	}
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
