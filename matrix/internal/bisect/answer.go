package bisect

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"felix/internal/judge/pairing"
	"felix/internal/show/display"
	"felix/internal/show/verdicts"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// answer finishes a bisection: it prints the commit that caused the performance regression, and then
// explains what became slower. Several suspects remain if some commits could not be judged. The last
// suspect is always known to be bad.
func (b *bisection) answer() error {
	suspects, err := b.repo().SuspectsInOrder(b.lastBad(), b.knownGood())
	if err != nil {
		return err
	}
	if err := b.printAnswer(suspects); err != nil {
		return err
	}
	ofLongCase := pairing.SoakFloor(b.Regression.Metric) > 0 // whose pairs would take an hour, and get no profiles
	if b.opts.NoExplain || ofLongCase {
		return nil
	}
	if err := b.explain(suspects); err != nil {
		b.Logf("no explanation: %v", err) // not fatal: the answer is still valid
	}
	return nil
}

// printAnswer prints the remaining suspects, the regression and the result of each step. With
// --markdown, it also appends the text to that file.
func (b *bisection) printAnswer(suspects []string) error {
	var text strings.Builder
	if len(suspects) == 1 {
		fmt.Fprintf(&text, "FOUND: %s\n", b.repo().CommitTitle(suspects[0]))
	} else {
		unjudged := len(suspects) - 1
		fmt.Fprintf(&text, "FOUND: one of %d commits, because %d of them could not be judged\n",
			len(suspects), unjudged)
		for _, id := range suspects {
			fmt.Fprintf(&text, "  - %s\n", b.repo().CommitTitle(id))
		}
	}
	fmt.Fprintf(&text, "\n%-10s %s\n%-10s %s\n", "case", b.Regression.Case, "effect", verdicts.Effect(b.Regression))
	for _, s := range b.Steps {
		fmt.Fprintln(&text, s.line(b.repo()))
	}
	return cmd.PrintResult(b.Stdout, b.opts.Markdown, display.Fit(text.String()))
}

// explainedPairs is the number of pairs measured for the explanation. They only have to show what became
// slower, because the slowdown itself is already established.
const explainedPairs = 12

// explain measures the bad commit against the commit before, and prints what became slower.
func (b *bisection) explain(suspects []string) error {
	before := b.commitBefore(suspects)
	x, err := b.planCaseComparison("explanation", before, b.lastBad(), explainedPairs)
	if err != nil {
		return err
	}
	b.Logf("measuring what became slower, in %d pairs", explainedPairs)

	allPairs := x.Until(func(int) bool { return false })
	release, err := x.Open()
	if _, unmeasurable := errors.AsType[engine.UnmeasurableError](err); unmeasurable {
		b.Logf("no explanation, because the commit before does not run: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer release() // keep the locks during Explain, which runs more trials

	err = x.Experiment.Measure(allPairs)
	if b.reportIfInterrupted() { // takes precedence over err
		return nil
	}
	if err != nil {
		return err
	}
	b.explained = filepath.Base(x.Dir())
	// Of the bisection's many sessions, --session-file names this one, which is the most useful for a report.
	if err := cmd.WriteSessionFile(b.opts.SessionFile, x.Dir()); err != nil {
		return err
	}
	return b.opts.Explain(x)
}

// commitBefore returns the baseline of the explanation: the parent of the only suspect or, if several
// suspects remain, the most recently found good commit.
func (b *bisection) commitBefore(suspects []string) string {
	if len(suspects) == 1 {
		return b.repo().Parent(b.lastBad())
	}
	good := b.knownGood()
	return good[len(good)-1]
}
