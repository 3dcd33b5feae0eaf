package session

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/secret"
)

// Prepare waits until the machine is ready for the trials, and starts the servers that stay up for them.
func (s *Session) Prepare(together []Trial) error {
	pause(s.Stop.Soft, s.PauseBefore(together))
	waitQuiet(s.Stop.Soft, s.WaitQuiet, together[0].GridCase().Case.CPUs, s.Say)
	if s.Stop.Soft.Err() != nil {
		return nil
	}
	if err := s.checkSpace(); err != nil {
		return err
	}
	return s.keepServers(together)
}

// PauseBefore returns how long the machine cools down before trials that run at the same time.
func (c *Config) PauseBefore(together []Trial) time.Duration {
	if c.CoolAlone && (len(together) > 1 || c.Stored.KeepServer <= 1 && !LeavesWork(*together[0].GridCase())) {
		return 0
	}
	return c.Cooldown
}

// LeavesWork reports whether a trial of c may leave work behind, on a disk or in a server that runs on. A fresh Felix has the same
// rate and latency without a pause before it.
func LeavesWork(c workload.PlannedCase) bool {
	return c.Case.Topology == workload.TopologyExternal || c.Case.Topology == workload.TopologyCluster || c.Case.System.Traits().Stores
}

// Run runs prepared trials, each in a fresh latencydemo process, and records them. Several run at the same time, and take turns. A
// trial that the user stops before it has measured anything leaves no record. A failed trial is no error, because the failure goes
// into its record. After an error, no trial may follow.
func (s *Session) Run(together []Trial) (err error) {
	defer func() { err = errors.Join(s.checkErr, err) }()
	trials, err := s.runTogether(together)
	if err != nil {
		return err
	}
	var damage error
	for i := range trials {
		damage = cmp.Or(damage, s.endBlock(&trials[i]))
		if err := s.save(&trials[i], len(trials)); err != nil {
			return err
		}
		damage = cmp.Or(damage, trials[i].damage())
	}
	return damage
}

// endedTrial is a trial whose process has ended.
type endedTrial struct {
	Trial
	process Process
	*Ending
	noise *runrecord.Noise // load of other programs, if several trials ran at the same time; nil = unknown
	bias  string           // why the slices of its pair may have distorted the result; "" if they have not
}

// GridCase returns the workload that t measures.
func (t Trial) GridCase() *workload.PlannedCase {
	planned := &t.Arm.Grid.Cells[t.Case]
	if t.Sizes != nil {
		planned = new(*planned)
		planned.Sizes = *t.Sizes
	}
	return planned
}

func (t Trial) isScout() bool { return t.Arm.Grid != nil && t.GridCase().Scout }

// runProcess runs latencydemo for a trial, and the arm's broker if that is a separate program. A
// failing process is not an error, because the failure goes into the trial's record.
func (s *Session) runProcess(t Trial, at place) (endedTrial, error) {
	if err := s.clearInFlight(t.Arm); err != nil {
		return endedTrial{}, fmt.Errorf("remove the files of an unfinished trial: %w", err)
	}
	p := Process{
		Binary:  t.Arm.Binary,
		Launch:  s.Stored.Launch,
		Args:    t.processArgs(at.flags),
		Files:   at.files,
		Out:     s.inFlightDir(t.Arm),
		Env:     slices.Concat(t.Arm.environOf(t.GridCase(), s.Env...), s.lessons(t), loopsEnv(s.Arms), awakeEnv(s.Arms, t)),
		Timeout: s.timeout(t),
		Overran: s.followOverruns(t),
		Noticed: s.passOn,

		Progressed: s.followProgress(t),
	}
	if len(p.Launch) == 0 {
		p.Slack = t.GridCase().Case.EffectiveTimerSlack()
	}
	var ending *Ending
	var err error
	if t.Arm.Broker != nil {
		ending, err = t.Arm.Broker.runTrial(s, t, &p) // adds the broker's address to p.Args
	} else if k := s.kept[t.Arm]; k != nil {
		ending, err = k.runTrial(s.Stop, &p)
	} else {
		ending, err = p.Run(s.Stop)
	}
	if t.Arm.Broker != nil && ending != nil { // Run has masked only the output of latencydemo
		ending.Output = []byte(secret.Hide(string(ending.Output)))
	}
	return endedTrial{Trial: t, process: p, Ending: ending}, err
}

// processArgs returns latencydemo's arguments for t: the workload's flags, extraFlags, and then the
// arm's own flags.
func (t Trial) processArgs(extraFlags []string) []string {
	args := t.Arm.flags(t.GridCase(), t.Slot.Trial)
	args = append(args, extraFlags...)
	if t.Arm.Flags != nil {
		args = append(args, t.Arm.Flags[t.Case]...)
	}
	return append(args, t.Arm.targetArgs(t.GridCase())...)
}

// flags returns latencydemo's flags for one trial of a workload. Unless the workload fixes a seed,
// the trial number seeds the payloads and publish times. These inputs therefore vary between
// trials, but trial 1 of every workload has the same seed.
func (a *Arm) flags(c *workload.PlannedCase, trial int) []string {
	args := c.Args()
	if c.Sizes.Seed == nil {
		args = append(args, "--seed", strconv.Itoa(trial))
	}
	return args
}

const (
	// minTimeout is the shortest timeout of a trial. It is far longer than a trial should take,
	// because a slow trial is a result and not a failure.
	minTimeout = 2 * time.Minute
	// launchAllowance is added to the timeout of a trial on several machines, which may take 2
	// minutes to connect to each other.
	launchAllowance = 3 * time.Minute
)

// timeout returns s.Timeout if set, and otherwise a multiple of the time that t should take.
func (s *Session) timeout(t Trial) time.Duration {
	if s.Timeout > 0 {
		return s.Timeout
	}
	const safetyFactor = 4
	estimate := s.Model.Trial(t.GridCase()).Round(time.Second)
	estimate *= time.Duration(max(1, len(s.Arms)/2)) // it may have to wait for the turns of all arms
	d := max(minTimeout, safetyFactor*estimate) + t.Arm.Target.ReadyWithin() + s.ColdWarmup(t.GridCase())
	d += workload.KindOf(&t.GridCase().Case).Overtime
	if t.GridCase().Case.Setup != "" {
		d += max(t.Arm.Target.ReadyWithin(), workload.DefaultSetupTime)
	}
	if len(s.Stored.Launch) > 0 {
		d += launchAllowance
	}
	return d
}

// inFlightDir returns the directory to which an arm's running trial writes its files. Once the
// trial has a record, saveFiles renames the directory.
func (s *Session) inFlightDir(a *Arm) string {
	return filepath.Join(s.Stored.Dir, store.RunsDir, "in-flight"+a.Name)
}

// clearInFlight empties that directory. What a long trial had stored there before it was killed moves to the directory of its run.
func (s *Session) clearInFlight(a *Arm) error {
	dir := s.inFlightDir(a)
	u, err := store.ReadUnfinished(dir)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable { // it may be whole, unlike one that cannot be parsed
		return err
	}
	if u != nil {
		return os.Rename(dir, s.Stored.RunDir(filepath.Base(u.Record.RunID)))
	}
	return os.RemoveAll(dir)
}

// save stores an ended trial: its files and its record.
// numConcurrent is the number of trials that ran at the same time, including t.
func (s *Session) save(t *endedTrial, numConcurrent int) error {
	r, err := s.recordOf(t)
	if err != nil {
		return err
	}
	if r == nil { // stopped before anything was measured
		return nil
	}
	if err := s.saveFiles(t, r); err != nil {
		return err
	}
	if k := s.kept[t.Arm]; k != nil {
		r.ServerID = k.id
	}
	if numConcurrent > 1 {
		r.Together = &numConcurrent
		r.Host.Noise = t.noise // a single trial measures the noise itself
		t.invalidateIfBiased(r)
	}
	if err := s.saveRecord(t.Trial, r); err != nil {
		return err
	}
	timeShare := t.Took / time.Duration(numConcurrent)
	s.markDone(t, r, timeShare)
	return nil
}

// saveFiles moves the files of a trial into the directory of its record. If the trial is not valid,
// it also stores what the process printed.
func (s *Session) saveFiles(t *endedTrial, r *runrecord.Record) error {
	runDir := s.Stored.RunDir(r.RunID)
	err := os.Rename(s.inFlightDir(t.Arm), runDir)
	if err != nil && !os.IsNotExist(err) { // a trial need not have written any files
		return fmt.Errorf("save the output of the trial: %w", err)
	}
	_ = os.Remove(runDir) // removes the directory only if it is empty
	store.CompressFiles(runDir, r.Files)
	if r.Valid || len(t.Output) == 0 {
		return nil
	}
	file, err := store.WriteFile(runDir, "output.txt", t.Output)
	if err != nil {
		return err
	}
	r.Files = append(r.Files, file)
	return nil
}

// saveRecord gives r its position in the session and appends it to the records file.
func (s *Session) saveRecord(t Trial, r *runrecord.Record) error {
	s.lastOrder++
	r.Order = new(s.lastOrder)
	s.label(r, t)
	r.Cause, _ = r.Why() // the session may have added a reason
	return store.Append(s.recordsFile(), r)
}

// label sets the session id and trial number of r, and in a comparison also the arm and the pair.
func (s *Session) label(r *runrecord.Record, t Trial) {
	r.SessionID = &s.Stored.SessionID
	r.Trial = new(t.Slot.Trial)
	if t.Arm.Name != "" { // only the arms of a comparison have names
		r.Arm = new(t.Arm.Name)
		r.Pair = new(t.Pair)
	}
}

// markDone adds a saved trial to s.Done, and refines the estimate of how long trials take.
func (s *Session) markDone(t *endedTrial, r *runrecord.Record, took time.Duration) {
	r.Uncalibrated = s.calibration != nil && !s.calibration.Covers(r)
	s.Done = append(s.Done, Done{Trial: t.Trial, Record: t.Arm.summaryOf(r), Took: took, Refused: t.refused()})
	if ranToItsEnd(r) {
		s.Model.Observe(t.GridCase(), took-s.ColdWarmup(t.GridCase()))
	}
}

// summaryOf returns what Done keeps of a record. A search needs the time series, to tell a final pause from a growing queue.
func (a *Arm) summaryOf(r *runrecord.Record) *runrecord.Record {
	summary := store.SummaryOf(r)
	if a.searches() {
		summary.Intervals = r.Intervals
	}
	return summary
}

func (a *Arm) searches() bool { return a.AtRate != nil }
