package runplan

import (
	"math"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/tracing"
)

// Tracing records timestamps along the path of a message. That costs time, so only a sample of the
// messages is traced. This file chooses the size of the sample.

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

// TraceEvery returns n if one in n messages is traced, or 0 if tracing is off. A batch is traced by its first message, so n is a
// multiple of the batch size.
//
// By default the multiple is odd. A QUIC receiver acknowledges every second packet, so even-numbered messages cost more than
// odd-numbered messages. With n = 8, the traced messages were up to 12 % slower than the average.
func (p *Plan) TraceEvery() int64 {
	requested := p.Sizes.TraceEvery // 0 = the default, < 0 = off
	if requested < 0 || !p.Traits.Stages {
		return 0
	}
	batchSize := int64(p.Case.Batch)
	if requested > 0 {
		return batchSize * divideUp(requested, batchSize)
	}
	batches := divideUp(autoTraceEvery(&p.Case), batchSize)
	if batches%2 == 0 {
		batches++
	}
	return batchSize * batches
}

func divideUp(n, by int64) int64 { return (n + by - 1) / by }

// autoTraceEvery returns the default sampling interval, before it is rounded to whole batches.
func autoTraceEvery(c *workload.Case) int64 {
	if c.MeasuresRate() {
		return traceEveryThroughput
	}
	everyAtMaxRate := int64(math.Ceil(c.PeakRate() / maxTracesPerSec))
	return max(traceEveryLatency, everyAtMaxRate)
}

// TraceDense reports whether more messages are traced than by default, which disturbs the measurement.
func (p *Plan) TraceDense() bool {
	return p.Sizes.TraceEvery > 0 && p.Sizes.TraceEvery < autoTraceEvery(&p.Case)
}

// NewTracer returns the tracer for one process, or nil if tracing is off. tag identifies the messages of this trial.
func (p *Plan) NewTracer(tag uint32) (*tracing.Tracer, error) {
	every := p.TraceEvery()
	if every == 0 {
		return nil, nil
	}
	const minEvents, eventsPerSubscriber = 32 << 10, 64 // minEvents takes 1 MiB
	events := max(minEvents, eventsPerSubscriber*p.Case.Subscribers())
	return tracing.NewTracer(tracing.Config{Tag: tag, Form: p.Form, Every: uint64(every), Events: events})
}
