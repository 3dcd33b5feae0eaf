package verdict

import (
	"felix/internal/judge/evidence"
	"felix/internal/small/enum"
)

// Outcome is the result of a gate, and of each of its tests.
type Outcome = evidence.Outcome

const (
	CannotJudge  = evidence.CannotJudge
	Pass         = evidence.Pass // every gated metric is significantly below the pass margin
	Fail         = evidence.Fail // a metric is significantly above the fail margin, or head has more slow trials or faults
	Inconclusive = evidence.Inconclusive
	Continue     = evidence.Continue
)

// OnInconclusive is the policy that chooses the exit code of an inconclusive gate.
type OnInconclusive uint8

const (
	Neutral          OnInconclusive = iota // exit code 3, for the caller to handle
	FailInconclusive                       // exit code 1
	PassInconclusive                       // exit code 0
)

var onInconclusiveTexts = enum.Names[OnInconclusive]{
	Neutral:          "neutral",
	FailInconclusive: "fail",
	PassInconclusive: "pass",
}

func (p OnInconclusive) String() string { return onInconclusiveTexts.Name(p) }

func (p OnInconclusive) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p *OnInconclusive) UnmarshalText(text []byte) error {
	return onInconclusiveTexts.SetField("on_inconclusive", p, string(text))
}

// ExitCode returns that of a gate, with the policy p for an inconclusive outcome. No policy passes a fault of head.
func (p OnInconclusive) ExitCode(o Outcome, faults Faults) int {
	weight := evidence.Clear // the faults have overruled o already, so they matter only if the policy changes it
	switch {
	case o == Inconclusive && p == FailInconclusive:
		o = Fail
	case o == Inconclusive && p == PassInconclusive:
		o, weight = Pass, min(faults.weight(), evidence.Suspect)
	}
	return evidence.ExitCode(evidence.Judging, weight, o)
}
