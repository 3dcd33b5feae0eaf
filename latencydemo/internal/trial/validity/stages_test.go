package validity

import (
	"errors"
	"slices"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
)

// If the trace of a process is lost, the run must be invalid. The stages must not look as if they took no time.
func TestARunWithoutADeclaredStageIsInvalid(t *testing.T) {
	const tag = 77
	p := resolved(t, workload.Case{Payload: 64})
	p.Sizes.TraceEvery = 8
	pub, pubErr := p.NewTracer(tag)
	sub, subErr := p.NewTracer(tag)
	if err := errors.Join(pubErr, subErr); err != nil {
		t.Fatal(err)
	}
	recv, err := measure.NewReceiver(measure.ReceiverConfig{ID: "a", Tag: tag, Publishers: 1, Tracer: sub, Subscription: 1})
	if err != nil {
		t.Fatal(err)
	}
	msg := make([]byte, stamped.StampLen)
	stamped.Stamp{Tag: tag, Phase: stamped.PhaseMeasure, Intended: 1000, Sent: 1000}.Put(msg)
	id, _ := pub.SampleSent(msg)
	pub.Event(id, tracing.PointClientWrite, 0, 1010)
	pub.Event(id, tracing.PointClientWritten, 0, 1020)
	sub.Event(id, tracing.PointArrived, 1, 1100)
	recv.RecordBatch([][]byte{msg}, 1110)
	tr := &judgement{Plan: p, Observed: observe.Observed{Timeline: observe.Timeline{MeasureStart: 1}, Results: observe.Results{
		Pubs: &role.Result{Traces: pub.Result()}, Broker: &role.Result{},
		Subs: &role.Result{Traces: sub.Result(), Receivers: []role.ReceiverResult{{ReceiverResult: recv.Result(), Subscription: 1}}},
	}}}
	judgeStages := func(*runrecord.Record) { tr.judgeStages() }
	r := tr.apply(t, judgeStages)
	if want := "trace-missing: none of 1 traced deliveries has \"broker ingress\": a trace is missing"; !slices.Contains(tr.verdict.Findings.Reasons().Texts(), want) || len(tr.verdict.Findings.Reasons().Texts()) != 5 {
		t.Errorf("reasons %q, want the broker's three and both networks, as in %q", tr.verdict.Findings.Reasons().Texts(), want)
	}
	if len(r.Stages) != 8 || r.Stages[3].N != 0 || r.Stages[3].MeanNs != nil || r.Traces.Reconciled || r.Traces.Whole != 0 {
		t.Errorf("stages %+v, traces %+v, want nothing of the broker", r.Stages, r.Traces)
	}

	// If two subscriptions have the same id, the stages must be left out with a warning. Two connections to an
	// external broker may have such subscriptions.
	tr.verdict.Findings = nil
	tr.Results.Subs.Receivers = append(tr.Results.Subs.Receivers, role.ReceiverResult{ReceiverResult: recv.Result(), Subscription: 1})
	r = tr.apply(t, judgeStages)
	if len(r.Stages) > 0 || r.Traces != nil || len(tr.verdict.Findings.Reasons().Texts()) > 0 || len(tr.verdict.Findings.Warnings().Texts()) == 0 {
		t.Errorf("stages %+v, reasons %q, warnings %q; want a warning alone", r.Stages, tr.verdict.Findings.Reasons().Texts(), tr.verdict.Findings.Warnings().Texts())
	}
}
