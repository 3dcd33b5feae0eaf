package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// calibrateWord asks for a calibration if it is the first argument.
const calibrateWord = "calibrate"

// calibration is a run of `latencydemo calibrate`. It measures a simulated broker whose behaviour is known. That shows how far
// this program, the bench, can be trusted on this machine.
type calibration struct {
	runrecord.Calibration // the result

	options *options
	out     string // file name for the result, in the directory options.outDir; "" = none
	ctx     context.Context
	stderr  io.Writer
	live    *cli.Live // on stderr; tells which check runs
}

// calibrate runs a calibration, prints its result and returns the exit code.
func calibrate(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c := &calibration{ctx: ctx, stderr: stderr, live: cli.NewLive(stderr)}
	c.options = &options{lockHeld: os.Getenv(host.LockHeldEnv)} // a parent process may hold the lock
	help, err := c.parseFlags(args)
	switch {
	case help != "":
		fmt.Fprint(stdout, help)
		return exitValid
	case err != nil:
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
	err = c.run()
	c.live.Show("") // removes the last line
	if err != nil {
		return fail(stderr, err)
	}
	switch {
	case !c.options.jsonToStdout():
		c.print(stdout)
	case !c.OK:
		c.print(&prefixWriter{w: stderr})
	}
	if err := c.write(stdout); err != nil {
		return failWith(stderr, exitInvalid, err)
	}
	if !c.OK {
		return exitInvalid
	}
	return exitValid
}

// run fills in the result. An error means that a trial could not run, or that the user interrupted it.
func (c *calibration) run() error {
	c.Schema, c.StartedAt, c.OK = runrecord.CalibrationSchema, time.Now().UTC(), true
	checks := calibrationChecks()
	for i, planned := range checks {
		c.live.Show(fmt.Sprintf("%-11s %s  %s", calibrateWord, cli.Bar(float64(i)/float64(len(checks)), 24), planned.name))
		if err := c.check(planned); err != nil {
			return err
		}
	}
	if !c.OK {
		return nil // figures that are wrong have no range in which they are right
	}
	// The first check has the shortest delay. Its error is mostly what the bench adds to every latency.
	shortest := &c.Checks[0]
	lowest := math.Abs(*shortest.Read-shortest.Truth) / maxError // the error is a smaller share of higher latencies
	c.LowestLatencyNs = &lowest
	c.live.Show(fmt.Sprintf("%-11s the highest rate, and the cost of a message", calibrateWord))
	if err := c.findHighestRate(); err != nil {
		return err
	}
	var err error
	if c.CPUNsPerMsg, err = c.cpuNsPerMessage(1); err != nil {
		return err
	}
	c.CPUNsPerMsgInBatch, err = c.cpuNsPerMessage(costBatch)
	return err
}

// check runs one check and adds its result. If the bench read something wrong, c.OK becomes false.
func (c *calibration) check(planned plannedCheck) error {
	w := workload.Case{Publishers: planned.streams, Streams: planned.streams, Load: planned.load}
	sizes := trial.Sizes{Total: planned.total, Warmup: int64(10 * planned.streams)}
	if planned.load == workload.LoadFlood {
		w.Acks = workload.AcksNone
	} else {
		sizes.Canary = c.options.sizes.Canary // can falsify the latencies
	}
	if planned.broker.LoseEvery > 0 {
		sizes.IdleTimeout = time.Second // the trial waits so long for the lost messages
	}
	r, err := c.trial(w, sizes, &planned.broker)
	if err != nil {
		return err
	}
	truth, read := planned.truth(planned.broker.Served), planned.read(r)
	if math.IsNaN(truth) {
		return fmt.Errorf("%s: nothing was measured: %s", planned.name, strings.Join(r.Reasons, "; "))
	}
	result := runrecord.CalibrationCheck{
		Name: planned.name, Unit: planned.unit, Truth: truth, Read: optional.Number(read),
		Tolerance: max(planned.tolerance*truth, planned.leastTolerance), N: r.Counts.Delivered,
	}
	result.OK = math.Abs(read-truth) <= result.Tolerance // false for NaN
	c.Checks = append(c.Checks, result)
	c.OK = c.OK && result.OK
	return nil
}

const lowestRate = 1000 // messages/s; a bench that is late at this rate is not trusted

// findHighestRate finds the highest rate at which the bench publishes on time, to 19 %. If there is none, c.OK becomes
// false.
func (c *calibration) findHighestRate() error {
	const steps = 52 // up to 8 million messages/s; four steps double the rate
	rate := func(step int) float64 { return math.Round(lowestRate * math.Pow(2, float64(step)/4)) }
	low, high := 0, steps // a binary search for the first step that is too fast
	for low < high {
		middle := (low + high) / 2
		onTime, err := c.publishesOnTime(rate(middle))
		switch {
		case err != nil:
			return err
		case onTime:
			low = middle + 1
		default:
			high = middle
		}
	}
	if low == 0 {
		c.OK = false
		return nil
	}
	highest := rate(low - 1)
	c.HighestMsgsPerSec = &highest
	return nil
}

// maxLateness is how late the median message may be published. Its latency includes this delay.
const maxLateness = 100 * time.Microsecond

// publishesOnTime publishes single messages at a fixed rate, and reports whether most of them leave on time.
func (c *calibration) publishesOnTime(rate float64) (bool, error) {
	for range 3 { // the machine may be busy for a moment
		w := workload.Case{Rate: rate, Acks: workload.AcksNone}
		sizes := trial.Sizes{Duration: 400 * time.Millisecond, Warmup: 100}
		r, err := c.trial(w, sizes, &trial.SimulatedBroker{})
		if err != nil {
			return false, err
		}
		delay := r.Latency.PublishDelay
		if r.Valid && delay != nil && delay.P50Ns != nil && time.Duration(*delay.P50Ns) <= maxLateness {
			return true, nil
		}
	}
	return false, nil
}

// costBatch is the size of the batches for which the bench's cost is measured, besides single messages.
const costBatch = 64

// cpuNsPerMessage measures the CPU time that the bench itself takes for a message. nil means unknown.
func (c *calibration) cpuNsPerMessage(batch int) (*float64, error) {
	w := workload.Case{Batch: batch, Load: workload.LoadFlood, Acks: workload.AcksNone}
	r, err := c.trial(w, trial.Sizes{Total: 500_000}, &trial.SimulatedBroker{})
	if err != nil {
		return nil, err
	}
	nsPerByte := runrecord.CPUSecondsPerGB.Value(r) // s/GB is the same as ns/byte
	return optional.Number(nsPerByte * float64(r.Case.Payload)), nil
}

// trial runs one trial with a simulated broker, whose right result is known.
func (c *calibration) trial(w workload.Case, sizes trial.Sizes, broker *trial.SimulatedBroker) (*runrecord.Record, error) {
	w.Payload, sizes.Seed = 256, 1
	plan, err := trial.Spec{Case: w, Sizes: sizes, Simulated: broker, Stderr: c.stderr}.Resolve()
	if err != nil {
		return nil, err
	}
	out, err := trial.Run(c.ctx, plan)
	switch {
	case c.ctx.Err() != nil:
		return nil, errors.New("interrupted: a calibration needs all its trials")
	case err != nil:
		return nil, err
	}
	r := out.Record
	// The result describes the host as it was in the noisiest trial, when other programs took the most CPU time.
	if n, most := r.Host.Noise, c.Host.Noise; most == nil || n != nil && optional.OrNaN(n.OthersCPU) > optional.OrNaN(most.OthersCPU) {
		c.Host = r.Host
	}
	c.Build = r.Build
	return r, nil
}

// write writes the result where --out and --json say.
func (c *calibration) write(stdout io.Writer) error {
	if c.out != "" {
		line, err := c.Encode()
		if err != nil {
			return err
		}
		if _, err := runrecord.WriteFile(c.options.outDir, c.out, line); err != nil {
			return err
		}
	}
	return c.options.writeJSON(c, stdout)
}

// parseFlags returns the help text if the user asks for it.
func (c *calibration) parseFlags(args []string) (help string, err error) {
	f := pflag.NewFlagSet("latencydemo calibrate", pflag.ContinueOnError)
	f.Usage = func() {}
	f.SetOutput(io.Discard)
	f.StringVar(&c.options.jsonOut, "json", "", "append the result, one JSON line, to `FILE`; without FILE, print it on stdout")
	f.Lookup("json").NoOptDefVal = "-"
	f.StringVar(&c.out, "out", "", "write the result, as JSON, to `FILE`")
	f.BoolVarP(&c.options.verbose, "verbose", "v", false, "print every check")
	f.BoolVar(&c.options.noWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.DurationVar(&c.options.sizes.Canary.Delay, "canary-delay", 0, "falsify the stamps by this time, to test the calibration")
	f.Lookup("canary-delay").Hidden = true
	if err := f.Parse(args); errors.Is(err, pflag.ErrHelp) {
		return `latencydemo calibrate measures systems whose behaviour is known. It tells how far you can trust the bench on
this machine. It takes about 15 s.

` + f.FlagUsages() + `
exit codes: 0 every check passed; 1 a check failed, or the calibration was interrupted; 2 usage
`, nil
	} else if err != nil {
		return "", cli.Usagef("latencydemo calibrate --help lists the flags", "%w", err)
	}
	words := f.Args()
	if c.options.jsonOut == "-" && len(words) == 1 { // pflag takes an optional value only after "="
		c.options.jsonOut, words = words[0], nil
	}
	if c.out != "" {
		c.options.outDir, c.out = filepath.Dir(c.out), filepath.Base(c.out)
	}
	if len(words) > 0 {
		return "", cli.Usagef("latencydemo calibrate --help lists the flags", "unexpected argument %q", words[0])
	}
	return "", nil
}
