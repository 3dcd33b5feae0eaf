package session

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// runAndRecord runs one trial, a measurement of one workload in a fresh latencydemo process, and appends the trial's record
// to the session. Any trials in t.Others run concurrently and are recorded too. A trial that the user stops before it has
// measured anything leaves no record.
func (s *Session) runAndRecord(t Trial) error {
	pause(s.Stop.Soft, s.Cooldown)
	waitQuiet(s.Stop.Soft, s.WaitQuiet, s.Say)
	if s.Stop.Soft.Err() != nil {
		return nil
	}
	if err := s.checkSpace(); err != nil {
		return err
	}
	// Test the machine's speed, so that a change of the machine is not mistaken for the effect of a commit.
	speed := runSentinel(s.Sentinel)
	if s.Started != nil {
		s.Started(t)
	}
	trials, err := s.runTogether(append([]Trial{t}, t.Others...))
	if err != nil {
		return err
	}
	for i := range trials {
		if err := s.save(&trials[i], speed, len(trials)); err != nil {
			return err
		}
	}
	return nil
}

// endedTrial is a trial whose process has ended.
type endedTrial struct {
	Trial
	process Process
	*Ending
	noise *runrecord.Noise // load of other programs, if several trials ran at the same time; nil = unknown
}

// runProcess runs latencydemo for a trial. If the trial's arm (the build or configuration being measured) has a separate
// broker, runProcess runs the broker too. A failing process is not an error, because the failure goes into the trial's
// record.
func (s *Session) runProcess(t Trial, extraFlags ...string) (endedTrial, error) {
	if err := os.RemoveAll(s.inFlightDir(t.Arm)); err != nil {
		return endedTrial{}, fmt.Errorf("remove the files of an unfinished trial: %w", err)
	}
	c := &t.Arm.Grid.Cells[t.Cell] // the workload
	args := append(t.Arm.flags(c, t.Slot.Trial), extraFlags...)
	if t.Arm.Flags != nil {
		args = append(args, t.Arm.Flags[t.Cell]...)
	}
	if t.Arm.Server != nil {
		args = append(args, "--serve", t.Arm.Server.Command, "--serve-dir", t.Arm.Server.Dir)
	}
	p := Process{
		Binary: t.Arm.Binary, Launch: s.Launch, Args: args, Out: s.inFlightDir(t.Arm),
		Env: t.Arm.Environ(), Timeout: s.timeout(c),
	}
	var e *Ending
	var err error
	if t.Arm.Broker != nil {
		e, err = t.Arm.Broker.runTrial(s, t, &p) // adds the broker's address to p.Args
	} else {
		e, err = p.Run(s.Stop)
	}
	return endedTrial{Trial: t, process: p, Ending: e}, err
}

// flags returns latencydemo's flags for one trial of a workload. Unless the workload fixes a seed, the trial number seeds
// the payloads and publish times. These inputs therefore vary between trials, but trial 1 of every workload has the same
// seed.
func (a *Arm) flags(c *workload.Cell, trial int) []string {
	args := a.withoutAwake(c.Args()) // an old latencydemo does not know --awake
	if c.Sizes.Seed == nil {
		args = append(args, "--seed", strconv.Itoa(trial))
	}
	return args
}

// minTimeout is the shortest timeout of a trial. It is far longer than a trial should take, because a slow trial is a
// result and not a failure.
const minTimeout = 2 * time.Minute

// launchAllowance is added to the timeout of a trial on several machines, which may take 2 minutes to connect to each other.
const launchAllowance = 3 * time.Minute

// timeout returns s.Timeout if set, and otherwise derives a timeout from the estimated duration of a trial of c.
func (s *Session) timeout(c *workload.Cell) time.Duration {
	if s.Timeout > 0 {
		return s.Timeout
	}
	const safetyFactor = 4
	d := max(minTimeout, safetyFactor*s.Model.Trial(c).Round(time.Second))
	if len(s.Launch) > 0 {
		d += launchAllowance
	}
	return d
}

// inFlightDir returns the directory to which an arm's running trial writes its files. Once the trial has a record, saveFiles
// renames the directory.
func (s *Session) inFlightDir(a *Arm) string {
	return filepath.Join(s.Dir, runrecord.RunsDir, "in-flight"+a.Name)
}

// save appends the trial's record and the preceding speed reading to their files, and adds the trial to s.Done.
// numConcurrent is the number of trials that ran at the same time, including t.
func (s *Session) save(t *endedTrial, speed sentinelReading, numConcurrent int) error {
	r, err := s.recordOf(t)
	if err != nil || r == nil {
		return err
	}
	if err := s.saveFiles(t, r); err != nil {
		return err
	}
	if s.Sentinel > 0 {
		reading := speed.record(r.Case, s.Host)
		s.label(reading, t.Trial)
		if err := runrecord.Append(filepath.Join(s.Dir, runrecord.SentinelsFile), reading); err != nil {
			return err
		}
		s.Sentinels = append(s.Sentinels, reading)
	}
	s.lastOrder++
	r.Order = new(s.lastOrder)
	if numConcurrent > 1 { // a single trial measures the noise itself
		r.Together, r.Host.Noise = &numConcurrent, t.noise
	}
	s.label(r, t.Trial)
	if err := runrecord.Append(s.recordsFile(), r); err != nil {
		return err
	}
	r.Uncalibrated = s.calibration != nil && !s.calibration.Covers(r)
	timeShare := t.Took / time.Duration(numConcurrent)
	d := Done{Trial: t.Trial, Record: r.Summary(), Took: timeShare}
	s.Done = append(s.Done, d)
	if OutcomeOf(r).measured() {
		s.Model.Observe(&t.Arm.Grid.Cells[t.Cell], d.Took)
	}
	if s.Ended != nil {
		s.Ended(d)
	}
	return nil
}

// label sets the session id and trial number of r, and in a comparison also the arm and the pair number.
func (s *Session) label(r *runrecord.Record, t Trial) {
	r.SessionID, r.Trial = &s.SessionID, new(t.Slot.Trial)
	if name, pair := t.Arm.Name, t.Pair; name != "" {
		r.Arm, r.Pair = &name, &pair
	}
}

// recordOf returns the record to store for an ended trial. If latencydemo printed no record, or the record of a different
// workload, recordOf returns a substitute that describes the failure. It returns nil if the user stopped the trial before
// anything was measured. It returns an error only if the disk is full.
func (s *Session) recordOf(t *endedTrial) (*runrecord.Record, error) {
	c := &t.Arm.Grid.Cells[t.Cell]
	r := t.Record
	ending := t.Describe(t.process.Timeout)
	stopRequested := s.Stop.Soft.Err() != nil
	stoppedByUser := t.Quit || (stopRequested && !t.TimedOut)
	switch {
	case r == nil && stoppedByUser:
		return nil, nil
	case r == nil:
		if err := s.fullDiskError(t.Ending); err != nil {
			return nil, err
		}
		r = s.substitute(t, fmt.Sprintf("%s: %s", ending, t.NoRecord))
	case r.Case.Key != c.Case.Key():
		r = s.substitute(t, fmt.Sprintf("%s: latencydemo recorded another case: %s", ending, r.Case.Key))
	case t.TimedOut, t.BrokerFailure != "", r.Valid && t.ExitCode != 0: // a failure that the record cannot know about
		text := "after its record: " + ending
		r.Valid, r.Error = false, &text
		r.Reasons = append(r.Reasons, text)
	}
	r.Case.Key = c.Key() // the cell's key also names the varied sizes, which latencydemo does not know
	if bench := t.Arm.BenchBuild; bench != nil {
		if r == t.Record { // not a substitute, so r.Build is latencydemo's own build
			bench = new(r.Build)
		}
		r.Bench = new("head") // the arm whose latencydemo measures all arms
		r.BenchBuild, r.Build = bench, Measured(t.Arm.Build, *bench)
	}
	return r, nil
}

// substitute creates a placeholder record for a trial that left no usable record. The placeholder holds the failure and an
// excerpt of the output. It also describes the workload, so that the failure is attributed to the right workload.
func (s *Session) substitute(t *endedTrial, failure string) *runrecord.Record {
	c := &t.Arm.Grid.Cells[t.Cell]
	args := t.process.Args
	text := fmt.Sprintf("no result: attempt %d of %d: %s", t.Attempt, t.Attempts, failure)
	if output := excerpt(t.Output); output != "" {
		text += "\n" + output
	}
	r := newRecord(t.StartedAt, t.Took)
	r.Error, r.Reasons = &text, []string{"no result: " + t.Describe(t.process.Timeout)}
	r.Command, r.Rerun, r.Env = args, runrecord.Rerun(args), runrecord.MeasuredEnv(t.Arm.Environ())
	r.Build, r.Host, r.SizeGrade = t.Arm.Build, s.Host, string(workload.GradeNone)
	r.Kind, r.Latency.Kind, r.Latency.Inflight = c.Case.Kind(), c.Case.LatencyKind(), c.Case.Inflight
	plan := &t.Arm.Plans[t.Cell] // the result of latencydemo's dry run
	r.Case, r.Lossless, r.Promise, r.Config = plan.Case, plan.Lossless, plan.Promise, plan.Config
	for _, d := range s.Done { // a completed trial of the same workload has more details than the plan; the latest wins
		earlier := d.Record
		if d.Arm != t.Arm || d.Cell != t.Cell || !OutcomeOf(earlier).measured() {
			continue
		}
		r.Case, r.Lossless, r.Build = earlier.Case, earlier.Lossless, earlier.Build
		if len(earlier.Config.Broker) > 0 { // otherwise keep the plan's config
			r.Config = earlier.Config
		}
	}
	r.Case.Key, r.Case.Case = c.Key(), c.Case // a binary from another commit may spell the workload differently
	if c.Sizes.Seed == nil {
		r.Case.Seed = uint64(t.Slot.Trial)
	}
	return r
}

// newRecord returns the skeleton of a record that does not come from latencydemo. Its slices are empty rather than nil, so
// that they are encoded as [].
func newRecord(began time.Time, took time.Duration) *runrecord.Record {
	return &runrecord.Record{
		Schema: runrecord.Schema, RunID: runrecord.NewSessionID(), StartedAt: began.UTC(), DurationNs: int64(took),
		Reasons: []string{}, Warnings: []string{}, Perturbed: []string{}, Stages: []runrecord.Stage{}, Trimmed: []string{},
		Files: []runrecord.File{},
	}
}

// excerpt shortens output to about 2 KiB by keeping the beginning and the end. The cause of a crash is printed at the
// beginning, and the cause of other failures at the end. saveFiles stores the unabridged text.
func excerpt(output []byte) string {
	const maxBytes = 2 << 10
	text := strings.TrimSpace(strings.ToValidUTF8(string(output), "?"))
	if len(text) > maxBytes {
		head, tail := text[:maxBytes/2], text[len(text)-maxBytes/2:]
		text = strings.ToValidUTF8(head, "") + "\n…\n" + strings.ToValidUTF8(tail, "") // the cuts may split a rune
	}
	return text
}

// saveFiles moves the files of a trial into the directory of its record. If the trial is not valid, it also stores what the
// process printed.
func (s *Session) saveFiles(t *endedTrial, r *runrecord.Record) error {
	runDir := s.RunDir(r.RunID)
	if err := os.Rename(s.inFlightDir(t.Arm), runDir); err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("save the output of the trial: %w", err)
	}
	_ = os.Remove(runDir) // removes the directory only if it is empty
	if r.Valid || len(t.Output) == 0 {
		return nil
	}
	file, err := runrecord.WriteFile(runDir, "output.txt", t.Output)
	if err != nil {
		return err
	}
	r.Files = append(r.Files, file)
	return nil
}

// Outcome is the result of one trial.
type Outcome struct{ Valid, Failed, Interrupted, Noisy bool }

// OutcomeOf returns the result that a record describes. Invalid trials count as measured. Failed trials have an error: they
// crashed, hung or left no record.
func OutcomeOf(r *runrecord.Record) Outcome {
	noisyGrades := []string{string(host.Noisy), string(host.Contaminated)}
	noisy := r.Host.Noise != nil && slices.Contains(noisyGrades, r.Host.Noise.Grade)
	return Outcome{Valid: r.Valid, Failed: r.Error != nil && !r.Interrupted, Interrupted: r.Interrupted, Noisy: noisy}
}

// measured reports whether the trial ran to its end, valid or not.
func (o Outcome) measured() bool { return !o.Failed && !o.Interrupted }
