package gate

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// Range holds the commits of a sweep.
type Range struct {
	Commits []Commit `json:"commits"`                // those that were chosen, oldest first
	Bisect  []string `json:"bisect_flags,omitempty"` // with which matrix bisect measures the same, without secrets
}

// Commit is an arm of a sweep, unless it was skipped.
type Commit struct {
	Arm      string `json:"arm"` // its short id
	Subject  string `json:"subject"`
	Position int    `json:"position"`          // in the range, from 0
	Skipped  string `json:"skipped,omitempty"` // why it cannot be measured
}

// Title returns the id and the subject of the commit with this arm.
func (r *Range) Title(arm string) string { return arm + " " + r.commit(arm).Subject }

// commit returns the commit with this arm, which must exist.
func (r *Range) commit(arm string) *Commit {
	return &r.Commits[slices.IndexFunc(r.Commits, func(c Commit) bool { return c.Arm == arm })]
}

// Distance returns the number of commits after the one with the arm from, up to the one with the arm to.
func (r *Range) Distance(from, to string) int { return r.commit(to).Position - r.commit(from).Position }

// Skip notes why the commit with this arm is not measured.
func (r *Range) Skip(arm, why string) { r.commit(arm).Skipped = why }

// Measured returns the commits that were not skipped.
func (r *Range) Measured() (commits []verdict.SweptCommit) {
	for _, c := range r.Commits {
		if c.Skipped == "" {
			commits = append(commits, verdict.SweptCommit{Arm: c.Arm, Position: c.Position})
		}
	}
	return commits
}

func (r *Range) check(arms []string) error {
	commits := r.Measured()
	areArms := slices.EqualFunc(commits, arms, func(c verdict.SweptCommit, arm string) bool { return c.Arm == arm })
	if len(arms) < 2 || !areArms || commits[0].Position >= commits[len(commits)-1].Position {
		return errors.New("range: want the commits of two or more arms, oldest first")
	}
	return nil
}

// Sweep is the Result of measuring a range of commits. TwoArms judges the last, head, against the first, base.
type Sweep struct {
	TwoArms
	verdict.Sweep
	Range *Range `json:"range"`
}

func (x *Experiment) judgeSweep(spec verdict.Spec, records []*runrecord.Record, two func(verdict.Spec, []pairing.PairedCase) verdict.Verdict) Sweep {
	rounds, err := pairing.Rounds(records, x.ArmNames(), x.ArmFactors...)
	if err != nil {
		return Sweep{TwoArms: x.withNotes(verdict.Broken(spec, err)), Range: x.Range}
	}
	commits := x.Range.Measured()
	v, w := two(spec, verdict.Ends(commits, rounds)), verdict.Follow(spec, commits, rounds)
	w.TakeEnds(&v)
	v.Wanted = append(v.Wanted, w.Wanted(&v, spec)...)
	return Sweep{TwoArms: x.withNotes(v), Sweep: w, Range: x.Range}
}

// Ranked returns the courses, the most important first: as the rows of the verdict are weighed.
func (w Sweep) Ranked() []verdict.Course {
	weight := func(c *verdict.Course) float64 {
		total := c.Total().Result
		if total.FailMargin > w.FailMargin { // a tail latency varies more, so its change counts for less
			total.Ratio = math.Pow(total.Ratio, w.FailMargin/total.FailMargin)
		}
		return Importance(&total)
	}
	ranked := slices.Clone(w.Courses)
	slices.SortStableFunc(ranked, func(a, b verdict.Course) int { return cmp.Compare(weight(&b), weight(&a)) })
	return ranked
}

// Suspects returns the commits between which the metrics that failed got worse, most important first: those of each step, and
// both ends if the shape is unclear.
func (w Sweep) Suspects() (suspects [][2]string) {
	for _, c := range w.Ranked() {
		if c.Total().Result.Outcome != verdict.Fail || w.Outcome != verdict.Fail {
			continue
		}
		changes := c.Steps
		if c.Shape == verdict.ShapeUnclear && len(suspects) == 0 {
			changes = []verdict.Change{*c.Total()}
		}
		for i := range changes {
			if ends := [2]string{changes[i].From, changes[i].To}; !slices.Contains(suspects, ends) {
				suspects = append(suspects, ends)
			}
		}
	}
	return suspects
}
