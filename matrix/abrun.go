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

// measureAndJudge runs the whole experiment: it measures the arms in pairs and prints whether head is worse than base. It
// returns the exit code.
//
// An arm is a build with its settings, usually base or head. A pair is one trial of each arm in one cell (a benchmark case).
// The session runs the trials and records them in its directory. The gate holds the rules by which the pairs are judged.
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
		return x.tellAA()
	}
	return x.reportVerdict(x.result)
}

// interrupted reports whether the user has pressed Ctrl-C.
func (x *experiment) interrupted() bool { return x.Stop.Soft.Err() != nil }

// usesGate reports whether the gate decides when the pairs suffice. Other commands, such as matrix reproduce, replace it by the
// function enough, and print messages of their own.
func (x *experiment) usesGate() bool { return x.enough == nil }

// measure runs pairs until they suffice, the last pair has run, the budget is used up or the user stops it. Then result is
// set, except by matrix aa.
func (x *experiment) measure() error {
	var err error
	passesUnmeasured := x.usesGate() && x.description.SameCode() // base and head run the same code, which cannot be worse
	if !passesUnmeasured {
		err = x.Run(x.design)
	}
	x.live.Show("") // clears the line about the running trial
	if x.interrupted() {
		x.Notes = append(x.Notes, "interrupted")
	}
	if err := x.WithDiskHint(errors.Join(err, x.End())); err != nil {
		return err
	}
	if x.result != nil || x.opts.aa {
		return nil
	}
	result := gate.Judge(x.description, x.spec, x.records())                   // unlike decide, it always has a result
	if two, ok := result.(gate.TwoArms); ok && two.TooEarly && x.budgetSpent { // only the budget was too short for a verdict
		two.Outcome = verdict.Inconclusive
		result = two
	}
	x.result = result
	return nil
}

// checkBudget returns false if the budget has no time for another pair of every cell. The session ends then, and its notes say
// why. The session calls checkBudget before each pair.
func (x *experiment) checkBudget(pair int) (more bool) {
	if x.opts.budget == 0 || pair == 0 { // without a limit, or if the session has only begun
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

// pairEnded judges the pairs so far. It returns false if they suffice. The session calls it when all cells have completed a
// pair. Pair 0 only warms up the machine and is never judged.
func (x *experiment) pairEnded(pair int) (more bool) {
	switch {
	case pair == 0:
		x.FailOn(x.checkMetrics()) // ends the session if there is an error
		return true
	case x.opts.aa: // matrix aa tests the gate itself, when all pairs have run
		return true
	case !x.usesGate():
		return !x.enough(pair)
	}
	x.decide(pair) // sets result if the gate is certain
	if x.result != nil {
		return false
	}
	if look := slices.Index(x.spec.Looks, pair); look >= 0 { // a look is a number of pairs after which the gate judges
		x.sayf("look %d of %d, %d pairs: not decided yet", look+1, len(x.spec.Looks), pair)
	}
	return true
}

// showTrial shows a trial in the last line of the terminal. The session calls it when the trial starts.
func (x *experiment) showTrial(t session.Trial) {
	done := float64(t.Pair) / float64(x.pairs+1) // pair 0 is not among x.pairs
	left := time.Duration(x.pairs-t.Pair) * x.pairTime()
	x.live.Show(fmt.Sprintf("%-11s %s  at most %s left   pair %d of %d   %s %s", x.opts.kind(), cli.Bar(done, 24), about(left),
		t.Pair, x.pairs, x.arms[0].Grid.Cells[t.Cell].Name, t.Arm.Name))
}

// trialEnded adds a trial to the line about its pair, and prints the line after the last trial of the pair. The session calls
// it after each trial.
func (x *experiment) trialEnded(d session.Done) {
	order := x.design.Order(d.Cell, d.Pair) // names of the arms, as they run in this pair
	if d.Arm.Name == order[0] {
		x.pairLine = fmt.Sprintf("pair %d of %d", d.Pair, x.pairs)
		if d.Pair == 0 {
			x.pairLine = "pair 0, discarded"
		}
		x.pairLine += fmt.Sprintf("  %s  ", x.arms[0].Grid.Cells[d.Cell].Name)
	}
	x.pairLine += fmt.Sprintf("  %s %s", d.Arm.Name, trialSummary(d.Record))
	// With --canary, head is slowed by a share of what the first trial shows. An error ends the session.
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
	if commit := x.sameCommit(); commit != "" { // the user has probably committed a change to the branch that base names
		fmt.Fprintf(x.stdout, "base       is the same commit as head, %.12s: for the one before, use --base HEAD~1\n", commit)
	}
	if x.opts.slowBy > 0 {
		fmt.Fprintf(x.stdout, "canary     head was slowed by %.3g %% on purpose: the gate should fail\n", 100*x.opts.slowBy)
	}
	if x.mustExplain(v) {
		if err := x.explainVerdict(v); err != nil {
			x.sayf("no explanation: %v", err) // the verdict stands without it
		}
	}
	x.sayf("to judge the records again: analysis gate %s", x.Dir)
	return v.ExitCode(), nil
}

// sameCommit returns the commit of base and head if both are the same and nothing was measured for that reason. Otherwise it
// returns "".
func (x *experiment) sameCommit() string {
	if len(x.Done) > 0 || !x.description.SameCode() {
		return ""
	}
	base, head := &x.arms[0].Build, &x.head().Build
	headChanged := optional.OrZero(head.Dirty)
	if headChanged || base.Commit == nil || head.Commit == nil || *base.Commit != *head.Commit {
		return ""
	}
	return *base.Commit
}

// appendMarkdown lets write add text to the file that --markdown names.
func appendMarkdown(file string, write func(io.Writer) error) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("--markdown: %w", err)
	}
	return errors.Join(write(f), f.Close())
}

// writeJSON writes a value into a file of a directory, indented for people.
func writeJSON(dir, name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return os.WriteFile(filepath.Join(dir, name), append(text, '\n'), 0o644)
}
