package trial

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"felix/broker"
	"felix/client"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// Some messages are traced: clients and broker note when the message passes certain points. The time from one point to the next
// is a stage of its way. The record says how long each stage took.

// traceEvery returns n if one of n messages is traced, and 0 if none is. A batch is traced by its first message, so n
// is a multiple of the batch size. By default it is an odd multiple. A QUIC receiver acknowledges every second
// packet, so even messages cost more than odd ones. With n = 8, the traced messages were slower than the average by
// up to 12 %.
func (p *Plan) traceEvery() int64 {
	every, batch := p.Sizes.TraceEvery, int64(p.Case.Batch) // every is 0 for the default
	if every < 0 || p.Case.Probe != workload.ProbeNone || p.Simulated != nil || p.otherSystem != nil {
		return 0 // switched off, or not Felix
	}
	if every > 0 {
		return batch * divideUp(every, batch)
	}
	batches := divideUp(autoTraceEvery(&p.Case), batch)
	if batches%2 == 0 {
		batches++
	}
	return batch * batches
}

func divideUp(n, by int64) int64 { return (n + by - 1) / by }

// Of so many messages of a publisher to a stream, one is traced by default. Tracing a message costs about a microsecond
// in all processes together.
const (
	// A latency run of 10,000 messages then traces more than the 1,000 that a p99 takes. A latency message itself
	// costs about 100 us.
	traceEveryLatency = 8
	// Tracing costs most in a flood of single messages: 4 ns of about 2 us a message. With batches of 64, one batch
	// in five is traced.
	traceEveryThroughput = 256
)

// maxTracesPerSec bounds the default in a latency run with a high rate.
const maxTracesPerSec = 1000

func autoTraceEvery(c *workload.Case) int64 {
	if c.MeasuresRate() {
		return traceEveryThroughput
	}
	return max(traceEveryLatency, int64(math.Ceil(c.Rate/maxTracesPerSec)))
}

// traceDense reports whether more messages are traced than by default. Then tracing disturbs the measurement.
func (p *Plan) traceDense() bool {
	return p.Sizes.TraceEvery > 0 && p.Sizes.TraceEvery < autoTraceEvery(&p.Case)
}

// newTracer returns what keeps the traces of one process, nil if nothing is traced. tag marks the messages of this trial.
func (p *Plan) newTracer(tag uint32) (*measure.Tracer, error) {
	every := p.traceEvery()
	if every == 0 {
		return nil, nil
	}
	events := max(32<<10, 64*p.Case.Subscribers()) // 1 MiB, and more if a message goes to thousands of subscribers
	return measure.NewTracer(measure.TracerConfig{Tag: tag, Every: uint64(every), Events: events})
}

// clientTrace passes what a client sees to a tracer.
type clientTrace struct {
	tracer    *measure.Tracer
	clock     *measure.Clock
	publisher bool
}

// publisherTrace returns nil for a nil tracer, and so does subscriberTrace. An interface that holds a nil pointer
// would not be nil.
func publisherTrace(t *measure.Tracer, clock *measure.Clock) client.Trace {
	if t == nil {
		return nil
	}
	return clientTrace{tracer: t, clock: clock, publisher: true}
}

func subscriberTrace(t *measure.Tracer, clock *measure.Clock) client.Trace {
	if t == nil {
		return nil
	}
	return clientTrace{tracer: t, clock: clock}
}

var clientPoints = [...]measure.Point{
	client.StageWrite: measure.PointClientWrite, client.StageWritten: measure.PointClientWritten,
	client.StageArrived: measure.PointArrived,
}

func (t clientTrace) Sample(payload []byte) (uint64, bool) {
	if t.publisher {
		return t.tracer.SampleSent(payload)
	}
	return t.tracer.Sample(payload)
}

func (t clientTrace) Event(id uint64, stage client.Stage, subscription uint64, at time.Time) {
	t.tracer.Event(id, clientPoints[stage], subscription, t.clock.At(at))
}

// brokerTrace passes what a broker sees to a tracer.
type brokerTrace struct {
	tracer *measure.Tracer
	clock  *measure.Clock
}

var brokerPoints = [...]measure.Point{
	broker.StageRead: measure.PointBrokerRead, broker.StageFanout: measure.PointFanout,
	broker.StageWrite: measure.PointBrokerWrite, broker.StageWritten: measure.PointBrokerWritten,
}

func (t brokerTrace) Sample(payload []byte) (uint64, bool) { return t.tracer.Sample(payload) }

func (t brokerTrace) Event(id uint64, stage broker.Stage, subscription uint64, at time.Time) {
	t.tracer.Event(id, brokerPoints[stage], subscription, t.clock.At(at))
}

// brokerTraced reports whether the broker's times can be compared with those of the clients. An external broker tells
// none, and on another machine it has another clock.
func (t *trial) brokerTraced() bool {
	return t.External == nil && (t.ranks == nil || t.ranks.clockOf("broker") == t.ranks.clockOf("publisher"))
}

// recordStages adds the stages to the record, from the traces of all processes. It warns if they are doubtful. merged has the
// measurement of all messages, nil if there is none.
func (t *trial) recordStages(r *runrecord.Record, merged *measure.Merged) {
	every := t.traceEvery()
	if t.traceDense() {
		r.Perturbed = append(r.Perturbed, fmt.Sprintf("trace-every %d", every))
	}
	res := t.results
	complete := res.pubs != nil && res.subs != nil && (res.broker != nil || t.External != nil)
	if every == 0 || t.aborted || merged == nil || !complete {
		return
	}
	ids := map[uint64]bool{}
	for _, s := range res.subs.Receivers {
		if ids[s.Subscription] {
			t.warn("stages: several subscriptions have the id %d: their deliveries cannot be told apart", s.Subscription)
			return
		}
		ids[s.Subscription] = true
	}
	traces := []*measure.TraceResult{res.pubs.Traces, res.subs.Traces}
	if res.broker != nil {
		traces = append(traces, res.broker.Traces)
	}
	journeys, finalEvery, lost := measure.JoinTraces(uint64(every), traces...) // a journey is the way to one subscriber
	t.journeys = journeys
	sum := measure.SummariseStages(t.stages(), journeys)
	r.Stages = sum.Stages
	doubts := sum.Doubts(merged.EndToEnd)
	r.Traces = &runrecord.Traces{
		Every: int64(finalEvery), Messages: int64(sum.Messages), Deliveries: int64(sum.Deliveries), Whole: int64(sum.Whole),
		P50EndToEndNs: sum.P50Ns, Reconciled: sum.Whole > 0 && len(doubts) == 0,
	}
	if sum.Whole > 0 {
		r.Traces.MeanEndToEndNs = new(int64(math.Round(sum.MeanEndToEndNs)))
		r.Traces.MeanSumNs = new(int64(math.Round(sum.MeanSumNs)))
	}
	t.warnings = append(t.warnings, doubts...)
	for _, name := range sum.Missing() {
		t.invalidate("stages: none of %d traced deliveries has %q: a trace is missing", sum.Deliveries, name)
	}
	if sum.Deliveries == 0 && merged.Delivered > 0 {
		t.warn("stages: none of the traced messages was delivered")
	}
	if lost > 0 {
		t.warn("stages: %d events were lost, because the buffer for traces was full", lost)
	}
}

// stages returns the stages that can be known in this trial.
func (t *trial) stages() []measure.Stage {
	return measure.Stages(t.Case.Load == workload.LoadOpen, t.brokerTraced())
}

// journeyLine is one traced delivery as JSON.
type journeyLine struct {
	Publisher    uint16 `json:"publisher"`
	Stream       uint16 `json:"stream"`
	Seq          uint64 `json:"seq"`
	Subscription uint64 `json:"subscription"`
	AtNs         int64  `json:"at_ns"` // when the message was due, from the beginning of the measurement
	// StagesNs has the same stages as the record, in the same order; null if unknown.
	StagesNs []*int64 `json:"stages_ns"`
}

// tracesLines returns the content of traces.jsonl: all traced deliveries, one JSON object a line.
func (t *trial) tracesLines() ([]byte, error) {
	stages := t.stages()
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	for i := range t.journeys {
		j := &t.journeys[i]
		l := journeyLine{
			Publisher: j.Publisher, Stream: j.Stream, Seq: j.Seq, Subscription: j.Subscription, AtNs: j.Due - t.measureStart,
		}
		for _, s := range stages {
			var took *int64
			if ns, ok := j.Takes(s); ok {
				took = &ns
			}
			l.StagesNs = append(l.StagesNs, took)
		}
		if err := e.Encode(l); err != nil {
			return nil, fmt.Errorf("traces: %w", err)
		}
	}
	return out.Bytes(), nil
}
