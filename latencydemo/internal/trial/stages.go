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

// Tracing shows where the latency of a message comes from. For a sample of the messages, the clients and the broker record a
// timestamp at fixed points on the path. The time between two consecutive points is called a stage.

// traceEvery returns n if one in n messages is traced, or 0 if tracing is off. A batch is traced by its first message, so n is a
// multiple of the batch size.
//
// By default the multiple is odd. A QUIC receiver acknowledges every second packet, so even-numbered messages cost more than
// odd-numbered messages. With n = 8, the traced messages were up to 12 % slower than the average.
func (p *Plan) traceEvery() int64 {
	every, batch := p.Sizes.TraceEvery, int64(p.Case.Batch) // every is 0 for the default
	measuresFelix := p.Case.Probe == workload.ProbeNone && p.Simulated == nil && p.otherSystem == nil
	if every < 0 || !measuresFelix {
		return 0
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

// Default sampling intervals, in messages per publisher and stream. Tracing a message costs about a microsecond over all
// processes.
const (
	// A latency trial of 10,000 messages then has more than the 1,000 traces that a p99 needs. For comparison, each message of a
	// latency trial costs about 100 us.
	traceEveryLatency = 8
	// Tracing costs most when single messages are sent at full speed: 4 ns of the roughly 2 us per message. With batches of 64,
	// one batch in five is traced.
	traceEveryThroughput = 256
)

// maxTracesPerSec limits the default sampling in a latency trial with a high message rate.
const maxTracesPerSec = 1000

func autoTraceEvery(c *workload.Case) int64 {
	if c.MeasuresRate() {
		return traceEveryThroughput
	}
	return max(traceEveryLatency, int64(math.Ceil(c.Rate/maxTracesPerSec)))
}

// traceDense reports whether more messages are traced than by default, which disturbs the measurement.
func (p *Plan) traceDense() bool {
	return p.Sizes.TraceEvery > 0 && p.Sizes.TraceEvery < autoTraceEvery(&p.Case)
}

// newTracer returns the tracer for one process, or nil if tracing is off. tag identifies the messages of this trial.
func (p *Plan) newTracer(tag uint32) (*measure.Tracer, error) {
	every := p.traceEvery()
	if every == 0 {
		return nil, nil
	}
	const minEvents, eventsPerSubscriber = 32 << 10, 64 // minEvents takes 1 MiB
	events := max(minEvents, eventsPerSubscriber*p.Case.Subscribers())
	return measure.NewTracer(measure.TracerConfig{Tag: tag, Every: uint64(every), Events: events})
}

// clientTrace implements client.Trace by forwarding events to a tracer.
type clientTrace struct {
	tracer    *measure.Tracer
	clock     *measure.Clock
	publisher bool
}

// publisherTrace returns the client.Trace for publishers. If t is nil, it returns a nil interface, which turns tracing off.
func publisherTrace(t *measure.Tracer, clock *measure.Clock) client.Trace {
	if t == nil {
		return nil
	}
	return clientTrace{tracer: t, clock: clock, publisher: true}
}

// subscriberTrace is like publisherTrace for subscribers.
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

// brokerTrace implements broker.Trace by forwarding events to a tracer.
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

// brokerTraced reports whether the broker provides timestamps that are comparable with the clients' timestamps. An external
// broker provides none, and a broker on another machine uses a different clock.
func (t *trial) brokerTraced() bool {
	return t.External == nil && (t.ranks == nil || t.ranks.clockOf("broker") == t.ranks.clockOf("publisher"))
}

// recordStages joins the traces of all processes and adds the duration of each stage to r. It warns if the traces look
// unreliable. merged holds the measurements of all messages, and may be nil.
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
	journeys, finalEvery, lost := measure.JoinTraces(uint64(every), traces...) // one journey per traced delivery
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

// stages returns the stages that this trial can measure.
func (t *trial) stages() []measure.Stage {
	return measure.Stages(t.Case.Load == workload.LoadOpen, t.brokerTraced())
}

// journeyLine is one traced delivery as JSON.
type journeyLine struct {
	Publisher    uint16 `json:"publisher"`
	Stream       uint16 `json:"stream"`
	Seq          uint64 `json:"seq"`
	Subscription uint64 `json:"subscription"`
	AtNs         int64  `json:"at_ns"` // when the message was due, relative to the start of the measurement
	// StagesNs holds the duration of each stage, in the order of Record.Stages. An unknown duration is null.
	StagesNs []*int64 `json:"stages_ns"`
}

// tracesLines returns the content of traces.jsonl: one line of JSON per traced delivery.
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
