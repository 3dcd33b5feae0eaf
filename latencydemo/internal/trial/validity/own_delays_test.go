package validity

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/host"
	"felix/internal/machine/noise"
	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

const pausedStart, pausedLength = 1030 * time.Millisecond, 4 * time.Second

// pauses are those of one process, at the end of each period. The zero value is a process that always runs.
type pauses struct {
	every, length time.Duration
	cause         pause.Cause
}

// runsAt returns the first time from at on at which the process runs.
func (p pauses) runsAt(at time.Duration) time.Duration {
	if p.every > 0 && at%p.every >= p.every-p.length {
		return at.Truncate(p.every) + p.every
	}
	return at
}

// seen returns what a pause.DelayWatch would report.
func (p pauses) seen() *pause.Delays {
	var d pause.Delays
	for due := pausedStart; due < pausedStart+pausedLength+p.length; due = p.runsAt(due) + pause.WakeEvery {
		if woke := p.runsAt(due); woke-due >= pause.MinDelay {
			d.Listed = append(d.Listed, pause.NewDelay(int64(due), int64(woke), p.cause))
		}
	}
	return &d
}

// pausedTrial is a trial whose processes pause.
type pausedTrial struct {
	rate             float64 // 0 for a closed loop
	pub, server, sub pauses
	distance         time.Duration // adds to every latency
	edit             func(*runplan.Plan, *observe.Observed)
}

func (x *pausedTrial) outcome(t *testing.T) *recorder.Outcome {
	t.Helper()
	const tag, hop = 7, 100 * time.Microsecond
	sender, senderErr := measure.NewSender(measure.SenderConfig{Tag: tag, Streams: 1})
	receiver, receiverErr := measure.NewReceiver(measure.ReceiverConfig{ID: "0.0", Tag: tag, Publishers: 1})
	if err := errors.Join(senderErr, receiverErr); err != nil {
		t.Fatal(err)
	}
	sender.Mark()
	receiver.Mark(int64(pausedStart))
	payloads := [][]byte{make([]byte, stamped.StampLen)}
	var received time.Duration
	for due := pausedStart; due < pausedStart+pausedLength; {
		sent := x.pub.runsAt(due)
		served := x.server.runsAt(x.pub.runsAt(sent+hop)) + x.distance
		acked := x.pub.runsAt(served + hop)
		received = x.sub.runsAt(max(served, received) + hop)
		batch := sender.Stamp(0, payloads, int64(due), int64(sent))
		sender.Published(batch, int64(sent))
		sender.Acked(batch, int64(acked))
		receiver.RecordBatch(payloads, int64(received))
		if x.rate > 0 {
			due += time.Duration(1e9 / x.rate)
		} else {
			due = acked
		}
	}
	o := observe.Observed{Timeline: observe.Timeline{MeasureStart: int64(pausedStart), DrainEnd: int64(received)}}
	o.Machine.Noise = noise.Noise{Steal: new(0.0), CapacityNs: 8e9}
	o.Results.Pubs = &role.Result{Senders: []measure.SenderResult{sender.Result()}}
	o.Results.Subs = &role.Result{Receivers: []role.ReceiverResult{{ReceiverResult: receiver.Result()}}}
	o.Processes = []role.ProcessResult{
		{Name: runplan.ProcessBroker, Usage: host.Usage{UserNs: new(int64(1e9)), SystemNs: new(int64)}},
		{Name: runplan.ProcessPublisher, Delays: x.pub.seen()},
		{Name: runplan.ProcessSubscriber, Delays: x.sub.seen()},
	}
	p := resolved(t, workload.Case{Rate: x.rate, Topology: workload.TopologySplit})
	p.Sizes.TraceEvery = -1
	if x.edit != nil {
		x.edit(p, &o)
	}
	out, err := judged(p, o)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestWhosePausesTheyAre(t *testing.T) {
	const ms = time.Millisecond
	long, once := pauses{900 * ms, 50 * ms, pause.Stopped}, pauses{3000 * ms, 12 * ms, pause.Stopped}
	short, crowded := pauses{97 * ms, 4 * ms, pause.Collecting}, pauses{900 * ms, 50 * ms, pause.Waiting}
	const tail = "p99 p99.9 max"
	for name, tt := range map[string]struct {
		trial pausedTrial
		want  string // the obscured percentiles
	}{
		"none":                              {pausedTrial{rate: 3000}, ""},
		"publisher, open":                   {pausedTrial{rate: 3000, pub: long}, tail},
		"subscriber, open":                  {pausedTrial{rate: 3000, sub: long}, tail},
		"publisher, closed":                 {pausedTrial{pub: long, distance: 60 * time.Microsecond}, "max"}, // some strike before the write
		"subscriber, closed":                {pausedTrial{sub: long}, tail},
		"most of the time":                  {pausedTrial{rate: 3000, sub: pauses{80 * ms, 50 * ms, pause.Busy}}, "p50 p90 " + tail},
		"behind a distance":                 {pausedTrial{rate: 3000, sub: long, distance: 40 * ms}, tail},
		"small beside the distance":         {pausedTrial{rate: 3000, sub: long, distance: 300 * ms}, ""},
		"server, open":                      {pausedTrial{rate: 3000, server: long}, ""},
		"server, closed":                    {pausedTrial{server: long}, ""},
		"server, beside short ones of ours": {pausedTrial{rate: 3000, server: long, pub: short, sub: short}, ""},
		"server, beside one equal of ours":  {pausedTrial{rate: 3000, server: long, sub: pauses{3100 * ms, 50 * ms, pause.Busy}}, ""},
		"a short tail of the server":        {pausedTrial{server: pauses{every: 9 * ms, length: 3 * ms}, pub: short}, "p99.9"}, // where both meet
		"a hiccup of an idle machine":       {pausedTrial{pub: once, server: once, sub: once}, ""},
		"the server takes the CPUs":         {pausedTrial{rate: 3000, sub: crowded}, ""},
		"other programs take the CPUs": {pausedTrial{rate: 3000, sub: crowded, edit: func(_ *runplan.Plan, o *observe.Observed) {
			o.Machine.Noise.BusyNs = 4e9
		}}, tail},
		"a remote server takes no CPUs": {pausedTrial{rate: 3000, sub: crowded, edit: func(_ *runplan.Plan, o *observe.Observed) {
			o.Processes[0].Usage = host.Usage{}
		}}, tail},
		"of a process without messages": {pausedTrial{rate: 3000, server: long, edit: func(_ *runplan.Plan, o *observe.Observed) {
			o.Processes = append(o.Processes, role.ProcessResult{Name: runplan.ProcessRunner, Delays: long.seen()})
		}}, ""},
		"too many to list": {pausedTrial{rate: 3000, sub: long, edit: func(_ *runplan.Plan, o *observe.Observed) {
			o.Processes[2].Delays = &pause.Delays{Summed: []pause.Delay{
				{From: o.MeasureStart, To: o.DrainEnd, Cause: pause.Busy, Count: 4, Wakeups: 4, TotalNs: 200e6, LongestNs: 50e6},
			}}
		}}, tail},
	} {
		t.Run(name, func(t *testing.T) {
			r := tt.trial.outcome(t).Record
			if got := strings.Join(obscuredLabels("", r.OwnDelays.EndToEnd), " "); got != tt.want {
				t.Errorf("obscured: %q, want %q: %+v", got, tt.want, r.OwnDelays.EndToEnd)
			}
			if !r.Valid || r.Has(finding.CodeOwnDelays) != (tt.want != "") {
				t.Errorf("reasons %q, warnings %q", r.Reasons, r.Warnings)
			}
			if tt.trial.pub == (pauses{}) && r.OwnDelays.AckRTT != nil {
				t.Errorf("acks %+v, but the publisher was on time", r.OwnDelays.AckRTT)
			}
		})
	}
}

func TestPausesOfASharedProcessBlameNeitherSide(t *testing.T) {
	all := pauses{900 * time.Millisecond, 50 * time.Millisecond, pause.Collecting}
	x := pausedTrial{rate: 3000, pub: all, server: all, sub: all, edit: func(p *runplan.Plan, o *observe.Observed) {
		p.Case.Topology = workload.TopologyInprocess
		o.Processes = []role.ProcessResult{{Name: p.RunnerName(), Delays: all.seen()}}
	}}
	r := x.outcome(t).Record
	if label, _ := r.OwnDelays.LowestObscured(); label != "p99" || !r.Has(finding.CodeSharedDelays) || r.Has(finding.CodeOwnDelays) {
		t.Errorf("%+v, warnings %q", r.OwnDelays, r.Warnings)
	}
}

func TestDelaysAreStoredWithTheirTimes(t *testing.T) {
	x := pausedTrial{rate: 1000, sub: pauses{200 * time.Millisecond, 50 * time.Millisecond, pause.Busy}}
	out := x.outcome(t)
	p := out.Record.OwnDelays.Processes[1]
	first := runrecord.OwnDelay{AtNs: 120e6, Ns: 50e6, Cause: "busy"}
	if p.Count != 20 || p.NsByCause["busy"] != 1e9 || len(p.Longest) != 10 || p.Longest[0] != first {
		t.Errorf("%+v, want 20 delays from %+v on", p, first)
	}
	if n := strings.Count(string(out.Extras[runrecord.OwnDelaysFile]), "at_ns"); n != 20 {
		t.Errorf("the file has %d delays, want 20", n)
	}
}

func TestRecordHasTheEpisodesOfAPausedPublisher(t *testing.T) {
	x := pausedTrial{rate: 1000, pub: pauses{every: 400 * time.Millisecond, length: 50 * time.Millisecond, cause: pause.Stopped}}
	out := x.outcome(t)
	r := out.Record
	if file := out.Extras[runrecord.EpisodesFile]; len(r.Episodes) != 10 || r.EpisodeTotals.Count != 10 || file != nil {
		t.Fatalf("%d episodes, totals %+v and the file %q, want 10 and no need for a file", len(r.Episodes), r.EpisodeTotals, file)
	}
	for _, e := range r.Episodes {
		began := (pausedStart + time.Duration(e.AtNs)) % x.pub.every
		if e.Cause != runrecord.EpisodeBench || began.Round(10*time.Millisecond) != x.pub.every-x.pub.length ||
			e.Time.Sub(r.TimeZero) != time.Duration(e.AtNs) || time.Duration(e.PeriodNs).Round(time.Millisecond) != x.pub.every {
			t.Errorf("%+v", e)
		}
	}
	if !slices.ContainsFunc(r.Intervals, func(iv runrecord.Interval) bool { return *iv.MaxNs > int64(x.pub.length) }) {
		t.Error("no interval has the maximum")
	}
}
