package main

import (
	"errors"
	"fmt"
	"strings"

	"felix/internal/session/builds"
)

// answer finishes a bisection: it prints the commit that caused the performance regression, and then
// explains what became slower. Several suspects remain if some commits could not be judged. The last
// suspect is always known to be bad.
func (b *bisection) answer() error {
	suspects, err := builds.SuspectsInOrder(b.lastBad(), b.knownGood())
	if err != nil {
		return err
	}
	if err := b.printAnswer(suspects); err != nil {
		return err
	}
	if b.opts.noExplain {
		return nil
	}
	if err := b.explain(suspects); err != nil {
		b.sayf("no explanation: %v", err) // not fatal: the answer is still valid
	}
	return nil
}

// printAnswer prints the remaining suspects, the regression and the result of each step. With
// --markdown, it also appends the text to that file.
func (b *bisection) printAnswer(suspects []string) error {
	var text strings.Builder
	if len(suspects) == 1 {
		fmt.Fprintf(&text, "FOUND: %s\n", builds.CommitTitle(suspects[0]))
	} else {
		unjudged := len(suspects) - 1
		fmt.Fprintf(&text, "FOUND: one of %d commits, because %d of them could not be judged\n",
			len(suspects), unjudged)
		for _, id := range suspects {
			fmt.Fprintf(&text, "  - %s\n", builds.CommitTitle(id))
		}
	}
	fmt.Fprintf(&text, "\n%s\n", b.Regression)
	for _, s := range b.Steps {
		fmt.Fprintln(&text, s.String())
	}
	return printResult(b.stdout, b.opts.markdown, text.String())
}

// explainedPairs is the number of pairs (one trial of each commit) measured for the explanation. They
// only have to show what became slower, because the slowdown itself is already established.
const explainedPairs = 12

// explain measures the bad commit against the commit before, and prints what became slower.
func (b *bisection) explain(suspects []string) error {
	before := b.commitBefore(suspects)
	x, err := b.planCellComparison("explanation", before, b.lastBad(), []int{explainedPairs})
	if err != nil {
		return err
	}
	x.stopAfter = func(int) bool { return false } // never stop early
	b.sayf("measuring what became slower, in %d pairs", explainedPairs)

	release, err := x.openSession()
	if _, unmeasurable := errors.AsType[unmeasurableError](err); unmeasurable {
		b.sayf("no explanation, because the commit before does not run: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer release() // keep the locks during explainVerdict, which runs more trials

	err = x.measure()
	if b.reportIfInterrupted() { // takes precedence over err
		return nil
	}
	if err != nil {
		return err
	}
	// Of the bisection's many sessions, --session-file names this one, which is the most useful for a report.
	if err := writeSessionFile(b.opts.sessionFile, x.Dir); err != nil {
		return err
	}
	return x.explainVerdict(x.result)
}

// commitBefore returns the baseline of the explanation: the parent of the only suspect or, if several
// suspects remain, the most recently found good commit.
func (b *bisection) commitBefore(suspects []string) string {
	if len(suspects) == 1 {
		return builds.Parent(b.lastBad())
	}
	good := b.knownGood()
	return good[len(good)-1]
}
