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

// runAndRecord runs a trial in a fresh latencydemo and appends its record to the session. It does the same with t.Others, which
// run at the same time. A trial that the user stops before it has measured anything leaves no record.
func (s *Session) runAndRecord(t Trial) error {
	pause(s.Stop.Soft, s.Cooldown)
	waitQuiet(s.Stop.Soft, s.WaitQuiet, s.Say)
	if s.Stop.Soft.Err() != nil {
		return nil
	}
	if err := s.checkSpace(); err != nil {
		return err
	}
	speed := runSentinel(s.Sentinel) // of the machine, so that its changes are not mistaken for those of a commit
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

// runProcess runs latencydemo for a trial, and meanwhile the arm's broker if it has one. moreFlags are added to those of the
// case. A process that fails is no error, because the trial gets a record that says so.
func (s *Session) runProcess(t Trial, moreFlags ...string) (endedTrial, error) {
	if err := os.RemoveAll(s.inFlight(t.Arm)); err != nil {
		return endedTrial{}, fmt.Errorf("remove the files of an unfinished trial: %w", err)
	}
	c := &t.Arm.Grid.Cells[t.Cell] // the case
	args := append(t.Arm.flags(c, t.Slot.Trial), moreFlags...)
	if t.Arm.Flags != nil {
		args = append(args, t.Arm.Flags[t.Cell]...)
	}
	if t.Arm.Server != nil {
		args = append(args, "--serve", t.Arm.Server.Command, "--serve-dir", t.Arm.Server.Dir)
	}
	p := Process{
		Binary: t.Arm.Binary, Launch: s.Launch, Args: args, Out: s.inFlight(t.Arm), Env: t.Arm.Environ(), Timeout: s.timeout(c),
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

// flags returns latencydemo's flags for one trial of a case. The number of the trial is the seed of payloads and publish
// times. So they differ between the trials of a case, and are the same for trial 1 of all cases.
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

// launchTime is how much longer a trial on several machines may take. They have 2 minutes to come together.
const launchTime = 3 * time.Minute

func (s *Session) timeout(c *workload.Cell) time.Duration {
	if s.Timeout > 0 {
		return s.Timeout
	}
	d := max(minTimeout, 4*s.Model.Trial(c).Round(time.Second))
	if len(s.Launch) > 0 {
		d += launchTime
	}
	return d
}

// inFlight returns the directory for the files of an arm's running trial. When the trial has a record, saveFiles moves them.
func (s *Session) inFlight(a *Arm) string {
	return filepath.Join(s.Dir, runrecord.RunsDir, "in-flight"+a.Name)
}

// save appends the record of a trial, and the reading of the machine's speed before it. together is the number of trials that
// ran at the same time.
func (s *Session) save(t *endedTrial, speed sentinelReading, together int) error {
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
	s.order++
	r.Order = new(s.order)
	if together > 1 { // a single trial measures the noise itself
		r.Together, r.Host.Noise = &together, t.noise
	}
	s.label(r, t.Trial)
	if err := runrecord.Append(s.recordsFile(), r); err != nil {
		return err
	}
	r.Uncalibrated = s.calibration != nil && !s.calibration.Covers(r)
	d := Done{Trial: t.Trial, Record: r.Summary(), Took: t.Took / time.Duration(together)} // its share of the time
	s.Done = append(s.Done, d)
	if OutcomeOf(r).measured() {
		s.Model.Observe(&t.Arm.Grid.Cells[t.Cell], d.Took)
	}
	if s.Ended != nil {
		s.Ended(d)
	}
	return nil
}

// label writes into a record to which session, trial, arm and pair it belongs.
func (s *Session) label(r *runrecord.Record, t Trial) {
	r.SessionID, r.Trial = &s.SessionID, new(t.Slot.Trial)
	if name, pair := t.Arm.Name, t.Pair; name != "" {
		r.Arm, r.Pair = &name, &pair
	}
}

// recordOf returns the record of an ended trial. If latencydemo left none, or that of another case, it makes one that describes
// the failure. The record is nil if the user stopped the trial before it measured anything. The error means that the disk is
// full.
func (s *Session) recordOf(t *endedTrial) (*runrecord.Record, error) {
	c := &t.Arm.Grid.Cells[t.Cell]
	r := t.Record
	ending := t.Describe(t.process.Timeout)
	stopped := t.Quit || s.Stop.Soft.Err() != nil && !t.TimedOut // by the user
	switch {
	case r == nil && stopped:
		return nil, nil
	case r == nil:
		if err := s.fullDiskError(t.Ending); err != nil {
			return nil, err
		}
		r = s.substitute(t, fmt.Sprintf("%s: %s", ending, t.NoRecord))
	case r.Case.Key != c.Case.Key():
		r = s.substitute(t, fmt.Sprintf("%s: latencydemo recorded another case: %s", ending, r.Case.Key))
	case t.TimedOut, t.BrokerFailure != "", r.Valid && t.ExitCode != 0:
		text := "after its record: " + ending
		r.Valid, r.Error = false, &text
		r.Reasons = append(r.Reasons, text)
	}
	r.Case.Key = c.Key() // latencydemo does not know which sizes the grid varies
	if bench := t.Arm.BenchBuild; bench != nil {
		if r == t.Record { // latencydemo has recorded its own build
			bench = new(r.Build)
		}
		r.Bench = new("head") // the arm whose latencydemo measures all arms
		r.BenchBuild, r.Build = bench, Measured(t.Arm.Build, *bench)
	}
	return r, nil
}

// substitute makes a record for a trial that has none. It says what went wrong and what the process printed. It also describes
// the case, so that the failure is counted there.
func (s *Session) substitute(t *endedTrial, wrong string) *runrecord.Record {
	c := &t.Arm.Grid.Cells[t.Cell]
	args := t.process.Args
	text := fmt.Sprintf("no result: attempt %d of %d: %s", t.Attempt, t.Attempts, wrong)
	if output := excerpt(t.Output); output != "" {
		text += "\n" + output
	}
	r := newRecord(t.StartedAt, t.Took)
	r.Error, r.Reasons = &text, []string{"no result: " + t.Describe(t.process.Timeout)}
	r.Command, r.Rerun, r.Env = args, runrecord.Rerun(args), runrecord.MeasuredEnv(t.Arm.Environ())
	r.Build, r.Host, r.SizeGrade = t.Arm.Build, s.Host, string(workload.GradeNone)
	r.Kind, r.Latency.Kind, r.Latency.Inflight = c.Case.Kind(), c.Case.LatencyKind(), c.Case.Inflight
	plan := &t.Arm.Plans[t.Cell] // what latencydemo said that it would run
	r.Case, r.Lossless, r.Promise, r.Config = plan.Case, plan.Lossless, plan.Promise, plan.Config
	for _, d := range s.Done { // a measured trial of the same case has more details; the latest one stays
		known := d.Record
		if d.Arm != t.Arm || d.Cell != t.Cell || !OutcomeOf(known).measured() {
			continue
		}
		r.Case, r.Lossless, r.Build = known.Case, known.Lossless, known.Build
		if len(known.Config.Broker) > 0 { // a summary may lack it
			r.Config = known.Config
		}
	}
	r.Case.Key, r.Case.Case = c.Key(), c.Case // a binary of another commit may write the case differently
	if c.Sizes.Seed == nil {
		r.Case.Seed = uint64(t.Slot.Trial)
	}
	return r
}

// newRecord begins a record that latencydemo has not made. Its lists are empty and not nil, because JSON must show them as [].
func newRecord(began time.Time, took time.Duration) *runrecord.Record {
	return &runrecord.Record{
		Schema: runrecord.Schema, RunID: runrecord.NewSessionID(), StartedAt: began.UTC(), DurationNs: int64(took),
		Reasons: []string{}, Warnings: []string{}, Perturbed: []string{}, Stages: []runrecord.Stage{}, Trimmed: []string{},
		Files: []runrecord.File{},
	}
}

// excerpt returns at most 2 KiB of an output: its beginning and its end. A crash explains itself at the beginning, other
// failures at the end. saveFiles keeps the output beside the record.
func excerpt(output []byte) string {
	const most = 2 << 10
	text := strings.TrimSpace(strings.ToValidUTF8(string(output), "?"))
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most/2], "") + "\n…\n" + strings.ToValidUTF8(text[len(text)-most/2:], "")
	}
	return text
}

// saveFiles moves the files of a trial into the directory of its record. If the trial is not valid, it also stores what the
// process printed.
func (s *Session) saveFiles(t *endedTrial, r *runrecord.Record) error {
	to := s.RunDir(r.RunID)
	if err := os.Rename(s.inFlight(t.Arm), to); err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("save the output of the trial: %w", err)
	}
	_ = os.Remove(to) // fails if there are files in it
	if r.Valid || len(t.Output) == 0 {
		return nil
	}
	file, err := runrecord.WriteFile(to, "output.txt", t.Output)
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
	noisy := r.Host.Noise != nil && slices.Contains([]string{string(host.Noisy), string(host.Contaminated)}, r.Host.Noise.Grade)
	return Outcome{Valid: r.Valid, Failed: r.Error != nil && !r.Interrupted, Interrupted: r.Interrupted, Noisy: noisy}
}

// measured reports whether the trial ran to its end, valid or not.
func (o Outcome) measured() bool { return !o.Failed && !o.Interrupted }
