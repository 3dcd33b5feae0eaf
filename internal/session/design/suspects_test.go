package design

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
	"felix/presets"
)

// laboratory runs investigate/suspects in simulated time. A trial takes its duration and half a second.
type laboratory struct {
	speed func(c *workload.PlannedCase) float64 // 1 is the usual; nil if all cases are equal
	edit  func(c *workload.PlannedCase, r *runrecord.Record)
	noise float64 // the standard deviation of the logarithm of a trial
	// moody gives the machine a slow state that comes and goes, and makes one trial in twenty wild.
	moody bool

	arm    *session.Arm
	random *rand.Rand
	slow   bool
	done   []session.Done
}

func (l *laboratory) open(t *testing.T, seed uint64, flags ...grid.Level) *laboratory {
	t.Helper()
	g, err := presets.Grid("investigate/suspects")
	if err == nil {
		err = g.Choose(grid.Choice{Flags: flags})
	}
	if err != nil {
		t.Fatal(err)
	}
	l.arm, l.random = &session.Arm{Grid: g}, rand.New(rand.NewPCG(seed, 7))
	return l
}

// run goes on with a new design, as a resumed session does.
func (l *laboratory) run(budget time.Duration) *effect.Investigation {
	g := l.arm.Grid
	planned := func(t session.Trial) *workload.PlannedCase {
		c := g.Cells[t.Case]
		if t.Sizes != nil {
			c.Sizes = *t.Sizes
		}
		return &c
	}
	takes := func(trials ...session.Trial) (sum time.Duration) {
		for _, t := range trials {
			if sum += planned(t).Sizes.Duration + time.Second/2; planned(t).Sizes.Duration == 0 {
				sum += 2 * time.Second
			}
		}
		return sum
	}
	d := &Suspects{
		Arm: l.arm, Trials: g.Trials, Retries: 2, Seed: l.random.Uint64(),
		HasTime: func(trials []session.Trial) bool { return takes(trials...) <= budget },
		Add: func(c workload.PlannedCase) bool {
			g.Cells = append(g.Cells, c)
			return true
		},
	}
	for t, more := d.Next(l.done); more; t, more = d.Next(l.done) {
		budget -= takes(t)
		l.done = append(l.done, session.Done{Trial: t, Record: l.measure(planned(t), t.Slot.Trial)})
	}
	return effect.Investigate(g, bycase.Group(session.RecordsOf(l.done)))
}

func (l *laboratory) measure(c *workload.PlannedCase, round int) *runrecord.Record {
	speed := math.Exp(l.noise * l.random.NormFloat64())
	if l.speed != nil {
		speed *= l.speed(c)
	}
	if l.moody {
		if l.slow = l.slow != (l.random.IntN(30) == 0); l.slow {
			speed *= 0.75
		}
		if l.random.IntN(20) == 0 {
			speed *= 0.6
		}
	}
	r := casetest.Record(c.Case, 200*speed)
	if !c.Case.MeasuresThroughput() {
		r = casetest.Latency(c.Case, 100/speed)
	}
	r.Trial, r.Case.Key = &round, c.Key()
	if l.edit != nil {
		l.edit(c, r)
	}
	return r
}

// speeds multiplies the speed of a case by the factors of the words in its key.
func speeds(factors map[string]float64) func(*workload.PlannedCase) float64 {
	return func(c *workload.PlannedCase) float64 {
		speed := 1.0
		for word := range strings.FieldsSeq(c.Key()) {
			if factor, ok := factors[word]; ok {
				speed *= factor
			}
		}
		return speed
	}
}

func changesWith(r *effect.Investigation, v contrast.Finding) (changes []string) {
	for _, row := range r.With(v) {
		changes = append(changes, strings.Join(row.Change, " "))
	}
	return changes
}

var withoutOffload = grid.Level{Factor: "transport.gso", Text: "off"}

func TestSuspectsAreDecided(t *testing.T) {
	for name, flags := range map[string][]grid.Level{"rate": {withoutOffload}, "latency": {withoutOffload, {Factor: "batch", Text: "1"}}} {
		l := laboratory{noise: 0.015, speed: speeds(map[string]float64{
			"transport.gso=off": 0.5, "procs=2": 1.3, "procs=1": 1.17, "topology=split": 1.04, "broker.core_shards=2": 0.7,
		})}
		r := l.open(t, 1, flags...).run(10 * time.Minute)
		if diff := cmp.Diff([]string{"transport.gso=off", "procs=2", "procs=1"}, changesWith(r, contrast.Better)); diff != "" {
			t.Fatalf("%s: levers (-want +got):\n%s", name, diff)
		}
		if open := changesWith(r, contrast.Unclear); open != nil || r.Relay.N != 5 || len(l.done) > 220 {
			t.Errorf("%s: %d trials, of which %d of the relay, leave %v open", name, len(l.done), r.Relay.N, open)
		}
		if both := r.Together; both.Levers != 2 || !both.Against.Enough || math.Abs(effect.Gain(both.Against)-2.6) > 0.1 {
			t.Errorf("%s: %d levers together gain %.2f, want 2 and 2.6", name, both.Levers, effect.Gain(both.Against))
		}
		if trials := len(l.done); l.run(time.Minute) != nil && len(l.done) != trials {
			t.Errorf("%s: a finished investigation goes on when it is resumed", name)
		}
	}
}

// The trial that has selected a lever has no part in its ratio, and alone makes no lever.
func TestSuspectsNeedFreshTrials(t *testing.T) {
	for later, want := range map[float64]contrast.Finding{1: contrast.Same, 1.3: contrast.Better} {
		looked := false
		l := laboratory{noise: 0.01, speed: func(c *workload.PlannedCase) float64 {
			if c.Name != "procs=2" {
				return 1
			}
			if !looked {
				looked = true
				return 3
			}
			return later
		}}
		r := l.open(t, 2).run(10 * time.Minute)
		row := r.Rows[slices.IndexFunc(r.Rows, func(row effect.Suspect) bool { return row.Change[0] == "procs=2" })]
		if row.Gains != want || row.Against.High > 1.08*later {
			t.Errorf("3, and then %v: %s at %s, want %s", later, row.Gains, row.Against, want)
		}
	}
}

func TestSuspectsNameTheUsersSettingWithinAMinute(t *testing.T) {
	for seed := range uint64(10) {
		l := laboratory{noise: 0.04, speed: speeds(map[string]float64{"transport.gso=off": 0.75})}
		if got := changesWith(l.open(t, seed, withoutOffload).run(time.Minute), contrast.Better); !slices.Equal(got, []string{"transport.gso=off"}) {
			t.Errorf("seed %d: the levers are %v", seed, got)
		}
	}
}

func TestSuspectsUnderBadConditions(t *testing.T) {
	l := laboratory{noise: 0.01, edit: func(c *workload.PlannedCase, r *runrecord.Record) {
		casetest.Threads(1)(r)
		needs := time.Second
		switch c.Name {
		case "streams=4":
			needs = 4 * time.Second
		case "topology=split":
			r.Invalidate(finding.CodeUndersized.Reason("planted"))
		case "broker.core_shards=2":
			casetest.Threads(2)(r)
		}
		if d := c.Sizes.Duration; 0 < d && d < needs {
			r.Invalidate(finding.CodeBufferAbsorbed.Reason("planted"))
		}
	}}
	l.open(t, 3).run(40 * time.Second)
	r := l.run(10 * time.Minute)

	tooBrief, ofSplit, remarks := map[string]int{}, 0, map[string]string{}
	for _, d := range l.done {
		if name := r.Grid.Cells[d.Case].Name; effect.TooBrief(d.Record) {
			tooBrief[name]++
		} else if name == "topology=split" {
			ofSplit++
		}
	}
	for _, row := range r.Rows {
		if text := row.Unvaried.Brief() + row.Obstacle; text != "" {
			remarks[row.Name] = text
		}
	}
	if diff := cmp.Diff(map[string]int{"suspect=none": 1, "streams=4": 2}, tooBrief); diff != "" {
		t.Errorf("trials that were too brief (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(map[string]string{"shards": "unequal server threads", "processes": "undersized"}, remarks); diff != "" {
		t.Errorf("remarks (-want +got):\n%s", diff)
	}
	if open := changesWith(r, contrast.Unclear); ofSplit != 3 || !slices.Equal(open, []string{"topology=split"}) {
		t.Errorf("%v are open, and the invalid one had %d trials, want 3", open, ofSplit)
	}
}

func TestSuspectsEndWithoutAValidCase(t *testing.T) {
	l := laboratory{edit: func(_ *workload.PlannedCase, r *runrecord.Record) {
		r.Invalidate(finding.CodeUndersized.Reason("planted"))
	}}
	if r := l.open(t, 4).run(time.Hour); r.Base.Invalid != 3 || len(r.With(contrast.Unclear)) != len(r.Rows) {
		t.Errorf("the case had %d trials, want 3; %d of %d suspects are open", r.Base.Invalid, len(r.With(contrast.Unclear)), len(r.Rows))
	}
}

// With equal arms in place of each suspect, at most one of ten investigations finds a lever.
func TestEqualSuspectsAreNoLevers(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const investigations = 20
	for name, world := range map[string]laboratory{"calm": {noise: 0.05}, "noisy": {noise: 0.15}, "moody": {noise: 0.05, moody: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fooled := 0
			for seed := range uint64(investigations) {
				l := world
				l.open(t, seed)
				if r := l.run(l.arm.Grid.Investigation.Budget); len(r.With(contrast.Better)) > 0 {
					fooled++
				}
			}
			t.Logf("%d of %d find a lever", fooled, investigations)
			if fooled > investigations/10 {
				t.Error("want at most one of ten")
			}
		})
	}
}
