package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/host/lock"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/target"
)

// calibrateWord is the name of the subcommand.
const calibrateWord = "calibrate"

// calibration implements `latencydemo calibrate`, which checks how accurate this benchmark tool is
// on this machine. It has two steps:
//
//  1. Measure simulated brokers with known behaviour, such as a fixed delay of 1 ms, and compare
//     each reading with the truth.
//  2. If all readings are right, find the range of latencies and rates in which the tool is usable.
type calibration struct {
	result runrecord.Calibration

	options *options
	outFile string // name of the result file in options.outDir; empty without --out
	stderr  io.Writer
	live    *cli.Live // progress line on stderr
}

// calibrate runs a calibration, prints its result and returns the exit code.
func calibrate(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c := &calibration{
		options: &options{lockHeld: os.Getenv(lock.HeldEnv)},
		stderr:  stderr,
		live:    cli.NewLive(stderr),
	}
	flags := c.newFlags()
	err := c.parseFlags(flags, args)
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprintf(stdout, calibrateHelp, flags.FlagUsages())
		return exitValid
	}
	if err != nil {
		return fail(stderr, err)
	}

	if err := c.options.prepareOutputs(); err != nil {
		return fail(stderr, err)
	}
	release, err := c.options.lock(ctx, stderr)
	if err != nil {
		return fail(stderr, err)
	}
	defer release()

	if err := c.run(ctx); err != nil {
		return fail(stderr, err)
	}
	return c.report(stdout)
}

// run fills in c.result. A wrong reading is not an error, but clears c.result.OK. An error means
// that a trial (one benchmark run) failed to run or was interrupted.
func (c *calibration) run(ctx context.Context) error {
	defer c.live.Show("") // clear the progress line
	c.result = runrecord.Calibration{
		Schema:    runrecord.CalibrationSchema,
		StartedAt: time.Now().UTC(),
		OK:        true,
	}
	checks := calibrationChecks()
	for i, planned := range checks {
		bar := cli.Bar(float64(i)/float64(len(checks)), progressBarWidth)
		c.showStatus(bar + "  " + planned.name)
		if err := c.runCheck(ctx, planned); err != nil {
			return err
		}
	}
	if !c.result.OK {
		return nil // an inaccurate tool has no usable range to determine
	}
	c.showStatus("the highest rate, and the cost of a message")
	return c.findUsableRange(ctx)
}

func (c *calibration) showStatus(text string) {
	c.live.Show(fmt.Sprintf("%-11s %s", calibrateWord, text))
}

// runTrial runs the workload w against a simulated broker and returns the trial's record.
func (c *calibration) runTrial(
	ctx context.Context, w workload.Case, sizes plan.Sizes, broker *plan.SimulatedBroker,
) (*runrecord.Record, error) {
	const payloadBytes = 256
	w.Payload = payloadBytes
	sizes.Seed = 1
	spec := plan.Spec{Case: w, Sizes: sizes, Simulated: broker, Stderr: c.stderr}
	plan, err := target.Resolve(spec)
	if err != nil {
		return nil, err
	}
	outcome, err := trial.Run(ctx, plan)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted: a calibration needs all its trials")
	}
	if err != nil {
		return nil, err
	}
	record := outcome.Record
	c.keepNoisiestHost(record.Host)
	c.result.Build = record.Build
	return record, nil
}

// keepNoisiestHost makes the result describe the machine during the trial in which other programs
// used the most CPU time.
func (c *calibration) keepNoisiestHost(latest runrecord.Host) {
	worst := c.result.Host.Noise
	if worst == nil {
		c.result.Host = latest
		return
	}
	noise := latest.Noise
	if noise != nil && optional.OrNaN(noise.OthersCPU) > optional.OrNaN(worst.OthersCPU) {
		c.result.Host = latest
	}
}

// report prints and stores the result, and returns the exit code.
func (c *calibration) report(stdout io.Writer) int {
	if !c.options.jsonToStdout() {
		printCalibration(stdout, &c.result, c.options.verbose)
	} else if !c.result.OK { // stdout carries JSON, so a failure is explained on stderr
		printCalibration(&prefixWriter{w: c.stderr}, &c.result, c.options.verbose)
	}
	if err := c.write(stdout); err != nil {
		return failWith(c.stderr, exitInvalid, err)
	}
	if !c.result.OK {
		return exitInvalid
	}
	return exitValid
}

// write writes the result to the destinations of --out and --json.
func (c *calibration) write(stdout io.Writer) error {
	if c.outFile != "" {
		line, err := c.result.Encode()
		if err != nil {
			return err
		}
		if _, err := runrecord.WriteFile(c.options.outDir, c.outFile, line); err != nil {
			return err
		}
	}
	return c.options.writeJSON(&c.result, stdout)
}
