package experiment

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
	"felix/presets"
)

// laboratory runs investigate/suspects in simulated time. A trial takes 1.2 s, unless takes says otherwise.
type laboratory struct {
	speed func(c *workload.PlannedCase) float64 // 1 is the usual; nil if all cases are equal
	edit  func(c *workload.PlannedCase, r *runrecord.Record)
	noise float64 // the standard deviation of the logarithm of a trial
	// moody gives the machine a slow state that comes and goes, and makes one trial in twenty wild.
	moody   bool
	refuses func(c *workload.PlannedCase) bool
	takes   func(workload.Sizes) time.Duration

	t      *testing.T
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
	g.Investigation.Retries = 2
	l.t, l.arm, l.random = t, &session.Arm{Name: pairing.Head, Grid: g}, rand.New(rand.NewPCG(seed, 7))
	return l
}

// run goes on with a new policy, as a resumed session does.
func (l *laboratory) run(budget time.Duration) *suspect.Investigation {
	trialTime := func(t session.Trial) time.Duration {
		if l.takes == nil {
			return 1200 * time.Millisecond
		}
		return l.takes(optional.Or(t.Sizes, t.Arm.Grid.Cells[t.Case].Sizes))
	}
	g, base := l.arm.Grid, &session.Arm{Name: pairing.Base, Grid: &grid.Grid{}}
	d := &Suspects{
		Head: l.arm, Base: base, Pairs: g.Trials, Seed: l.random.Uint64(),
		Admit: func(c workload.PlannedCase) (int, bool, error) {
			if l.refuses != nil && l.refuses(&c) {
				g.Investigation.Refused = append(g.Investigation.Refused, c.Key())
				return 0, false, nil
			}
			if g.CellOf(c.Key()) < 0 {
				g.Cells = append(g.Cells, c)
			}
			return g.CellOf(c.Key()), true, nil
		},
	}
	s := simulation{Plan: Plan{Config: session.Config{Arms: []*session.Arm{l.arm, base}}, Budget: budget}, done: l.done}
	s.trial = func(t session.Trial) (*runrecord.Record, time.Duration) {
		r := l.measure(t.GridCase(), t.Slot.Trial)
		r.Arm, r.Pair = &t.Arm.Name, &t.Pair
		return r, trialTime(t)
	}
	l.done = s.play(l.t, d)
	return suspect.Investigate(g, session.RecordsOf(l.done))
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

func changesWith(r *suspect.Investigation, v suspect.Verdict) (changes []string) {
	for _, row := range r.With(v) {
		changes = append(changes, strings.Join(phrase.Each(row.Suspects, func(s grid.Suspect) string { return strings.Join(s.Change, " ") }), " "))
	}
	return changes
}

func flags(words ...string) (levels []grid.Level) {
	for _, word := range words {
		factor, text, _ := strings.Cut(word, "=")
		levels = append(levels, grid.Level{Factor: factor, Text: text})
	}
	return levels
}

func TestSuspectsAreDecided(t *testing.T) {
	racetest.Heavy(t)
	for _, batch := range []string{"batch=64", "batch=1"} {
		l := laboratory{noise: 0.015, speed: speeds(map[string]float64{
			"transport.gso=off": 0.5, "procs=2": 1.3, "broker.log_capacity=16": 1.2, "topology=split": 1.02, "broker.core_shards=2": 0.6,
		})}
		r := l.open(t, 1, flags("payload=4096", batch, "transport.gso=off")...).run(10 * time.Minute)
		got := [][]string{changesWith(r, suspect.Lever), changesWith(r, suspect.Harms), changesWith(r, suspect.Open)}
		want := [][]string{{"transport.gso=off", "procs=2", "broker.log_capacity=16"}, {"broker.core_shards=2"}, nil}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("%s: levers, harms and what is open (-want +got):\n%s", batch, diff)
		}
		if r.Relay.Against.Pairs != 6 || len(l.done) > 240 {
			t.Errorf("%s: %d trials, and %d pairs of the relay", batch, len(l.done), r.Relay.Against.Pairs)
		}
		if all := r.Together; len(all.Suspects) != 3 || !all.Against.Enough || math.Abs(suspect.Gain(all.Against)-3.12) > 0.1 {
			t.Errorf("%s: %d levers together gain %.2f, want 3 and 3.12", batch, len(all.Suspects), suspect.Gain(all.Against))
		}
		if trials := len(l.done); l.run(time.Minute) != nil && len(l.done) != trials {
			t.Errorf("%s: a finished investigation goes on when it is resumed", batch)
		}
	}
}

func TestSuspectsNameTheUsersSettings(t *testing.T) {
	racetest.Heavy(t)
	const small, smaller = "transport.conn_recv_window=768KiB", "transport.stream_recv_window=512KiB"
	has := func(c *workload.PlannedCase, word string) bool { return slices.Contains(strings.Fields(c.Key()), word) }
	for name, tt := range map[string]struct {
		laboratory
		set  []string
		want string
	}{
		"one of four": {
			laboratory{speed: speeds(map[string]float64{"transport.gso=off": 0.75})},
			[]string{"broker.log_capacity=8", "transport.gro=off", "transport.gso=off", "transport.packet_size=1300"}, "transport.gso=off",
		},
		"two that are valid only together": {
			laboratory{
				speed:   speeds(map[string]float64{smaller: 0.75}),
				refuses: func(c *workload.PlannedCase) bool { return has(c, small) && !has(c, smaller) },
			},
			[]string{small, smaller}, small + " " + smaller,
		},
		"one that slices cancel": {
			laboratory{speed: func(c *workload.PlannedCase) float64 {
				if has(c, "load=flood") && has(c, "client.publish_inflight_bytes=1GiB") {
					return 0.75
				}
				return 1
			}},
			[]string{"client.publish_inflight_bytes=1GiB"}, "client.publish_inflight_bytes=1GiB",
		},
	} {
		for seed := range uint64(3) {
			l := tt.laboratory
			l.noise = 0.03
			r := l.open(t, seed, flags(append([]string{"payload=4096", "batch=64"}, tt.set...)...)...).run(150 * time.Second)
			if got := changesWith(r, suspect.Lever); len(got) == 0 || got[0] != tt.want {
				t.Errorf("%s, seed %d: the levers are %q", name, seed, got)
			}
		}
	}
}

// Behind a link, a trial of automatic length takes 24 s.
func TestSuspectsBehindALink(t *testing.T) {
	const small = "transport.stream_recv_window=128KiB"
	type outcome struct {
		Levers      []string
		Leads       bool
		Long, Short int // trials
	}
	for name, tt := range map[string]struct {
		load        string
		long, short float64 // the gain without the small window
		budget      time.Duration
		want        outcome
	}{
		"short pairs prove the leader":       {"flood", 7, 30, 115 * time.Second, outcome{[]string{small}, false, 3, 8}},
		"likewise at --rate max":             {"saturate", 7, 30, 115 * time.Second, outcome{[]string{small}, false, 3, 8}},
		"the budget ends before that":        {"flood", 7, 30, 90 * time.Second, outcome{nil, true, 3, 2}},
		"short pairs do not rule it out":     {"flood", 7, 1, 330 * time.Second, outcome{[]string{small}, false, 13, 2}},
		"a gain only at the start is no use": {"flood", 1, 30, 130 * time.Second, outcome{nil, false, 5, 0}},
	} {
		var got outcome
		l := laboratory{noise: 0.02}
		l.takes = func(z workload.Sizes) time.Duration {
			if z.Duration == 0 {
				return 24 * time.Second
			}
			return z.WarmupTime + z.Duration + time.Second
		}
		l.speed = func(c *workload.PlannedCase) float64 {
			gain, count := tt.long, &got.Long
			if c.Sizes.Duration > 0 {
				gain, count = tt.short, &got.Short
			}
			*count++
			return speeds(map[string]float64{small: 1 / gain})(c)
		}
		r := l.open(t, 5, flags("payload=4096", "batch=64", "link=rtt=50ms", "load="+tt.load, small)...).run(tt.budget)
		got.Levers, got.Leads = changesWith(r, suspect.Lever), r.Rows[0].Leads()
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestSuspectsHaveALeverForTheTail(t *testing.T) {
	l := laboratory{noise: 0.02, edit: func(c *workload.PlannedCase, r *runrecord.Record) {
		if c.Level("broker.log_capacity") == "16" {
			*r.Latency.EndToEnd.P99Ns /= 2
		}
	}}
	r := l.open(t, 2, flags("batch=1")...).run(10 * time.Minute)
	if first := r.Rows[0]; first.Name() != "replay ring" || !first.TailLever || first.Verdict != suspect.RuledOut || r.Rows[1].TailLever {
		t.Errorf("the first row is %s, with p50 %s and p99 %s", first.Name(), first.Against, first.Tail)
	}
}

func TestSuspectsUnderBadConditions(t *testing.T) {
	l := laboratory{noise: 0.01, speed: speeds(map[string]float64{"batch=256": 5}), edit: func(c *workload.PlannedCase, r *runrecord.Record) {
		casetest.Threads(1)(r)
		switch {
		case c.Case.Load == workload.LoadFlood && c.Sizes.Duration > 0:
			t.Errorf("%s floods for only %v", c.Name, c.Sizes.Duration)
		case c.Level("topology") == "split":
			r.Invalidate(finding.CodeBufferAbsorbed.Reason("planted"))
		case c.Case.Batch == 256: // as --allow-undersized leaves it
			r.SizeGrade = string(runsize.GradeUndersized)
		case c.Level("broker.core_shards") == "2":
			casetest.Threads(2)(r)
		}
	}}
	l.open(t, 3).run(40 * time.Second)
	r := l.run(10 * time.Minute)

	remarks, tried := map[string]string{}, map[string]int{}
	for _, row := range r.Rows {
		if text := row.Unvaried.Brief() + row.Obstacle; text != "" {
			remarks[row.Name()] = text
		}
		if row.Verdict != suspect.RuledOut {
			tried[row.Name()] = row.Tried
		}
	}
	if diff := cmp.Diff(map[string]string{"shards": "unequal server threads", "processes": "buffer-absorbed", "batches": "undersized"}, remarks); diff != "" {
		t.Errorf("remarks (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(map[string]int{"processes": 3, "batches": 3}, tried); diff != "" || r.Count(suspect.Open) != 2 {
		t.Errorf("%d are open; the pairs of those that are not ruled out (-want +got):\n%s", r.Count(suspect.Open), diff)
	}
}

func TestSuspectsEndWithoutAValidCase(t *testing.T) {
	l := laboratory{edit: func(_ *workload.PlannedCase, r *runrecord.Record) {
		r.Invalidate(finding.CodeUndersized.Reason("planted"))
	}}
	if r := l.open(t, 4).run(time.Hour); r.Base.Invalid != 3 || len(r.With(suspect.Open)) != len(r.Rows) {
		t.Errorf("the case had %d trials, want 3; %d of %d rows are open", r.Base.Invalid, len(r.With(suspect.Open)), len(r.Rows))
	}
}

// With equal arms in place of each suspect, at most one of twenty investigations finds a lever. A true gain of 10 %, of a suspect
// in a group or alone, is ruled out in at most one of twenty.
func TestSuspectsKeepTheirRisks(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const investigations, budget = 60, 10 * time.Minute
	gaining := []string{"broker.log_capacity=16", "procs=2"}
	for name, world := range map[string]laboratory{"calm": {noise: 0.03}, "noisy": {noise: 0.1}, "moody": {noise: 0.05, moody: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fooled, missed := 0, 0
			for seed := range uint64(investigations) {
				batch := flags("payload=4096", []string{"batch=64", "batch=1"}[seed%2])
				equal, unequal := world, world
				if first := equal.open(t, seed, batch...).run(budget).Rows[0]; first.Verdict == suspect.Lever || first.TailLever {
					fooled++
				}
				unequal.speed = speeds(map[string]float64{gaining[0]: suspect.LeastGain, gaining[1]: suspect.LeastGain})
				r := unequal.open(t, investigations+seed, batch...).run(budget)
				for _, change := range changesWith(r, suspect.RuledOut) {
					if strings.Contains(change, gaining[0]) || change == gaining[1] {
						missed++
					}
				}
			}
			t.Logf("%d of %d find a false lever, and %d of %d true gains are ruled out", fooled, investigations, missed, len(gaining)*investigations)
			if fooled > investigations/20 || missed > len(gaining)*investigations/20 {
				t.Error("want at most one of twenty")
			}
		})
	}
}
