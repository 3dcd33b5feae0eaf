package evidence

// Answer is what a command concludes.
type Answer uint8

const (
	NoAnswer  Answer = iota // there is nothing to judge
	Good                    // the figures are there, and meet what was asked of them
	Uncertain               // neither good nor bad is shown
	Bad                     // a figure is worse than that of base, or beyond a limit
	Broken                  // the server is guilty, whatever its figures are
)

// Decide lets the weight of the evidence overrule the answer about the figures. Only guilt turns it against the server, and
// only clear evidence leaves it good.
func Decide(w Weight, figures Answer) Answer {
	switch {
	case w == Guilty:
		return Broken
	case w == Suspect && figures == Good:
		return Uncertain
	}
	return figures
}

// Verdict is the answer to --fail-on.
type Verdict string

const (
	NotJudged    Verdict = ""
	NoRegression Verdict = "no regression found"
	Regression   Verdict = "regression"
	Inconclusive Verdict = "inconclusive" // no regression, but a figure could not show one
)

// Verdict returns what --fail-on calls the answer.
func (a Answer) Verdict() Verdict {
	switch a {
	case Good:
		return NoRegression
	case Bad, Broken:
		return Regression
	default:
		return Inconclusive
	}
}

// Family is a group of commands that share their exit codes.
type Family uint8

const (
	Measuring  Family = iota // latencydemo, its search for a capacity, and matrix run
	Judging                  // matrix ab, aa and sweep, analysis gate, and analysis history and compare with --fail-on
	Describing               // analysis compare without it, which passes no verdict on figures
)

// exitCodes has the codes of every family. They are released, and scripts depend on them.
var exitCodes = [...][Broken + 1]int{
	Measuring:  {Good: 0, Broken: 1, Bad: 3, Uncertain: 1, NoAnswer: 1},
	Judging:    {Good: 0, Broken: 1, Bad: 1, Uncertain: 3, NoAnswer: 2},
	Describing: {Good: 0, Broken: 1, Bad: 0, Uncertain: 0, NoAnswer: 2},
}

// ExitCode returns the exit code of any command that has run or read trials.
func ExitCode(f Family, w Weight, figures Answer) int { return exitCodes[f][Decide(w, figures)] }
