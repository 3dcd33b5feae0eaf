package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
)

// measureAndJudge runs an A/B comparison from start to finish, prints whether head (the new build) is worse than base (the old
// build), and returns the exit code.
//
// The compared builds, called arms, are measured in pairs: one trial of each arm on the same cell (benchmark case). Measuring
// continues until the gate (the pass/fail rules) reaches a verdict. All records go to the session directory.
func (x *experiment) measureAndJudge() (code int, err error) {
	release, err := x.openSession()
	if err != nil {
		return 0, err
	}
	defer release()
	if err := writeSessionFile(x.opts.sessionFile, x.Dir); err != nil {
		return 0, err
	}
	fmt.Fprintf(x.stderr, "session    %s\n", x.Dir)
	if err := x.measure(); err != nil {
		return 0, err
	}
	if x.interrupted() {
		x.say(x.ResumeHint())
	}
	if x.opts.aa {
		return x.reportAA()
	}
	return x.reportVerdict(x.result)
}

// interrupted reports whether the user has pressed Ctrl-C.
func (x *experiment) interrupted() bool { return x.Stop.Soft.Err() != nil }

// usesGate reports whether the gate decides when to stop. Commands such as matrix reproduce set x.enough instead, and print
// their own progress.
func (x *experiment) usesGate() bool { return x.enough == nil }

// measure runs pairs until there is a verdict, the maximum number of pairs is reached, the time budget runs out or the user
// interrupts. On success x.result is set, except in matrix aa.
func (x *experiment) measure() error {
	var err error
	skipTrials := x.usesGate() && x.description.SameCode() // identical code cannot regress
	if !skipTrials {
		err = x.Run(x.design)
	}
	x.live.Show("") // clear the status line
	if x.interrupted() {
		x.Notes = append(x.Notes, "interrupted")
	}
	if err := x.WithDiskHint(errors.Join(err, x.End())); err != nil {
		return err
	}
	if x.result != nil || x.opts.aa {
		return nil
	}
	result := gate.Judge(x.description, x.spec, x.records()) // unlike decide, Judge always returns a result
	if two, ok := result.(gate.TwoArms); ok && two.TooEarly && x.budgetSpent {
		// Nothing is wrong with the records. The budget just ran out before the gate could judge.
		two.Outcome = verdict.Inconclusive
		result = two
	}
	x.result = result
	return nil
}

// checkBudget reports whether --budget leaves time for one more pair of every cell. If not, it records why the session ends.
// The session calls checkBudget before each pair.
func (x *experiment) checkBudget(pair int) (more bool) {
	if x.opts.budget == 0 || pair == 0 { // no limit, or the first pair, which always runs
		return true
	}
	cost := x.pairTime()
	used := time.Since(x.began)
	if used+cost <= x.opts.budget {
		return true
	}
	x.sayAndNote(fmt.Sprintf("budget %v: stopping, because %s are used and one more pair of every cell takes about %s",
		x.opts.budget, about(used), about(cost)))
	x.budgetSpent = true
	return false
}

// pairEnded judges the pairs so far and reports whether more are needed. The session calls it when every cell has completed the
// given pair. Pair 0 only warms up the machine and is never judged.
func (x *experiment) pairEnded(pair int) (more bool) {
	switch {
	case pair == 0:
		x.FailOn(x.checkMetrics()) // ends the session if there is an error
		return true
	case x.opts.aa: // matrix aa judges only after all pairs have run
		return true
	case !x.usesGate():
		return !x.enough(pair)
	}
	x.decide(pair) // sets x.result if there is a verdict
	if x.result != nil {
		return false
	}
	if look := slices.Index(x.spec.Looks, pair); look >= 0 { // a look is a pair count at which the gate tries to decide
		x.sayf("look %d of %d, %d pairs: not decided yet", look+1, len(x.spec.Looks), pair)
	}
	return true
}

// showTrial updates the terminal's status line. The session calls it when a trial starts.
func (x *experiment) showTrial(t session.Trial) {
	done := float64(t.Pair) / float64(x.pairs+1) // x.pairs does not include pair 0
	left := time.Duration(x.pairs-t.Pair) * x.pairTime()
	cellName := x.arms[0].Grid.Cells[t.Cell].Name
	x.live.Show(fmt.Sprintf("%-11s %s  at most %s left   pair %d of %d   %s %s",
		x.opts.kind(), cli.Bar(done, progressBarWidth), about(left), t.Pair, x.pairs, cellName, t.Arm.Name))
}

// trialEnded appends the trial's result to the progress line of its pair, and prints the line when the pair is complete. The
// session calls it after each trial.
func (x *experiment) trialEnded(d session.Done) {
	order := x.design.Order(d.Cell, d.Pair) // arm names, in the order in which they run
	if d.Arm.Name == order[0] {
		x.pairLine = fmt.Sprintf("pair %d of %d", d.Pair, x.pairs)
		if d.Pair == 0 {
			x.pairLine = "pair 0, discarded"
		}
		x.pairLine += fmt.Sprintf("  %s  ", x.arms[0].Grid.Cells[d.Cell].Name)
	}
	x.pairLine += fmt.Sprintf("  %s %s", d.Arm.Name, trialSummary(d.Record))
	// With --canary, the first trial determines how much head is slowed down. An error ends the session.
	x.FailOn(x.slowHead(d))
	lastOfPair := d.Arm.Name == order[len(order)-1] || x.interrupted()
	if lastOfPair && x.usesGate() {
		x.say(x.pairLine)
	}
}

// trialSummary describes the result of a trial in a few words.
func trialSummary(r *runrecord.Record) string {
	switch {
	case r.Interrupted:
		return "interrupted"
	case r.Error != nil:
		return "FAILED"
	case !r.Valid && len(r.Reasons) > 0:
		return "INVALID: " + r.Reasons[0]
	case !r.Valid:
		return "INVALID"
	}
	if v := runrecord.DeliveredBytesPerSec.Value(r); r.Case.MeasuresThroughput() && v > 0 {
		return fmt.Sprintf("%.1f MB/s", v/1e6)
	}
	if v := runrecord.CapacityMsgsPerSec.Value(r); v > 0 {
		return fmt.Sprintf("capacity %.1fk messages/s", v/1e3)
	}
	if v := runrecord.P50.Value(r); v > 0 {
		return fmt.Sprintf("p50 %.1f us", v/1e3)
	}
	return "valid"
}

// reportVerdict stores the verdict, prints it and returns its exit code.
func (x *experiment) reportVerdict(v gate.Result) (int, error) {
	if err := writeJSON(x.Dir, "verdict.json", v); err != nil {
		return 0, err
	}
	if err := v.WriteText(x.stdout); err != nil {
		return 0, err
	}
	if x.opts.markdown != "" {
		if err := appendMarkdown(x.opts.markdown, v.WriteMarkdown); err != nil {
			return 0, err
		}
	}
	if commit := x.sameCommit(); commit != "" { // the user probably committed the change to the base branch
		fmt.Fprintf(x.stdout, "base       is the same commit as head, %.12s: for the one before, use --base HEAD~1\n", commit)
	}
	if x.opts.slowBy > 0 {
		fmt.Fprintf(x.stdout, "canary     head was slowed by %.3g %% on purpose: the gate should fail\n", 100*x.opts.slowBy)
	}
	if x.shouldExplain(v) {
		if err := x.explainVerdict(v); err != nil {
			x.sayf("no explanation: %v", err) // not fatal: the verdict is still valid
		}
	}
	x.sayf("to judge the records again: analysis gate %s", x.Dir)
	return v.ExitCode(), nil
}

// sameCommit returns the commit id if measuring was skipped because base and head are the same commit, and "" otherwise.
func (x *experiment) sameCommit() string {
	if len(x.Done) > 0 || !x.description.SameCode() {
		return ""
	}
	base, head := &x.arms[0].Build, &x.head().Build
	headDirty := optional.OrZero(head.Dirty)
	if headDirty || base.Commit == nil || head.Commit == nil || *base.Commit != *head.Commit {
		return ""
	}
	return *base.Commit
}

// printResult writes plain text to stdout. If markdownFile is not "", it also appends the text there as a code block.
func printResult(stdout io.Writer, markdownFile, text string) error {
	if _, err := io.WriteString(stdout, text); err != nil || markdownFile == "" {
		return err
	}
	return appendMarkdown(markdownFile, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "```text\n%s```\n", text)
		return err
	})
}

// appendMarkdown opens the --markdown file for appending and passes it to write.
func appendMarkdown(file string, write func(io.Writer) error) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("--markdown: %w", err)
	}
	return errors.Join(write(f), f.Close())
}

// writeJSON writes v as indented JSON to the file dir/name.
func writeJSON(dir, name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return os.WriteFile(filepath.Join(dir, name), append(text, '\n'), 0o644)
}
