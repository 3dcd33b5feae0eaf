package verdict

import (
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/small/enum"
)

// A sweep measures commits of a range as the arms of one session. Its verdict is that of the gate for the last commit against the
// first. The commits between them only tell how the change came about.

// SweptCommit is an arm of a sweep.
type SweptCommit struct {
	Arm      string
	Position int // in the range, of which a sweep may leave commits out
}

// Sweep holds what the commits between the ends add to the verdict.
type Sweep struct {
	Courses  []Course `json:"courses"`            // by case and judged metric
	Problems []Reason `json:"problems,omitempty"` // of commits between the ends: their faults, or why they have no figures
}

// Course follows one metric of one case through the commits.
type Course struct {
	Points []Change `json:"points"` // each later commit against the first
	Shape  Shape    `json:"shape"`
	Steps  []Change `json:"steps,omitempty"` // with ShapeStep

	rounds int
}

// Total returns the change from the first commit to the last.
func (c *Course) Total() *Change { return &c.Points[len(c.Points)-1] }

// Change compares two commits in all their rounds. Its result has no p-values, and its tests are corrected for the commits.
type Change struct {
	From   string       `json:"from"`
	To     string       `json:"to"`
	Result MetricResult `json:"result"`
}

// Shape says how a metric got from the first commit to the last.
type Shape uint8

const (
	ShapeNone    Shape = iota // the ends do not differ significantly
	ShapeStep                 // two neighbours differ by significantly more than the limit of findShape
	ShapeSlope                // all neighbours differ by significantly less
	ShapeUnclear              // neither is significant
)

var shapeTexts = enum.Names[Shape]{"none", "step", "slope", "unclear"}

func (s Shape) String() string { return shapeTexts.Name(s) }

func (s Shape) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *Shape) UnmarshalText(text []byte) error {
	return shapeTexts.SetField("shape", s, string(text))
}

// Ends reduces the cases of a sweep to the input of its gate.
func Ends(commits []SweptCommit, cases []pairing.ArmCase) []pairing.PairedCase {
	return pairing.Between(cases, commits[0].Arm, commits[len(commits)-1].Arm)
}

// Follow follows the judged metrics through two or more commits, oldest first.
func Follow(spec Spec, commits []SweptCommit, cases []pairing.ArmCase) (w Sweep) {
	s, err := spec.Resolve()
	if err != nil { // the gate says so
		return w
	}
	first, last := commits[0].Arm, len(commits)-1
	compared := commits[:1:1]
	for i := 1; i <= last; i++ {
		paired := pairing.Between(cases, first, commits[i].Arm)
		var v Verdict
		if !v.checkComparable(&s, examineAll(&s, paired)) {
			compared = append(compared, commits[i])
		} else if i == last { // the gate says why
			return w
		}
		if i < last {
			_, faults := findFaults(&s, paired, Continue).overrule(Continue, nil)
			for _, e := range examineAll(&s, paired) { // or nothing would say why a commit has no figures
				if len(faults) == 0 && s.exceedsMaxDropped(e.drops.Dropped, len(e.pairs)) {
					v.Reasons = append(v.Reasons, s.tooManyDropped(&e))
				}
			}
			w.Problems = append(w.Problems, betweenArms(first, commits[i].Arm, append(faults, v.Reasons...))...)
		}
	}
	for i := range cases {
		ends, quiet := s.examine(&Ends(commits, cases[i:i+1])[0]), judge{spec: &s} // the gate reports what is missing
		followed := slices.Clone(ends.gated)
		for _, r := range s.testWatched(&ends) {
			followed = append(followed, r.Metric)
		}
		for _, m := range followed {
			if total := valuesOf(&ends, m); quiet.isJudgeable(&ends, &total) {
				c := follow(&s, &total, compared, &cases[i])
				c.rounds = len(ends.pairs)
				w.Courses = append(w.Courses, c)
			}
		}
	}
	return w
}

func examineAll(s *Spec, cases []pairing.PairedCase) (examined []examinedCase) {
	for i := range cases {
		examined = append(examined, s.examine(&cases[i]))
	}
	return examined
}

// follow returns the course of the metric of total, which holds the values of the two ends.
func follow(s *Spec, total *pairedValues, commits []SweptCommit, armCase *pairing.ArmCase) (c Course) {
	between := func(from, to SweptCommit) Change {
		paired := armCase.Between(from.Arm, to.Arm)
		examined := s.examine(&paired)
		values := valuesOf(&examined, total.metric)
		change := Change{From: from.Arm, To: to.Arm, Result: values.untestedResult()}
		r, others := &change.Result, float64(len(commits)-1)
		margin := s.marginIn(values.key, r.Metric).forResult(r)
		r.FailMargin, r.PassMargin = margin.Fail, margin.Pass
		r.Improved = others*r.sample.PBetter(math.Log1p(r.FailMargin)) <= s.Alpha
		if others*r.sample.PWorse(math.Log1p(r.FailMargin)) <= s.Alpha {
			r.Outcome, r.Improved = Fail, false
		}
		level, shown := compare.Level{Within: s.Alpha, Risk: s.Alpha / others}, compare.Margins{}
		if r.ExceedsMargin() {
			shown.ExceededAt = level.Risk
		}
		r.Cell = r.finalSample().Sequential(level, shown)
		return change
	}
	var gaps []gap
	before := commits[0]
	for _, commit := range commits[1:] {
		point := between(commits[0], commit)
		c.Points = append(c.Points, point)
		if 2*point.Result.Pairs > total.N() { // otherwise most of its trials failed, and a gap spans the commit
			g := gap{share: float64(commit.Position-before.Position) / float64(commits[len(commits)-1].Position-commits[0].Position)}
			g.Change = between(before, commit)
			gaps, before = append(gaps, g), commit
		}
	}
	if ends := total.Sample(compare.Pairs); min(ends.PWorse(0), ends.PBetter(0)) <= s.Alpha {
		c.findShape(gaps)
	}
	return c
}

// gap compares two commits with no measured one between them.
type gap struct {
	Change
	share float64 // of the commits of the range
}

// findShape sets the shape of a course whose ends differ. An even slope gives each gap its share of the total change, and a
// single step gives one gap all of it. The limit between the two lies a third of the way up, so that two equal steps are steps.
//
// Any gap may prove a step, so that test is corrected for their number. All must prove a slope, which needs no correction.
// Source: Berger, Multiparameter Hypothesis Testing and Acceptance Sampling, Technometrics 24 (1982).
func (c *Course) findShape(gaps []gap) {
	const level = compare.Alpha
	if c.Shape = ShapeUnclear; len(gaps) < 2 {
		return
	}
	total, slope := c.Total().Result.Harm(), true
	for i := range gaps {
		g := &gaps[i]
		limit := total * (g.share + (1-g.share)/3)
		test := g.Result.sample
		beyond := test.PWorse(limit)
		if total < 0 {
			beyond = test.PBetter(-limit)
		}
		if beyond*float64(len(gaps)) <= level {
			c.Steps = append(c.Steps, g.Change)
		}
		limit = math.Abs(limit)
		slope = slope && max(test.PNotWorse(limit), test.PNotBetter(limit)) <= level
	}
	if len(c.Steps) > 0 {
		c.Shape = ShapeStep
	} else if slope {
		c.Shape = ShapeSlope
	}
}

// TakeEnds gives the last commit of each course the interval and the outcome that it has in v, the verdict on the ends.
func (w *Sweep) TakeEnds(v *Verdict) {
	figures := v.Figures()
	for i := range w.Courses {
		total := &w.Courses[i].Total().Result
		if judged := Find(figures, total.Case, total.Metric); judged != nil {
			total.Cell, total.Outcome, total.Improved = judged.Cell, judged.Outcome, judged.Improved
		}
	}
}

// Wanted returns the cases that need more rounds although v, the verdict on the ends, is final: those with a failed metric, until
// its shape is told, with the rounds that give each commit an interval. A head that is to blame for faults ends a sweep as it ends a gate.
func (w *Sweep) Wanted(v *Verdict, spec Spec) (cases []string) {
	const shapeRounds = 20 // after which a sweep without looks leaves the shape unclear
	s, err := spec.Resolve()
	if v.Outcome != Fail || v.Faults.BlameHead() || err != nil {
		return nil
	}
	for i := range w.Courses {
		c := &w.Courses[i]
		total := &c.Total().Result
		judged := Find(v.Metrics, total.Case, total.Metric)
		failed := judged != nil && judged.Outcome == Fail
		told := len(c.Points) < 2 || s.mayStop(c.rounds, false) && total.Pairs >= stat.FewestPairs && c.Shape != ShapeUnclear
		if failed && !told && c.rounds < s.MaxPairs && (len(s.Looks) > 0 || total.Pairs < shapeRounds) {
			cases = append(cases, total.Case)
		}
	}
	return slices.Compact(cases)
}
