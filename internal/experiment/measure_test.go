package experiment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/phrase"
	_ "felix/internal/testkit/hermetic"
)

func testArm(name string, cases int) *session.Arm {
	a := &session.Arm{Name: name, Grid: &grid.Grid{}}
	for i := range cases {
		c, _ := workload.Case{Payload: 64 + i}.Resolve()
		a.Grid.Cells = append(a.Grid.Cells, workload.PlannedCase{Name: fmt.Sprint(i), Case: c, Sizes: workload.Sizes{Total: 100}})
	}
	return a
}

// simulation measures in simulated time. A trial takes a second and is valid, unless the fields say otherwise.
type simulation struct {
	Plan
	done    []session.Done // as if they had been read
	kinds   []string       // of the first records; see recordOfKind
	trial   func(session.Trial) (*runrecord.Record, time.Duration)
	stopsAt int // the number of trials after which the user interrupts; 0 = never

	said []string
	took time.Duration
}

func (s *simulation) measure(t *testing.T, p Policy) (x *Experiment, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		x = New(s.Plan)
		x.session.Done, x.Stop, x.Say = slices.Clone(s.done), cli.Stops{Soft: ctx, Hard: t.Context()}, func(text string) { s.said = append(s.said, text) }
		x.Run = func(trial session.Trial) (*runrecord.Record, error) {
			ran := len(x.Done()) - len(s.done)
			r, takes := recordOfKind(append(s.kinds[min(ran, len(s.kinds)):], "valid")[0]), time.Second
			if s.trial != nil {
				r, takes = s.trial(trial)
			}
			if time.Sleep(takes); ran+1 == s.stopsAt {
				stop()
			}
			return r, nil
		}
		began := time.Now()
		err = x.Measure(p)
		s.took, x.Stop.Soft = time.Since(began), context.WithoutCancel(ctx)
	})
	return x, err
}

func (s *simulation) play(t *testing.T, p Policy) []session.Done {
	t.Helper()
	x, err := s.measure(t, p)
	if err != nil {
		t.Fatal(err)
	}
	return x.Done()
}

func planOf(arms ...*session.Arm) Plan {
	p := Plan{Config: session.Config{Arms: arms}}
	if len(arms) > 1 {
		p.Pairs = &Pairs{Arms: arms, Seed: 5}
	}
	return p
}

func recordOfKind(kind string) *runrecord.Record {
	failure := "it broke"
	r := &runrecord.Record{Valid: kind == "valid" || kind == "noisy"}
	r.Host.Noise = &runrecord.Noise{Grade: "quiet"}
	switch kind {
	case "noisy", "noisy, invalid":
		r.Host.Noise.Grade = "contaminated"
	case "failed":
		r.Error, r.Host.Noise = &failure, nil
	case "interrupted":
		r.Error, r.Interrupted = &failure, true
	}
	return r
}

func orderOf(done []session.Done) []string {
	return phrase.Each(done, func(d session.Done) string { return fmt.Sprint(d.Arm.Name, " ", d.GridCase().Name, " ", d.Slot.Trial) })
}

// A session may be stopped after any trial. The next invocation then runs the same trials in the same order.
func TestStoppedPoliciesGoOnAlike(t *testing.T) {
	kept := planOf(testArm("base", 3), testArm("head", 3))
	kept.Pairs.PerBlock = 2
	scouting := planOf(testArm("base", 4), testArm("head", 4))
	for _, a := range scouting.Arms {
		a.Grid.Cells[1].Scout, a.Grid.Cells[3].Scout = true, true
	}
	searches, searching := searchesOf(map[string]float64{"a": 3000, "b": 50_000})
	noisy := func(t session.Trial) (*runrecord.Record, time.Duration) {
		return recordOfKind(phrase.Either(t.Attempt <= (t.Case+t.Slot.Trial)%3, "noisy", "valid")), time.Second
	}
	for name, tt := range map[string]struct {
		simulation
		policy func() Policy
	}{
		"a grid":           {simulation{Plan: planOf(testArm("", 7))}, func() Policy { return &Repeats{Trials: 3, Seed: 42} }},
		"noisy trials":     {simulation{Plan: planOf(testArm("", 3)), trial: noisy}, func() Policy { return &Repeats{Trials: 3, RepeatNoisy: 2} }},
		"pairs":            {simulation{Plan: planOf(testArm("base", 2), testArm("head", 2))}, func() Policy { return Paired{Last: 4, Apart: true} }},
		"three arms":       {simulation{Plan: planOf(testArm("a", 2), testArm("b", 2), testArm("c", 2))}, func() Policy { return Paired{Last: 2, Apart: true} }},
		"servers are kept": {simulation{Plan: kept}, func() Policy { return Paired{Last: 4, Apart: true} }},
		"scouts":           {simulation{Plan: scouting}, func() Policy { return Paired{Last: 3, Apart: true} }},
		"searches":         {searching, func() Policy { return searches }},
	} {
		whole := tt.play(t, tt.policy())
		for n := 1; n < len(whole); n++ {
			first, second := tt.simulation, tt.simulation
			first.stopsAt = n
			if second.done = first.play(t, tt.policy()); len(second.done) != n {
				t.Fatalf("%s: %d trials, although it was stopped after %d", name, len(second.done), n)
			}
			if tt.Pairs != nil {
				torn := tt.Pairs.torn(second.done)
				if second.done = second.done[:n-len(torn)]; len(torn) != n%len(tt.Arms) {
					t.Fatalf("%s: after %d trials, %d are of torn pairs", name, n, len(torn))
				}
			}
			if diff := cmp.Diff(orderOf(whole), orderOf(second.play(t, tt.policy()))); diff != "" {
				t.Fatalf("%s, stopped after %d trials (-want +got):\n%s", name, n, diff)
			}
		}
	}
}

// Nothing begins that would end after the budget, nothing that fits is left out, and the cases keep equal numbers of trials.
func TestBudget(t *testing.T) {
	type outcome struct {
		Trials, Warnings, Stops int
		OutOfTime               bool
	}
	grid, pairs := planOf(testArm("", 3)), planOf(testArm("base", 1), testArm("head", 1))
	for _, tt := range []struct {
		plan   Plan
		policy Policy
		budget time.Duration
		want   outcome
	}{
		{grid, &Repeats{Trials: 5}, 0, outcome{Trials: 15}},
		{grid, &Repeats{Trials: 5}, 15 * time.Second, outcome{Trials: 15}},
		{grid, &Repeats{Trials: 5}, 15*time.Second - time.Millisecond, outcome{12, 1, 1, true}},
		{grid, &Repeats{Trials: 5}, 8 * time.Second, outcome{6, 1, 1, true}},
		{grid, &Repeats{Trials: 5}, 2500 * time.Millisecond, outcome{2, 1, 1, true}},
		{grid, &Repeats{Trials: 5}, time.Millisecond, outcome{0, 1, 1, true}},
		{pairs, Paired{Last: 4, Apart: true}, 10 * time.Second, outcome{Trials: 10}},
		{pairs, Paired{Last: 4, Apart: true}, 7 * time.Second, outcome{6, 1, 1, true}},
	} {
		s := simulation{Plan: tt.plan}
		s.Budget = tt.budget
		x, err := s.measure(t, tt.policy)
		said := strings.Join(s.said, "\n")
		got := outcome{len(x.Done()), strings.Count(said, "may be too short"), strings.Count(said, "stopping, because"), x.OutOfTime}
		if diff := cmp.Diff(tt.want, got); diff != "" || err != nil {
			t.Errorf("%T in %v: %v (-want +got):\n%s", tt.policy, tt.budget, err, diff)
		}
	}
}

// failing is a policy that fails once there are two trials.
type failing struct{ Policy }

var errPolicy = errors.New("the policy has failed")

func (f failing) Decide(x *Experiment) (Decision, error) {
	if len(x.Done()) == 2 {
		return Decision{}, errPolicy
	}
	return f.Policy.Decide(x)
}

func TestProgress(t *testing.T) {
	type seen struct {
		Event      Event
		Used, Left time.Duration
	}
	var got []seen
	s := simulation{Plan: planOf(testArm("", 1))}
	s.Watch = func(p Progress) { got = append(got, seen{p.Event, p.Used, p.Left}) }
	_, err := s.measure(t, failing{&Repeats{Trials: 3}})
	const second = time.Second
	want := []seen{{Ended, second, 2 * second}, {Judged, second, 2 * second}, {Running, second, 2 * second}, {Ended, 2 * second, second}, {Over, 2 * second, 0}}
	if diff := cmp.Diff(want, got[1:]); diff != "" || !errors.Is(err, errPolicy) { // the first estimate rests on no trial
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
