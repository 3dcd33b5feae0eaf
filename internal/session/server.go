package session

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/machine/subprocess"
	"felix/internal/plan/grid"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/store"
)

// With Session.KeepServer, a third-party server stays up for a block of trials of one case. A latencydemo of its own starts
// and holds it, because only that program knows the drivers.
const (
	// HoldFlag makes latencydemo start the server of its case, print one line that describes the server, and stop the server
	// at the end of its stdin.
	HoldFlag = "hold-server"
	// HeldEnv holds that line for a trial, which then starts no server. As a variable it stays out of the record's command,
	// which can therefore be run on its own.
	HeldEnv = "LATENCYDEMO_HELD_SERVER"

	// CheckFlag makes latencydemo send a few messages through its server, in place of a trial.
	CheckFlag = "check"
	// TrialsFollowEnv keeps that check from trying the server's limits. A case that exceeds one must not end a whole session.
	TrialsFollowEnv = "LATENCYDEMO_TRIALS_FOLLOW"
)

// CanKeepServer reports whether the server of a case can stay up between trials. Felix's broker is a part of the trial's own
// processes, and an emulated link ends with its trial.
func CanKeepServer(c *workload.Case) bool {
	startsHere := c.Topology != workload.TopologyExternal && c.Topology != workload.TopologyCluster
	return c.System != workload.SystemFelix && startsHere && c.Link == (levels.Link{}) && workload.Refuses(c, workload.UseKeptServer) == nil
}

// KeepsServer reports whether the server of c stays up between the trials of s.
func (s *Config) KeepsServer(c *workload.Case) bool {
	asked := (s.OneServer || s.Stored.KeepServer > 1) && (s.Stored.KeptSystems == nil || slices.Contains(s.Stored.KeptSystems, c.System))
	return asked && CanKeepServer(c)
}

// keepsServerOf is KeepsServer for a trial. Scouts are too short to pay for a slow start each, so those of one round share a server.
// A long case is about the life of a server, and always gets a fresh one.
func (s *Session) keepsServerOf(t Trial) bool {
	if t.GridCase().Long {
		return false
	}
	c := &t.GridCase().Case
	startsSlowly := c.System.Traits().StartTimeout > 0
	return s.KeepsServer(c) || t.isScout() && startsSlowly && CanKeepServer(c)
}

// shareServer reports whether one server process can serve two cases of an arm in the same block.
func shareServer(a, b *workload.PlannedCase) bool {
	x, y := &a.Case, &b.Case
	sameServer := x.System == y.System && x.Setup == y.Setup && x.CPUs == y.CPUs && x.Procs == y.Procs && maps.Equal(x.SystemSet, y.SystemSet)
	return a == b || a.IsShortScout() && b.IsShortScout() && sameServer && maps.Equal(a.Env, b.Env) && CanKeepServer(y)
}

// serverWarmUp returns how long a server that stays up runs c before its first trial. It is 0 if the warm-up of the trial
// is long enough.
func serverWarmUp(c *workload.PlannedCase) time.Duration {
	if coldTime := c.Case.System.Traits().ColdTime; coldTime > c.Sizes.WarmupTime && CanKeepServer(&c.Case) {
		return coldTime
	}
	return 0
}

// ColdWarmup returns what a trial of c takes beyond the estimate of s.Model, to warm a server of its own.
func (s *Session) ColdWarmup(c *workload.PlannedCase) time.Duration {
	if s.KeepsServer(&c.Case) && !c.Long {
		return 0
	}
	return c.ColdWarmup()
}

// SetUpTime estimates how long it takes to start and to warm a server that stays up, if t is the first trial on it.
func (s *Session) SetUpTime(t Trial) time.Duration {
	if !s.keepsServerOf(t) || t.isScout() || s.OneServer && s.kept[t.Arm] != nil {
		return 0
	}
	return grid.ServerStart(&t.GridCase().Case) + serverWarmUp(t.GridCase())
}

// keptServer is a server that stays up, seen through the process that holds it.
type keptServer struct {
	caseIndex, block int
	id               string // Record.ServerID
	line             string // the value of HeldEnv; "" if the server did not start
	cold             string // a warning for its trials; "" unless its warm-up has failed

	process *subprocess.Process
	stdin   io.Closer // closing it stops the server
	printed subprocess.Tail
	args    []string // of the process
}

// keepServers makes sure that the trials find their servers running, and stops all others, which would disturb them. It
// replaces a server that has ended.
func (s *Session) keepServers(trials []Trial) error {
	first := trials[0]
	for arm, k := range s.kept {
		sameBlock := s.OneServer || k.block == first.Block && shareServer(&arm.Grid.Cells[k.caseIndex], &arm.Grid.Cells[first.Case])
		if !sameBlock || k.process.HasExited() {
			delete(s.kept, arm)
			if err := k.stop(s.Stop); err != nil {
				return err
			}
		}
	}
	for _, t := range trials {
		if !s.keepsServerOf(t) || s.kept[t.Arm] != nil {
			continue
		}
		k, err := s.startServer(t)
		if err != nil {
			return err
		}
		if s.kept == nil {
			s.kept = map[*Arm]*keptServer{}
		}
		s.kept[t.Arm] = k
		if err := s.warmUp(k, t); err != nil {
			return err
		}
	}
	return nil
}

// warmUp runs the case of t on its new server for as long as that is cold. The result is not recorded, but a failure is
// reported, also in the record of each trial on that server.
func (s *Session) warmUp(k *keptServer, t Trial) error {
	planned := *t.GridCase()
	c := &planned.Case
	coldTime := serverWarmUp(&planned)
	if coldTime == 0 || k.line == "" {
		return nil
	}
	if c.Load != workload.LoadOpen && c.Load != workload.LoadClosed {
		c.Load, c.Burst = workload.LoadSaturate, 0
	}
	*c = workload.Warming(*c)
	c.Overload, c.Slow, c.Stall = true, nil, nil
	planned.Sizes = workload.Sizes{Duration: coldTime, AllowUndersized: true}
	s.Say(fmt.Sprintf("warming %s up for %v", c.System, coldTime))
	args := slices.Concat(t.Arm.flags(&planned, t.Slot.Trial), t.Arm.targetArgs(&planned))
	p := &Process{Binary: t.Arm.Binary, Args: args, Env: t.Arm.environOf(t.GridCase()), Timeout: s.timeout(t) + coldTime}
	e, err := k.runTrial(s.Stop, p)
	if err != nil || s.Stop.Soft.Err() != nil || e.Record != nil && e.Record.Valid {
		return err
	}
	why := cmp.Or(e.BrokerFailure.Text, e.Complaint.Message, e.Describe(p.Timeout))
	if e.Record != nil {
		why = strings.Join(e.Record.Reasons, "; ")
	}
	k.cold = fmt.Sprintf("warm-up: %s may still be cold, because its warm-up failed: %s", c.System, why)
	s.Say(k.cold)
	return nil
}

// endBlock stops the server of t if t was its last trial, so that a crash at its end counts against t, before a verdict.
func (s *Session) endBlock(t *endedTrial) error {
	k := s.kept[t.Arm]
	if k == nil || !t.EndsBlock || s.OneServer {
		return nil
	}
	err := k.stop(s.Stop)
	printed := k.output()
	if failure := printed.Failure; !t.BrokerFailure.Found() && failure.Code == finding.CodeCrashAtEnd {
		t.BrokerFailure, t.Output = failure, append(t.Output, printed.Output...)
	} else if (failure.Code == finding.CodeNeededKill || failure.Code == finding.CodeUncleanExit) && t.Record != nil {
		t.Record.Warn(failure)
	}
	return err
}

// StopServer stops the server that stays up for the arm, if there is one. Call it if the arm gets no further trial.
func (s *Session) StopServer(a *Arm) error {
	k := s.kept[a]
	if k == nil {
		return nil
	}
	delete(s.kept, a)
	return k.stop(s.Stop)
}

// StopServers stops all servers that are up.
func (s *Session) StopServers() (err error) {
	for a := range s.kept {
		err = errors.Join(err, s.StopServer(a))
	}
	return err
}

// damage returns an error if t has harmed the users of its server, or if that server has outlived it. No trial may follow.
func (t *endedTrial) damage() error {
	found := finding.Findings{t.Failure}
	if t.Record != nil {
		found = t.Record.AllFindings()
	}
	return cmp.Or(failures.Harmed(found), failures.LeftRunning(found))
}

// startServer starts the server of t and waits until it is ready. A server that does not start is no error, because the
// failure goes into the trial's record.
func (s *Session) startServer(t Trial) (*keptServer, error) {
	k := &keptServer{caseIndex: t.Case, block: t.Block, id: store.NewSessionID()}
	k.args = slices.Concat(t.Arm.flags(t.GridCase(), t.Slot.Trial), t.Arm.targetArgs(t.GridCase()), []string{"--" + HoldFlag})
	cmd := Process{Binary: t.Arm.Binary, Args: k.args, Env: t.Arm.environOf(t.GridCase())}.command()
	cmd.Env = append(cmd.Env, wantFailure, wantComplaint)
	lines, stdout := io.Pipe()
	cmd.Stdout, cmd.Stderr = stdout, &k.printed
	var err error
	if k.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if k.process, err = subprocess.Start(cmd); err != nil {
		return nil, fmt.Errorf("start a server: %w", err)
	}

	read := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(lines).ReadString('\n') // fails if the select below gives up
		read <- strings.TrimSpace(line)
	}()
	select {
	case k.line = <-read:
	case <-k.process.Exited:
	case <-s.Stop.Soft.Done():
	case <-time.After(s.timeout(t)):
	}
	_ = lines.Close() // cannot fail
	if k.line == "" {
		return k, k.stop(s.Stop)
	}
	return k, nil
}

// stop returns when the server has ended, or with an error that says what still runs.
func (k *keptServer) stop(stop cli.Stops) error {
	const patience = 20 * time.Second // latencydemo deletes what it has stored, and kills a server that does not end
	_ = k.stdin.Close()               // fails if the process has ended
	if k.process.AwaitOrKill(patience, stop.Hard.Done()) != subprocess.InTime {
		return nil
	}
	return failures.LeftRunning(finding.Findings{k.output().Failure})
}

func (k *keptServer) output() Printed { return readPrinted(k.printed.Bytes(), k.args) }

// runTrial runs the latencydemo process p against the server. A failure of the server is reported in Ending.BrokerFailure.
func (k *keptServer) runTrial(stop cli.Stops, p *Process) (*Ending, error) {
	if k.line == "" {
		printed := k.output()
		reason := "its server did not start: " + cmp.Or(printed.Complaint.Message, "no answer")
		e := neverStarted(time.Now(), &startError{reason: reason})
		e.Output, e.Complaint = printed.Output, printed.Complaint
		if printed.Failure.Found() {
			e.BrokerFailure = printed.Failure.Code.Reason("%s", reason)
		}
		return e, nil
	}
	p.Env, p.Lost = append(p.Env, HeldEnv+"="+k.line), k.process.Exited
	e, err := p.Run(stop)
	if err == nil && e.Record != nil && k.cold != "" {
		e.Record.Warn(finding.CodeColdServer.Warning("%s", k.cold))
	}
	if err == nil && k.process.HasExited() {
		why := cmp.Or(k.output().Complaint.Message, "the process that held it has ended")
		e.BrokerFailure = finding.CodeCrash.Reason("its server was lost: %s", why)
	}
	return e, err
}

// CheckServer makes sure that a message passes through the server that the user has named for the arm, if there is one. Call
// it once before the first trial.
func (s *Session) CheckServer(a *Arm) error {
	return s.check(a, func(t endedTrial) error {
		hint := cmp.Or(t.Complaint.Hint, "try it with latencydemo --"+CheckFlag+" and the same server")
		return cli.Usagef(hint, "%s", cmp.Or(t.Complaint.Message, "check the server: "+t.Describe(t.process.Timeout)))
	})
}

// RecordCheck is CheckServer for an arm whose failure is evidence, not an error. Start records it as the arm's first trial.
func (s *Session) RecordCheck(a *Arm) error {
	return s.check(a, func(t endedTrial) error {
		s.failedChecks = append(s.failedChecks, t)
		return nil
	})
}

func (s *Session) check(a *Arm, failed func(endedTrial) error) error {
	named := a.Target.Running() || a.Target.Serve != ""
	if !named || len(s.Stored.Launch) > 0 { // the server may be reachable only from the machines of the trials
		return nil
	}
	ended, err := s.runCheck(Trial{Arm: a, Slot: Slot{Trial: 1}, Attempt: 1, Attempts: 1}, TrialsFollowEnv+"=1")
	switch {
	case err != nil || s.Stop.Soft.Err() != nil:
		return cmp.Or(err, s.Stop.Soft.Err())
	case ended.ExitCode == 0:
		return nil
	}
	if err := cmp.Or(ended.damage(), ended.setupError()); err != nil || s.takesAnotherCase(&ended) {
		return err
	}
	if err := cmp.Or(s.checkErr, s.Stop.Soft.Err()); err != nil {
		return err
	}
	return failed(ended)
}

// runCheck runs latencydemo with CheckFlag in place of t. env is added to its environment.
func (s *Session) runCheck(t Trial, env ...string) (endedTrial, error) {
	p := Process{Binary: t.Arm.Binary, Args: t.processArgs([]string{"--" + CheckFlag}), Env: t.Arm.environOf(t.GridCase()), Timeout: s.timeout(t)}
	p.Env = append(p.Env, env...)
	e, err := p.Run(s.Stop)
	return endedTrial{Trial: t, process: p, Ending: e}, err
}

// setupError returns an error if the command of --setup has failed for t, or the server lacks a setting that was given. That would
// hold for every further trial.
func (t *endedTrial) setupError() error {
	if !t.code().IsBadSetup() {
		return nil
	}
	where := strings.TrimSpace(t.Arm.Name + " " + t.GridCase().Name)
	if t.code() == finding.CodeSettingNotApplied { // the message has the setting, and the load plays no part
		where = cmp.Or(t.Arm.Name, where)
	}
	return &cli.UsageError{Err: t.code().Errorf("%s: %s", where, t.Complaint.Message), Hint: t.Complaint.Hint}
}

// goneServerError returns an error if t found no server at the address of a running one. All further trials would fail in
// the same way, and say nothing about the system.
func (s *Session) goneServerError(t *endedTrial) error {
	if s.markRefusedCase(t) || !t.foundNoServer() || s.RecordGone || t.isScout() { // a sound server may refuse a scout
		return nil
	}
	if othersMayFit := len(s.Done) > 0 || len(t.Arm.Plans) > 1; othersMayFit && t.code() == finding.CodeNoRoom {
		return nil
	}
	where := strings.TrimSpace(t.Arm.Name + " " + t.GridCase().Name)
	return cli.Usagef(t.Complaint.Hint+"; then "+s.ResumeHint(), "%s: %s", where, t.Complaint.Message)
}
