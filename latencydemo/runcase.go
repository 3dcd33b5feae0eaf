package main

import (
	"fmt"
	"io"

	"felix/internal/cli"
	"felix/internal/host/sched"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/target"
)

// runCase is what latencydemo does without a subcommand. It measures the workload that the flags
// describe, or only prints it for --dry-run. Like the functions below, it returns the exit code.
func runCase(stop cli.Stops, o *options, stdout, stderr io.Writer) int {
	// The default build has no clients for other messaging systems, so it may have to switch builds.
	if err := restartWithClients(stop.Soft, o.workload, stderr); err != nil {
		return fail(stderr, err)
	}
	recordedArgs := o.args
	if o.hasParent() { // the output flags were added by the parent, not by the user
		recordedArgs = withoutFlags(o.flags, o.args, outputFlags...)
	}
	plan, err := target.Resolve(o.spec(recordedArgs, stderr))
	if err != nil {
		return fail(stderr, err)
	}
	var probe workload.Case // for --against: the workload on a minimal stand-in for the broker
	if o.against != workload.ProbeNone {
		if probe, err = probeFor(plan.Case, o.against, o.againstTransport); err != nil {
			return fail(stderr, err)
		}
	}
	if o.dryRun {
		o.printDryRun(stdout, plan, probe)
		return exitValid
	}

	plan.Warnings = append(plan.Warnings, setTimerSlack(plan.Case)...)
	if plan.Cluster != nil && plan.Cluster.Rank > 0 {
		return followCoordinator(stop, plan, stderr)
	}
	return measure(stop, o, plan, probe, stdout, stderr)
}

// setTimerSlack sets how late Linux may wake a sleeping thread of this process and its future
// children. Doing so may restart the program. A failure yields a warning only if the user gave
// --timer-slack.
func setTimerSlack(c workload.Case) (warnings []string) {
	err := sched.RestartWithTimerSlack(c.EffectiveTimerSlack())
	if err != nil && c.TimerSlack != 0 {
		return []string{fmt.Sprintf("--timer-slack %v has no effect: %v", c.TimerSlack, err)}
	}
	return nil
}

// followCoordinator takes part in a trial on several machines, in which all processes but rank 0
// only follow instructions.
func followCoordinator(stop cli.Stops, plan *plan.Plan, stderr io.Writer) int {
	cancelExit := exitAtSecondStop(stop, 0)
	defer cancelExit()
	c := plan.Cluster
	fmt.Fprintf(stderr, "latencydemo: rank %d (%s): waiting for rank 0 at %s\n", c.Rank, c.Host, c.Coordinator)
	if err := ranks.Join(stop.Soft, plan); err != nil {
		return fail(stderr, err)
	}
	return exitValid
}

// measure locks the machine, and runs a comparison with the probe, repeated trials or a single trial.
func measure(stop cli.Stops, o *options, plan *plan.Plan, probe workload.Case, stdout, stderr io.Writer) int {
	if err := o.prepareOutputs(); err != nil {
		return fail(stderr, err)
	}
	release, err := o.lock(stop.Soft, stderr)
	if err != nil {
		return fail(stderr, err)
	}
	defer release()
	if !o.hasParent() { // a parent finds the warnings in the record
		for _, text := range plan.Warnings {
			fmt.Fprintf(stderr, "latencydemo: warning: %s\n", text)
		}
	}
	switch {
	case o.against != workload.ProbeNone:
		x := comparison{trials: newTrials(o, plan, stdout, stderr), probe: probe}
		return x.run(stop)
	case o.repeat > 1:
		return newTrials(o, plan, stdout, stderr).repeat(stop)
	default:
		return runOnce(stop, o, plan, stdout, stderr)
	}
}

// runOnce runs one trial, stores its record and prints the summary, even if storing fails.
func runOnce(stop cli.Stops, o *options, plan *plan.Plan, stdout, stderr io.Writer) int {
	cancelExit := exitAtSecondStop(stop, 0)
	defer cancelExit()
	outcome, err := runWithProgress(stop.Soft, o, plan, stderr)
	if err != nil {
		return fail(stderr, err)
	}
	record := outcome.Record
	writeErr := o.write(outcome, stdout)
	if !o.jsonToStdout() {
		printSummary(stdout, record, o.verbose)
	} else if !o.hasParent() {
		printProblems(stderr, record)
	}
	if writeErr != nil {
		return failWith(stderr, exitInvalid, writeErr)
	}
	if !record.Valid {
		return exitInvalid
	}
	return exitValid
}
