package verdict

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/secret"
)

// AAResult is the result of an A/A run, which checks the regression gate itself. Base and head are
// the same build, so every failed gate is a false alarm.
type AAResult struct {
	Gates      []Verdict `json:"gates"`       // consecutive gates, each on separate pairs of trials
	Judged     int       `json:"judged"`      // number of gates whose outcome is not CannotJudge
	FalseFails int       `json:"false_fails"` // number of gates that failed
	Rate       Rate      `json:"rate"`        // FalseFails / Judged, with its exact 95 % confidence interval

	// Floors holds the measured noise of all pairs, one entry per case and metric. Without noise, each ratio would be 1.
	Floors []MetricResult `json:"floors"`
	// Slots compares, for each of Floors, the trial that came second in its pair with the one that came first.
	Slots []MetricResult `json:"slots"`
	// NoiseFloor holds the same noise in the form that Spec.NoiseFloor takes: the SD of each entry, and
	// for each metric its largest SD.
	NoiseFloor NoiseFloor `json:"noise_floor"`

	Outcome Outcome  `json:"outcome"` // fail if any gate failed, pass if all passed
	Reasons []Reason `json:"reasons"`
	Faults  Faults   `json:"faults,omitempty"` // of all pairs, also those of no gate
}

// ExitCode returns the process exit code for r.Outcome. The policy p cannot pass a build with a fault, on whichever side.
func (r *AAResult) ExitCode(p OnInconclusive) int {
	if len(r.Faults) > 0 && p == PassInconclusive {
		p = Neutral
	}
	return p.ExitCode(r.Outcome, nil)
}

// addFaults keeps a build with a fault from passing. Base is that build too, so nothing is mended.
func (r *AAResult) addFaults(faults Faults) {
	var first []Reason
	for _, f := range faults {
		first = append(first, f.reason(CodeFault))
	}
	r.Reasons = append(first, slices.DeleteFunc(r.Reasons, func(reason Reason) bool { return reason.Code == CodeFault && reason.Case != "" })...)
	if r.Faults = faults; len(faults) > 0 && r.Outcome == Pass {
		r.Outcome = Inconclusive
	}
}

// slotEffect estimates the effect of the order on a metric. Trials that take turns are recorded in the order of their turns.
func (s *Spec) slotEffect(e *examinedCase, m runrecord.Metric) MetricResult {
	values := pairedValues{caseName: e.paired.Name, metric: m}
	for _, p := range e.validPairs {
		first, second := p.Base, p.Head
		if first.Order == nil || second.Order == nil {
			continue
		}
		if *second.Order < *first.Order {
			first, second = second, first
		}
		values.Add(pairing.Value{Figure: m.Judged(first)}, pairing.Value{Figure: m.Judged(second)})
	}
	r := values.untestedResult()
	r.Cell = r.finalSample().At(compare.Level{Within: s.Alpha, Risk: s.Alpha / 2})
	return r
}

// ForAA returns the rules by which a build is compared with itself.
func (s Spec) ForAA() Spec {
	s.NoiseFloor = nil // AA measures a new floor
	s.Waivers = nil    // nothing got worse
	s.Limits = nil     // a broken limit is no false alarm
	return s
}

// AA measures the noise on this machine and how often the gate raises a false alarm. Base and head of
// every pair must be the same build.
//
// With repeat, it runs one gate after the other on the pairs, each for as long as it would have measured. The pairs that are left
// over still count towards the noise. Otherwise, or if the first gate would have needed more, all pairs make one gate.
func AA(spec Spec, cases []pairing.PairedCase, repeat bool) AAResult {
	spec = spec.ForAA()
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return AAResult{Outcome: CannotJudge, Reasons: v.Reasons}
	}
	r := AAResult{NoiseFloor: NoiseFloor{}}
	for rest := cases; repeat; {
		if v, rest = Replay(spec, rest); v.Outcome == Continue {
			break
		}
		r.Gates, repeat = append(r.Gates, v), v.Outcome != CannotJudge && v.Pairs > 0
	}
	if len(r.Gates) == 0 {
		r.Gates = append(r.Gates, Gate(spec, cases))
	}
	r.countOutcomes()
	r.addFaults(findFaults(&resolved, cases, r.Outcome))
	r.measureNoise(&resolved, cases)
	return r
}

// Replay gives a gate the pairs that it wants, a stint at a time, as a session would. It returns the verdict and the pairs that
// are left. The outcome is Continue if they have run out.
func Replay(spec Spec, cases []pairing.PairedCase) (v Verdict, rest []pairing.PairedCase) {
	taken, rest := slices.Clone(cases), slices.Clone(cases)
	for i := range cases {
		taken[i].Pairs = nil
		rest[i].Pairs = slices.DeleteFunc(slices.Clone(cases[i].Pairs), func(p pairing.Pair) bool { return p.Discarded || !p.IsWhole() })
		if !spec.OnlyScouts(&cases[i].Case) || len(cases) == spec.longCases() {
			v.Wanted = append(v.Wanted, cases[i].Name)
		}
	}
	for v.Outcome = Continue; v.Outcome == Continue; v = Next(spec, taken) {
		for i := range rest {
			left := rest[i].Pairs
			if !slices.Contains(v.Wanted, rest[i].Name) {
				continue
			}
			if len(left) == 0 {
				return v, nil
			}
			n := 1
			for n < len(left) && left[n].Head.ServerID != "" && left[n].Head.ServerID == left[0].Head.ServerID {
				n++
			}
			taken[i].Pairs, rest[i].Pairs = append(taken[i].Pairs, left[:n]...), left[n:]
		}
	}
	return v, rest
}

// countOutcomes tallies the outcomes of the gates and derives the overall outcome.
func (r *AAResult) countOutcomes() {
	var passed, unjudged int
	for i := range r.Gates {
		gate := &r.Gates[i]
		switch gate.Outcome {
		case Pass:
			passed++
		case Fail:
			r.FalseFails++
		case CannotJudge:
			unjudged++
			r.Reasons = append(r.Reasons, gate.Reasons...)
		default: // inconclusive
			r.Reasons = append(r.Reasons, gate.Reasons...)
		}
	}
	r.Judged = len(r.Gates) - unjudged
	rate := stat.ClopperPearson(r.FalseFails, r.Judged, stat.Confidence)
	r.Rate = Rate{Share: Number(rate.Share), Low: Number(rate.Low), High: Number(rate.High)}

	switch {
	case r.FalseFails > 0:
		r.Outcome = Fail
		r.Reasons = append(r.Reasons, Reason{}.Saying(
			"%d of %d gates failed although base and head are the same build", r.FalseFails, r.Judged))
	case unjudged > 0: // no gate failed, but one that could not be judged might have
		r.Outcome = CannotJudge
	case passed == len(r.Gates):
		r.Outcome = Pass
	default:
		r.Outcome = Inconclusive
	}
}

// measureNoise fills r.Floors and r.NoiseFloor from all pairs. The intervals are those of one gate on all of them.
func (r *AAResult) measureNoise(s *Spec, cases []pairing.PairedCase) {
	whole := Gate(*s, cases)
	figures := whole.Figures()
	for i := range cases {
		examined := s.examine(&cases[i])
		if examined.scouted { // it has further pairs only if the first was far off
			continue
		}
		for _, metric := range examined.gated {
			values := valuesOf(&examined, metric)
			m := values.untestedResult()
			if judged := Find(figures, m.Case, metric); judged != nil {
				m = *judged
			}
			sd := float64(m.SD)
			r.Floors, r.Slots = append(r.Floors, m), append(r.Slots, s.slotEffect(&examined, metric))
			if math.IsNaN(sd) { // fewer than two pairs
				continue
			}
			r.NoiseFloor[CaseMetric(values.caseName, metric)] = sd
			r.NoiseFloor[string(metric)] = max(sd, r.NoiseFloor[string(metric)])
		}
	}
}

// NoiseFloor records how much each metric varies on this machine without any code change. Values are
// standard deviations of log(head/base) in an A/A run, where base and head are the same code.
//
// A key is either a CaseMetric name, for one case, or a bare metric name, which applies to all
// other cases.
type NoiseFloor map[string]float64

// CaseMetric returns the name of a metric in a case, for messages and as a key.
func CaseMetric(caseName string, m runrecord.Metric) string { return caseName + ": " + string(m) }

// sealCaseMetric is secret.Key for the name of a case, which a metric may follow.
func sealCaseMetric(name string) string {
	if at := strings.LastIndex(name, ": "); at >= 0 {
		return secret.Key(name[:at]) + name[at:]
	}
	return secret.Key(name)
}

// Sealed returns a copy of f in which no name of a case spells out a command.
func (f NoiseFloor) Sealed() NoiseFloor {
	sealed := maps.Clone(f)
	for name, sd := range f {
		delete(sealed, name)
		sealed[sealCaseMetric(name)] = sd
	}
	return sealed
}

// At returns the noise floor of a metric in a case, or 0 if it is unknown.
func (f NoiseFloor) At(caseName string, m runrecord.Metric) float64 {
	if sd, ok := f[CaseMetric(caseName, m)]; ok {
		return sd
	}
	return f[string(m)]
}

func (f NoiseFloor) check() error {
	for key, sd := range f {
		if sd < 0 || math.IsNaN(sd) || math.IsInf(sd, 0) {
			return fmt.Errorf("noise floor of %s: %v: want a standard deviation, 0 or more", key, sd)
		}
	}
	return nil
}

// Rate is a fraction of gates with its exact 95 % confidence interval.
type Rate struct {
	Share Number `json:"share"`
	Low   Number `json:"low"`
	High  Number `json:"high"`
}
