package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"felix/internal/session"
)

// answer prints which commit caused the regression, and then what that commit made slower. If more than one suspect is left,
// all but the last could not be judged.
func (b *bisection) answer() error {
	suspects, err := session.SuspectsInOrder(b.lastBad(), b.knownGood())
	if err != nil {
		return err
	}
	if err := b.printAnswer(suspects); err != nil || b.opts.noExplain {
		return err
	}
	if err := b.explain(suspects); err != nil {
		b.sayf("no explanation: %v", err) // the answer stands without it
	}
	return nil
}

func (b *bisection) printAnswer(suspects []string) error {
	var text strings.Builder
	if len(suspects) == 1 {
		fmt.Fprintf(&text, "FOUND: %s\n", session.CommitTitle(suspects[0]))
	} else {
		fmt.Fprintf(&text, "FOUND: one of %d commits, because %d of them could not be judged\n", len(suspects), len(suspects)-1)
		for _, id := range suspects {
			fmt.Fprintf(&text, "  - %s\n", session.CommitTitle(id))
		}
	}
	fmt.Fprintf(&text, "\n%s\n", b.Regression)
	for _, s := range b.Steps {
		fmt.Fprintln(&text, s.String())
	}
	if _, err := io.WriteString(b.stdout, text.String()); err != nil || b.opts.markdown == "" {
		return err
	}
	return appendMarkdown(b.opts.markdown, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "```text\n%s```\n", text.String())
		return err
	})
}

// explainedPairs is how many pairs show what a commit made slower. That it is slower is certain already.
const explainedPairs = 12

// explain measures the commit that was found against its parent, and says what became slower. If several suspects are left, it
// measures the last one against the latest commit that is known to be good.
func (b *bisection) explain(suspects []string) error {
	good := b.knownGood()
	base, bad := good[len(good)-1], b.lastBad()
	if len(suspects) == 1 {
		base = session.Parent(bad)
	}
	x, err := b.compareCell("explanation", base, bad, []int{explainedPairs})
	if err != nil {
		return err
	}
	x.enough = func(int) bool { return false } // all planned pairs run
	b.sayf("measuring what became slower, in %d pairs", explainedPairs)
	release, err := x.openSession()
	if _, unfit := errors.AsType[unfitError](err); unfit {
		b.sayf("no explanation, because the commit before does not run: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer release() // after explainVerdict, which measures more
	err = x.measure()
	if b.stopped() {
		return nil
	}
	if err != nil {
		return err
	}
	if err := writeSessionFile(b.opts.sessionFile, x.Dir); err != nil { // of all sessions, this one is worth a report
		return err
	}
	return x.explainVerdict(x.result)
}
