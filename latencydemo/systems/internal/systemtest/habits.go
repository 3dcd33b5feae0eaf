package systemtest

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/pause"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// Habit is something awkward that a sound server may do. Only Name and Start are needed.
type Habit struct {
	Name  string
	Start func(*testing.T) (addr string)      // starts a server for one run; clients use no TLS unless Edit sets tls
	Edit  func(*workload.Case)                // changes the case of each run; its SystemSet is not nil
	Want  func(*testing.T, *runrecord.Record) // checks more; --check and a refused run have no record

	Spec    func(*testing.T, *runplan.Spec) // changes the login, the stream or the sizes; it gets the t of Start
	Skips   func(*workload.Case) bool       // reports whether a run is left out
	Refuses func(*workload.Case) bool       // reports whether the server cannot run a case, which must then be a usage error

	judge func(*runrecord.Record) error // replaces the demand that everything is delivered
}

// Cross runs every kind of run that the system supports on a server with each habit. No run may blame the server, and each must
// deliver everything. The subtests are named HABIT/RUN.
func Cross(t *testing.T, system workload.System, habits ...Habit) {
	t.Helper()
	cross(t, system, habits, func(t *testing.T, _ string, err error) { t.Error(err) })
}

// Failures is Cross for a broken server. It returns what is wrong with each run that fails, by the name of the run.
func Failures(t *testing.T, system workload.System, broken Habit) map[string]error {
	t.Helper()
	var mu sync.Mutex
	failures := map[string]error{}
	cross(t, system, []Habit{broken}, func(_ *testing.T, run string, err error) {
		mu.Lock()
		defer mu.Unlock()
		failures[run] = err
	})
	return failures
}

// underWay limits the trials of all crossings. They mostly sleep, so t.Parallel would allow too few at once.
var underWay = make(chan struct{}, trialsAtOnce())

func trialsAtOnce() int {
	if racetest.Enabled { // the servers in this process would get too little CPU time to be sound
		return 6
	}
	return 32
}

func cross(t *testing.T, system workload.System, habits []Habit, failed func(t *testing.T, run string, err error)) {
	t.Helper()
	runs := runsOf(t, system)
	delays := pause.WatchDelays(now)
	defer delays.Stop()
	var running sync.WaitGroup
	defer running.Wait()
	for _, r := range runs {
		for _, h := range habits {
			r := r // each habit edits a copy
			r.c.SystemSet, r.delays = runplan.WithTLSOff(nil), delays
			if h.Edit != nil {
				h.Edit(&r.c)
			}
			if h.Skips != nil && h.Skips(&r.c) {
				continue
			}
			underWay <- struct{}{}
			running.Go(func() {
				defer func() { <-underWay }()
				t.Run(h.Name+"/"+r.name, func(t *testing.T) {
					if err := r.try(t, h); err != nil {
						failed(t, r.name, err)
					}
				})
			})
		}
	}
}

// run is a tiny trial of one kind.
type run struct {
	name      string
	c         workload.Case
	total     int64
	duration  time.Duration
	onlyCheck bool
	delays    *pause.DelayWatch // of this process, which other trials keep busy too; the record knows nothing of the machine
}

func now() int64 { return time.Now().UnixNano() }

const (
	tinyTotal = 20
	tinyRate  = 100
	tinyTime  = 200 * time.Millisecond
)

// runsOfKinds needs a row for each of workload.RunKinds.
var runsOfKinds = map[*workload.RunKind][]run{
	workload.LatencyRun: {
		{name: "check", onlyCheck: true},
		{name: "closed loop", total: tinyTotal},
		{name: "rate", c: workload.Case{Rate: tinyRate}, total: tinyTotal},
		{name: "several subscribers", c: workload.Case{Fanout: 2, Streams: 2, Publishers: 2}, total: tinyTotal},
		{name: "subjects", c: workload.Case{Subjects: 3}, total: tinyTotal},
		{name: "groups", c: workload.Case{GroupSize: 2}, total: tinyTotal},
		{
			name: "stall", duration: tinyTime,
			c: workload.Case{Rate: tinyRate, Overload: true, Stall: levels.Stalls{{At: tinyTime / 4, For: tinyTime / 2}}},
		},
	},
	workload.ThroughputRun: {{name: "saturating", c: workload.Case{Load: workload.LoadSaturate, Batch: 4}, total: 4 * tinyTotal}},
	workload.RampRun:       {{name: "ramp", c: workload.Case{Rate: tinyRate, Ramp: workload.Ramp(time.Second)}, duration: tinyTime}},
	workload.BacklogRun:    {{name: "backlog", c: workload.Case{Rate: tinyRate, Payload: 256, Backlog: 256 * tinyTotal}, duration: tinyTime}},
	workload.ConsumeRun:    {{name: "consuming alone", c: workload.Case{Payload: 256, Backlog: 256 * tinyTotal}}},
	workload.FaultRun:      {{name: "harmless fault", c: workload.Case{Rate: tinyRate / 5, Fault: workload.Fault{At: tinyTime, Run: "true"}}}},
	workload.AloneRun:      {{name: "no subscribers", c: workload.Case{NoSubscribers: true, Rate: tinyRate}, total: tinyTotal}},
	workload.ReplyRun: {
		{name: "replies", c: workload.Case{Reply: true, Publishers: 2, Fanout: 2}, total: tinyTotal},
		{name: "replies of a group", c: workload.Case{Reply: true, Rate: tinyRate, GroupSize: 2}, total: tinyTotal},
	},
	workload.StepsRun: {
		{name: "steps", c: workload.Case{RateProfile: workload.RateProfile{{Length: tinyTime / 2}, {Rate: 2 * tinyRate, Length: tinyTime / 2}}}, duration: tinyTime},
	},
	workload.IdleRun:    {{name: "idle connections", c: workload.Case{IdleConns: 3}, total: tinyTotal}},
	workload.ChurnRun:   {{name: "churn", c: workload.Case{Rate: tinyRate, Churn: 20}, total: tinyTotal}},
	workload.ConnectRun: {{name: "connect rate", c: workload.Case{Rate: tinyRate, ConnectRate: 20, IdleConns: 3}}},
}

// runsOf returns the runs that the traits of the system allow.
func runsOf(t *testing.T, system workload.System) (runs []run) {
	t.Helper()
	traits := system.Traits()
	for _, kind := range workload.RunKinds {
		if len(runsOfKinds[kind]) == 0 {
			t.Fatalf("runsOfKinds lacks the kind %q", kind.Name)
		}
		for _, r := range runsOfKinds[kind] {
			r.c.System, r.c.Topology, r.c.Awake = system, workload.TopologyExternal, workload.AwakeOff
			if traits.Check(&r.c) != nil || r.c.HasCrowd() && !traits.Crowds {
				continue
			}
			if c, err := r.c.Resolve(); err != nil || !slices.Contains(workload.KindsOf(&c), kind) {
				t.Fatalf("the run %q is not of the kind %q: %v", r.name, kind.Name, err)
			}
			runs = append(runs, r)
		}
	}
	return runs
}

// try returns what is wrong with the run on a server that has the habit.
func (r run) try(t *testing.T, h Habit) error {
	const patience = 20 * time.Second // only a failing test waits for so long
	spec := runplan.Spec{
		AllowUnchecked: true, // as in trialtest.Try

		Case:     r.c,
		Sizes:    runplan.Sizes{Total: r.total, Duration: r.duration, Warmup: 4, AllowUndersized: true, Seed: 7, IdleTimeout: patience},
		External: &runplan.External{Addr: h.Start(t), Stream: runplan.OwnStream},
		Stderr:   os.Stderr,
		// Watching the machine costs more than such a trial, and placing it would change this process under the other trials.
		SimulatedMachine: &runplan.SimulatedMachine{Gaps: func() []pause.Gap { return nil }},
	}
	if h.Spec != nil {
		h.Spec(t, &spec)
	}
	record, err := r.play(t, spec)
	if h.Refuses != nil && h.Refuses(&r.c) {
		if _, refused := errors.AsType[*cli.UsageError](err); !refused {
			return errors.Join(errors.New("want a usage error"), err)
		}
		return nil
	}
	if err != nil || r.onlyCheck {
		return err
	}
	if h.Want != nil {
		h.Want(t, record)
	}
	if h.judge != nil {
		return h.judge(record)
	}
	return judge(record)
}

// leastLate is for how long this process must have been late in all, after the warm-up of a run, to excuse its speed.
const leastLate = tinyTime / 20

// play returns the record of the run, without the findings that are excused.
func (r run) play(t *testing.T, spec runplan.Spec) (*runrecord.Record, error) {
	p, err := target.Resolve(spec)
	if err != nil {
		return nil, err
	}
	if r.onlyCheck {
		_, err := trial.Check(t.Context(), p)
		return nil, err
	}
	began := now()
	out, err := trial.Run(t.Context(), p)
	if err != nil {
		return nil, err
	}
	var late time.Duration
	for _, d := range r.delays.Since(max(began, out.Record.TimeZero.UnixNano())).Listed {
		late += time.Duration(d.TotalNs)
	}
	out.Record.SetFindings(slices.DeleteFunc(slices.Clone(out.Record.Findings), func(f finding.Finding) bool {
		return f.Code == finding.CodeRampTooShort || calm.OfSpeed(f) && late >= leastLate // a tiny ramp is meant to reach no limit
	}))
	return out.Record, nil
}

// judge returns an error unless the trial is valid, and every client has got what it came for.
func judge(r *runrecord.Record) error {
	var wrong []string
	for _, f := range r.AllFindings().Reasons() {
		wrong = append(wrong, fmt.Sprintf("%v, blamed on the %s: %s", f.Code, f.Blame, f.Text))
	}
	if len(wrong) > 0 {
		return fmt.Errorf("%s; warnings %q", strings.Join(wrong, "; "), r.Warnings)
	}
	got, want := r.Counts.Delivered, r.Counts.Expected
	if r.Case.Alone() {
		got, want = r.Completed(), r.Counts.Published
	}
	if want == 0 || got != want {
		return fmt.Errorf("%s %d of %d messages; warnings %q", r.Case.Outcome(), got, want, r.Warnings)
	}
	if !r.Case.HasCrowd() {
		return nil
	}
	if r.Crowd == nil || r.Crowd.Idle == nil && r.Crowd.Churn == nil {
		return errors.New("the record has no crowd")
	}
	for _, clients := range []*runrecord.Arrivals{r.Crowd.Idle, r.Crowd.Churn} {
		if clients != nil && (clients.Done == 0 || clients.Done != clients.Tried) {
			return fmt.Errorf("%d of %d clients of the crowd were served: %v", clients.Done, clients.Tried, clients.Failed)
		}
	}
	return nil
}
