package gate

import (
	"felix/internal/judge/contrast"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Result is what a session with arms has concluded. It is implemented by TwoArms, ManyArms, Sweep and the ranking of package rank.
// Its JSON encoding is that of the embedded verdict.
type Result interface {
	// ExitCode returns the process exit code for the outcome.
	ExitCode() int
	// Why returns the outcome and the reasons for it, which name cases in full.
	Why() (verdict.Outcome, []string)
	// Evidence returns the faults of the arms.
	Evidence() verdict.Faults
}

// TwoArms is the Result of comparing base with head.
type TwoArms struct {
	*verdict.Verdict
	Sides         contrast.Sides `json:"-"` // see Experiment.Sides
	SystemsDiffer bool           `json:"-"`
	ResumeCommand string         `json:"-"`
	RepeatCommand string         `json:"-"` // measures only the case that has failed

	Proposed []verdict.Waiver `json:"-"` // would accept the metrics that have failed

	// Main is the figure that a session of a single case is about, such as the rate of a user's workload. Otherwise it is "".
	Main runrecord.Metric `json:"-"`

	Within *Amounts `json:"within,omitempty"`
}

// Why implements Result.
func (t TwoArms) Why() (verdict.Outcome, []string) {
	return t.Outcome, verdict.Wording{}.All(t.Reasons)
}

// Evidence implements Result.
func (t TwoArms) Evidence() verdict.Faults { return t.Faults }

// ManyArms is the Result of comparing each of three or more arms with every other. The first arm is
// the reference: the gate fails if another arm is worse than it.
type ManyArms struct {
	*verdict.ArmsVerdict
	ResumeCommand string `json:"-"`
	RepeatCommand string `json:"-"`
}

// Why implements Result.
func (a ManyArms) Why() (verdict.Outcome, []string) {
	return a.Outcome, verdict.Wording{}.All(a.Reasons)
}

// Evidence implements Result.
func (a ManyArms) Evidence() verdict.Faults { return a.Faults }

// Importance ranks failed metrics first, then undecided ones, then improvements, and each kind by the size of its change.
func Importance(m *verdict.MetricResult) float64 {
	const rank = 1000 // more than the logarithm of any ratio
	weight := 0.0
	if size := m.Size(); optional.Finite(size) {
		weight = size
	}
	switch {
	case m.Outcome == verdict.Fail:
		weight += 3 * rank
	case m.Outcome != verdict.Pass:
		weight += 2 * rank
	case m.Improved:
		weight += rank
	}
	return weight
}
