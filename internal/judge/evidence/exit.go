package evidence

import "felix/internal/small/enum"

// Outcome is what a command concludes, or a limit in it. The zero value is CannotJudge, so that an empty result never passes.
type Outcome uint8

const (
	CannotJudge  Outcome = iota // bad or missing input, sides that cannot be compared, or too few trials to ever fail
	Pass                        // the figures are there, and meet what was asked of them
	Fail                        // a figure is worse than that of base or beyond a limit, or the server is Guilty
	Inconclusive                // neither was shown when measuring ended
	Continue                    // neither is shown, and more trials follow
)

var outcomeTexts = enum.Names[Outcome]{"cannot_judge", "pass", "fail", "inconclusive", "continue"}

func (o Outcome) String() string { return outcomeTexts.Name(o) }

func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

func (o *Outcome) UnmarshalText(text []byte) error {
	return outcomeTexts.SetField("outcome", o, string(text))
}

// Decide lets the weight of the evidence overrule the outcome of the figures. Only guilt turns it against the server, and
// only clear evidence leaves a pass.
func Decide(w Weight, figures Outcome) Outcome {
	switch {
	case w == Guilty:
		return Fail
	case w == Suspect && figures == Pass:
		return Inconclusive
	}
	return figures
}

// Family is a group of commands that share their exit codes.
type Family uint8

const (
	Measuring  Family = iota // latencydemo, its search for a capacity, and matrix run
	Judging                  // matrix ab, aa and sweep, analysis gate, and analysis history and compare with --fail-on
	Describing               // analysis compare without it, which passes no verdict on figures
)

// exitCodes has the codes of every family. They are released, and scripts depend on them.
var exitCodes = [...][Continue + 1]int{
	Measuring:  {Pass: 0, Fail: 3, Inconclusive: 1, Continue: 1, CannotJudge: 1},
	Judging:    {Pass: 0, Fail: 1, Inconclusive: 3, Continue: 3, CannotJudge: 2},
	Describing: {Pass: 0, Fail: 0, Inconclusive: 0, Continue: 0, CannotJudge: 2},
}

// ExitCode returns the exit code of any command that has run or read trials. That of a guilty server is 1, whatever its figures are.
func ExitCode(f Family, w Weight, figures Outcome) int {
	if w == Guilty {
		return 1
	}
	return exitCodes[f][Decide(w, figures)]
}
