package validity

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/noise"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

func resolved(t *testing.T, c workload.Case) *runplan.Plan {
	t.Helper()
	p, err := target.Resolve(runplan.Spec{Case: c})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// ran returns what is observed of a trial in which one publisher sends n messages to one subscriber, one every gap. Each
// message is sent late by behind, times its number, and arrives 100 us later.
func ran(t *testing.T, n int, gap, behind time.Duration) observe.Observed {
	t.Helper()
	const tag, start = 7, int64(time.Second)
	sender, senderErr := measure.NewSender(measure.SenderConfig{Tag: tag, Streams: 1})
	receiver, receiverErr := measure.NewReceiver(measure.ReceiverConfig{ID: "0.0", Tag: tag, Publishers: 1})
	if err := errors.Join(senderErr, receiverErr); err != nil {
		t.Fatal(err)
	}
	sender.Mark()
	receiver.Mark(start)
	payloads := [][]byte{make([]byte, stamped.StampLen)}
	now := start
	for i := range int64(n) {
		intended := start + i*int64(gap)
		now = intended + i*int64(behind)
		sender.Published(sender.Stamp(0, payloads, intended, now), now)
		receiver.RecordBatch(payloads, now+100_000)
	}
	o := observe.Observed{Timeline: observe.Timeline{MeasureStart: start, DrainEnd: now + 200_000}}
	o.Machine.Noise = noise.Noise{Steal: new(0.0), CapacityNs: 1e9}
	o.Results.Pubs = &role.Result{Senders: []measure.SenderResult{sender.Result()}}
	o.Results.Subs = &role.Result{Receivers: []role.ReceiverResult{{ReceiverResult: receiver.Result()}}}
	return o
}

func TestRulesOfValidity(t *testing.T) {
	const ms = time.Millisecond
	open, overload := workload.Case{Rate: 1000}, workload.Case{Rate: 1000, Overload: true}
	for _, tt := range []struct {
		why             string
		c               workload.Case
		behind          time.Duration
		edit            func(*observe.Observed)
		reason, warning string // how the only one begins; "" for none
		failed          bool   // the record has an error
	}{
		{why: "on schedule", c: open},
		{why: "half the rate, and nothing blocked", c: open, behind: ms, reason: "generator-bound: only 500 of 1000"},
		{why: "half the rate, blocked", c: open, behind: ms, reason: "rate-not-achieved: only 500 of 1000",
			edit: func(o *observe.Observed) { o.Results.Pubs.BlockedNs = 1e9 }},
		{why: "overload is the point", c: overload, behind: ms, warning: "generator-bound"},
		{why: "the rate is kept, but late", c: open, behind: 15 * time.Microsecond, reason: "generator-bound: half of the messages"},
		{why: "never began", c: open, reason: "nothing was measured", edit: func(o *observe.Observed) { *o = observe.Observed{} }},
		{why: "a process died", c: open, reason: "it died", failed: true,
			edit: func(o *observe.Observed) {
				o.Aborted, o.Findings = true, finding.Findings{finding.CodeCrash.Reason("it died")}
			}},
		{why: "the system disconnected a client", c: open, reason: "too slow",
			edit: func(o *observe.Observed) {
				o.Aborted, o.ClientCutOff, o.Findings = true, true, finding.Findings{finding.CodeSubscriberEnded.Reason("too slow")}
			}},
	} {
		p, o := resolved(t, tt.c), ran(t, 1000, ms, tt.behind)
		p.Sizes.TraceEvery = -1
		if tt.edit != nil {
			tt.edit(&o)
		}
		out, err := judged(p, o)
		if err != nil {
			t.Fatal(err)
		}
		r := out.Record
		is := func(texts []string, want string) bool {
			return want == "" && len(texts) == 0 || want != "" && len(texts) == 1 && strings.HasPrefix(texts[0], want)
		}
		if !is(r.Reasons, tt.reason) || !is(r.Warnings, tt.warning) || r.Valid != (tt.reason == "") || (r.Error != nil) != tt.failed {
			t.Errorf("%s: valid %v, reasons %q, warnings %q, error %v", tt.why, r.Valid, r.Reasons, r.Warnings, r.Error != nil)
		}
		if again, err := judged(p, o); err != nil || !reflect.DeepEqual(again, out) {
			t.Errorf("%s: the same observations gave another record (%v)", tt.why, err)
		}
	}
}

// judged records and judges a trial, as the runner does.
func judged(p *runplan.Plan, o observe.Observed) (*recorder.Outcome, error) {
	out, evidence, err := recorder.Record(p, o)
	if err != nil {
		return nil, err
	}
	out.Record = Judge(out.Record, p, o, evidence).Onto(out.Record)
	return out, out.Trim()
}

// apply records the trial of j, and applies one rule to it.
func (j *judgement) apply(t *testing.T, rule func(*runrecord.Record)) *runrecord.Record {
	t.Helper()
	j.Build.Optimized = true
	out, evidence, err := recorder.Record(j.Plan, j.Observed)
	if err != nil {
		t.Fatal(err)
	}
	j.Evidence = evidence
	rule(out.Record)
	return out.Record
}
