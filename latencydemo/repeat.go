package main

import (
	"errors"
	"fmt"
	"io"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// trials runs the series of trials (benchmark runs) of --repeat or --against, one after another, and prints each result as soon
// as it is available.
type trials struct {
	options   *options
	plan      *trial.Plan
	stdout    io.Writer
	stderr    io.Writer
	text      io.Writer      // human-readable output: stdout, or stderr if stdout carries JSON records
	done      []session.Done // finished trials; the record of a failed trial may hold only the error
	lastSaved int            // highest trial number in the --session directory before this series
}

func newTrials(o *options, plan *trial.Plan, stdout, stderr io.Writer) *trials {
	x := &trials{options: o, plan: plan, stdout: stdout, stderr: stderr, text: stdout}
	if o.jsonToStdout() {
		x.text = &prefixWriter{w: stderr}
	}
	return x
}

// repeat runs the trials of --repeat, prints their statistics and returns the exit code.
func (x *trials) repeat(stop cli.Stops) int {
	o := x.options
	isolation := "each in a fresh process"
	if o.sameProcess {
		isolation = "all in one process"
	}
	header := fmt.Sprintf("case        %s\nrepeat      %d trials, %s\n", x.plan.Case.Key(), o.repeat, isolation)
	arm := newArm("", x.plan.Case, withoutFlags(o.flags, o.args, parentFlags...))
	if o.session != "" {
		var err error
		if x.lastSaved, err = lastTrial(o.session); err != nil {
			return failWith(x.stderr, exitUsage, err)
		}
	}
	save := func(_ session.Trial, out *trial.Outcome) error { return o.write(out, x.stdout) }
	code := x.run(stop, &session.Blocks{Arm: arm, Trials: o.repeat}, header, save)
	if code == exitUsage {
		return code
	}
	var records []*runrecord.Record
	for _, d := range x.done {
		records = append(records, d.Record)
		if !d.Record.Valid {
			code = exitInvalid
		}
	}
	if n := len(records); n < o.repeat {
		code = exitInvalid
		fmt.Fprintf(x.text, "%-11s after %d of %d trials\n", "ended early", n, o.repeat)
	}
	printStatistics(x.text, records, o.verbose)
	return code
}

// run runs trials in the order that design chooses. It prints header before the first result and calls save for each record.
// A failed trial does not end the series. The series ends early if the user interrupts it, if a trial rejects the flags or
// settings, or if save fails.
//
// The exit code is exitUsage if the first trial rejects the flags or settings, and exitInvalid if save fails. Otherwise it is
// exitValid, even if trials are invalid: the caller must check x.done.
func (x *trials) run(stop cli.Stops, design session.Design, header string, save func(session.Trial, *trial.Outcome) error) int {
	for t, more := design.Next(nil); more && stop.Soft.Err() == nil; t, more = design.Next(x.done) {
		out, err := x.runTrial(stop, t)
		isUsageError := errors.As(err, new(*cli.UsageError))
		if isUsageError && t.Slot.Trial == 1 { // with --against, both trials of the warm-up pair are number 1
			return exitUsage
		}
		if len(x.done) == 0 {
			fmt.Fprint(x.text, header)
		}
		number := x.lastSaved + t.Slot.Trial
		label := fmt.Sprintf("trial %-5d", number)
		inPair := t.Arm.Name != "" // --against runs pairs, one trial per named arm (side of the comparison)
		if inPair {
			number = t.Pair
			label = fmt.Sprintf("%-17s", fmt.Sprintf("pair %d %s", t.Pair, t.Arm.Name))
		}
		if err != nil {
			fmt.Fprintf(x.text, "%s FAILED: %v\n", label, err)
			interrupted := stop.Soft.Err() != nil
			if isUsageError || inPair || interrupted { // count the trial, but do not save a record
				text := err.Error()
				x.done = append(x.done, session.Done{Trial: t, Record: &runrecord.Record{Error: &text}})
				if isUsageError {
					break
				}
				continue
			}
			out = x.plan.Failed(err)
		}
		rec := out.Record
		order := x.lastSaved + len(x.done) + 1
		rec.Trial, rec.Order = &number, &order
		if inPair {
			rec.Pair = &number
		}
		rec.Command = x.options.args // the command for the whole series; rec.Rerun repeats only this trial
		x.done = append(x.done, session.Done{Trial: t, Record: rec})
		if err == nil {
			printTrial(x.text, label, rec, x.options.verbose)
		}
		if err := save(t, out); err != nil {
			return failWith(x.stderr, exitInvalid, err)
		}
	}
	return exitValid
}

// newArm returns an arm that runs the single workload c with the given flags. --repeat uses one unnamed arm.
func newArm(name string, c workload.Case, flags []string) *session.Arm {
	return &session.Arm{Name: name, Grid: &workload.Grid{Cells: []workload.Cell{{Case: c}}}, Flags: [][]string{flags}}
}
