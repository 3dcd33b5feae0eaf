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

// calibrateWord is the name of the subcommand.
const calibrateWord = "calibrate"

// calibration implements `latencydemo calibrate`, which checks how accurate this benchmark tool (the bench) is on this machine.
// It measures a simulated broker with known behaviour, such as a fixed delay of 1 ms, and compares each reading with the truth.
type calibration struct {
	runrecord.Calibration // the result

	options *options
	outFile string // name of the result file in options.outDir; empty without --out
	ctx     context.Context
	stderr  io.Writer
	live    *cli.Live // progress line on stderr
}

// calibrate runs a calibration, prints its result and returns the exit code.
func calibrate(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c := &calibration{ctx: ctx, stderr: stderr, live: cli.NewLive(stderr)}
	c.options = &options{lockHeld: os.Getenv(host.LockHeldEnv)} // a parent process may already hold the machine-wide lock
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
	c.live.Show("") // clear the progress line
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

// run fills in the result. An error means that a trial (one benchmark run) failed to run or was interrupted.
func (c *calibration) run() error {
	c.Schema, c.StartedAt, c.OK = runrecord.CalibrationSchema, time.Now().UTC(), true
	checks := calibrationChecks()
	for i, planned := range checks {
		bar := cli.Bar(float64(i)/float64(len(checks)), progressBarWidth)
		c.live.Show(fmt.Sprintf("%-11s %s  %s", calibrateWord, bar, planned.name))
		if err := c.check(planned); err != nil {
			return err
		}
	}
	if !c.OK {
		return nil // an inaccurate bench has no usable range to determine
	}
	// The first check has the shortest delay, so its error is mostly the constant overhead that the bench adds to every latency.
	// The lowest trustworthy latency is the point at which this overhead equals the maximum relative error.
	shortest := &c.Checks[0]
	overheadNs := math.Abs(*shortest.Read - shortest.Truth)
	lowestNs := overheadNs / maxError
	c.LowestLatencyNs = &lowestNs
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

// check runs one check and appends its result. It clears c.OK if the reading is out of tolerance.
func (c *calibration) check(planned plannedCheck) error {
	w := workload.Case{Publishers: planned.streams, Streams: planned.streams, Load: planned.load}
	const warmupPerStream = 10
	sizes := trial.Sizes{Total: planned.total, Warmup: int64(warmupPerStream * planned.streams)}
	if planned.load == workload.LoadFlood {
		w.Acks = workload.AcksNone
	} else {
		sizes.Canary = c.options.sizes.Canary // --canary-delay distorts latencies on purpose, to test the calibration
	}
	if planned.broker.LoseEvery > 0 {
		sizes.IdleTimeout = time.Second // limit the wait for messages that will never arrive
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
		Tolerance: max(planned.tolerance*truth, planned.minTolerance), N: r.Counts.Delivered,
	}
	result.OK = math.Abs(read-truth) <= result.Tolerance // false for NaN
	c.Checks = append(c.Checks, result)
	c.OK = c.OK && result.OK
	return nil
}

// lowestRate is the rate, in messages/s, that the bench must sustain to be trusted at all.
const lowestRate = 1000

// findHighestRate finds the highest rate at which the bench publishes on time, with a resolution of 19 %. It clears c.OK if
// even lowestRate is too fast.
func (c *calibration) findHighestRate() error {
	const (
		stepsPerDoubling = 4
		steps            = 52 // up to about 8 million messages/s
	)
	rate := func(step int) float64 { return math.Round(lowestRate * math.Pow(2, float64(step)/stepsPerDoubling)) }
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

// maxLateness is the upper limit for the median publish delay. The delay matters because it counts towards the measured latency.
const maxLateness = 100 * time.Microsecond

// publishesOnTime publishes single messages at a fixed rate, and reports whether most of them leave on time.
func (c *calibration) publishesOnTime(rate float64) (bool, error) {
	const attempts = 3 // the machine may be busy for a moment
	for range attempts {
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

// costBatch is the batch size for the second measurement of CPU cost. The first measurement uses single messages.
const costBatch = 64

// cpuNsPerMessage measures the bench's own CPU time per message. The result is nil if CPU times are unavailable.
func (c *calibration) cpuNsPerMessage(batch int) (*float64, error) {
	w := workload.Case{Batch: batch, Load: workload.LoadFlood, Acks: workload.AcksNone}
	r, err := c.trial(w, trial.Sizes{Total: 500_000}, &trial.SimulatedBroker{})
	if err != nil {
		return nil, err
	}
	nsPerByte := runrecord.CPUSecondsPerGB.Value(r) // s/GB is the same as ns/byte
	return optional.Number(nsPerByte * float64(r.Case.Payload)), nil
}

// trial runs one trial against a simulated broker and returns the trial's record.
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
	// Keep the host description of the noisiest trial, in which other programs used the most CPU time.
	noise, worst := r.Host.Noise, c.Host.Noise
	if worst == nil || (noise != nil && optional.OrNaN(noise.OthersCPU) > optional.OrNaN(worst.OthersCPU)) {
		c.Host = r.Host
	}
	c.Build = r.Build
	return r, nil
}

// write writes the result to the destinations of --out and --json.
func (c *calibration) write(stdout io.Writer) error {
	if c.outFile != "" {
		line, err := c.Encode()
		if err != nil {
			return err
		}
		if _, err := runrecord.WriteFile(c.options.outDir, c.outFile, line); err != nil {
			return err
		}
	}
	return c.options.writeJSON(c, stdout)
}

// parseFlags parses args into c. With --help, it returns the help text instead.
func (c *calibration) parseFlags(args []string) (help string, err error) {
	f := pflag.NewFlagSet("latencydemo calibrate", pflag.ContinueOnError)
	f.Usage = func() {}
	f.SetOutput(io.Discard)
	f.StringVar(&c.options.jsonOut, "json", "", "append the result, one JSON line, to `FILE`; without FILE, print it on stdout")
	f.Lookup("json").NoOptDefVal = "-"
	f.StringVar(&c.outFile, "out", "", "write the result, as JSON, to `FILE`")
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
	if c.outFile != "" {
		c.options.outDir, c.outFile = filepath.Dir(c.outFile), filepath.Base(c.outFile)
	}
	if len(words) > 0 {
		return "", cli.Usagef("latencydemo calibrate --help lists the flags", "unexpected argument %q", words[0])
	}
	return "", nil
}
