package main

import (
	"fmt"

	"felix/internal/gate"
	"felix/internal/verdict"
)

// explainVerdict prints why one arm of a comparison is slower than another. An arm is a build with its
// settings, usually base or head.
//
// The trials already recorded show which part of the system slowed down. Naming the functions takes CPU
// profiles. Profiling distorts measurements, so it runs in extra trials that never count towards the verdict.
func (x *experiment) explainVerdict(v gate.Result) error {
	base, head := x.armsToExplain(v)
	explanation, err := gate.Explain(x.Session.Session, base, head, x.sayf)
	if err != nil {
		return err
	}

	// Profile only the first benchmark case, or cell, which has the clearest difference. An unpaired cell
	// compares head's slow trials with its fast trials, which profiles of base and head cannot explain.
	cells := explanation.Cells
	worthProfiling := len(cells) > 0 && cells[0].Paired && cells[0].Explained()
	if worthProfiling && !x.interrupted() {
		if err := x.profileCell(cells[0].Name, base, head); err != nil {
			return err
		}
		// Explain again, now that the session directory holds the profiles.
		explanation, err = gate.Explain(x.Session.Session, base, head, x.sayf)
		if err != nil {
			return err
		}
	}

	if err := writeJSON(x.Dir, "explanation.json", explanation); err != nil {
		return err
	}
	fmt.Fprintln(x.stdout)
	if err := explanation.WriteText(x.stdout); err != nil {
		return err
	}
	if x.opts.markdown != "" {
		return appendMarkdown(x.opts.markdown, explanation.WriteMarkdown)
	}
	return nil
}

// shouldExplain reports whether to print an explanation of v.
func (x *experiment) shouldExplain(v gate.Result) bool {
	if x.opts.explain { // --explain asks for one whatever the outcome
		return true
	}
	outcome, _ := v.Why()
	return outcome == verdict.Fail && x.explainsFailures()
}

// explainsFailures reports whether a failing verdict gets an explanation.
func (x *experiment) explainsFailures() bool {
	if x.opts.explain {
		return true
	}
	causeKnown := x.opts.slowBy > 0   // --canary slows head on purpose
	exitCodeOnly := x.opts.bisectExit // git bisect reads only the exit code
	return !x.opts.noExplain && !causeKnown && !exitCodeOnly
}

// armsToExplain returns the names of the two arms to contrast: by default the first and the last. With
// three or more arms, it prefers an arm that was judged worse than the first.
func (x *experiment) armsToExplain(v gate.Result) (base, head string) {
	names := x.description.ArmNames()
	base = names[0]
	if many, ok := v.(gate.ManyArms); ok {
		for _, comparison := range many.Comparisons {
			if comparison.A == base && comparison.Verdict.Outcome == verdict.Fail {
				return base, comparison.B
			}
		}
	}
	return base, names[len(names)-1]
}
