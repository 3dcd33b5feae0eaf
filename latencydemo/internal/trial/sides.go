package trial

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/usage"
)

// sides are the participants of a trial: its processes, and the roles that this process plays.
type sides struct {
	plan *runplan.Plan // is replaced by one that knows more, when the trial has learnt something
	log  *journal
	proc *usage.Process // the clock and the resource usage of this process
	tag  uint32         // embedded in each message, to tell this trial's messages from those of other trials

	// Each is nil until it has started.
	ranks  *ranks.Leader // the other machines
	broker role.BrokerSide
	subs   role.SubscriberSide
	pubs   role.PublisherSide
	link   role.Side // simulates a slow network
	// bystanders are the processes of companions. They are marked, frozen and watched as the others are, but no message of the
	// load passes them, and their companion stops them.
	bystanders []*child.Handle

	profiles    *role.ProfileDoc // for each process; nil if profiling is off
	brokerLines usage.LineLog    // what the process of a Felix broker has printed
}

func newSides(p *runplan.Plan, log *journal) *sides {
	proc := usage.NewProcess(p.RunnerName())
	proc.Machine, proc.Sliced, proc.Simulated = &usage.MachineWatch{}, p.Sizes.Turn.Sliced, p.SimulatedMachine
	return &sides{plan: p, log: log, proc: proc, tag: rand.Uint32()}
}

// machines returns those of all ranks, or nil for a local trial.
func (s *sides) machines() *ranks.Map {
	if s.ranks == nil {
		return nil
	}
	return s.ranks.Map
}

// aloneOnMachine reports whether no other rank shares the hardware of this one.
func (s *sides) aloneOnMachine() bool {
	return s.ranks == nil || s.ranks.OnlyRankOn(s.ranks.HostOf(runplan.RankName(0)))
}

// startChild starts a process for the named role and waits until the role is ready. doc is the role's
// configuration, in which the caller fills in only the fields that are specific to the role.
func (s *sides) startChild(ctx context.Context, name string, doc role.Doc) (*child.Handle, *role.ReadyLine, error) {
	var err error
	if doc.Settings, err = s.plan.Settings.Marshal(); err != nil {
		return nil, nil, err
	}
	doc.Case = s.plan.Case
	doc.Path = s.plan.Path
	doc.Sizes = s.plan.Sizes
	doc.Serve.ReadyTimeout = s.plan.Serve.ReadyTimeout
	doc.Payload = s.plan.Payload
	doc.Tag = s.tag
	doc.Profile = s.profiles
	doc.UsersServer = s.plan.UsersServer
	if name == runplan.ProcessBroker && !recorder.BrokerTraced(s.plan, s.machines()) {
		doc.Sizes.TraceEvery = -1 // trace nothing
	}
	if s.ranks != nil { // the trial spans several machines
		doc.Sharing = s.ranks.RolesOnSameCPUs(name)
		doc.ClockAheadNs = s.ranks.ClockAhead(name)
	}
	process, err := s.startRole(name)
	if err != nil {
		return nil, nil, err
	}
	return child.Adopt(ctx, name, s.ranks.RemoteHost(name), process, doc)
}

// startRole starts a new process of this program for the named role. If the role is assigned to another machine, its process is
// already running, and startRole returns the connection to that process.
func (s *sides) startRole(name string) (role.Process, error) {
	if conn := s.ranks.ConnTo(name); conn != nil {
		return ranks.RemoteProcess{Conn: conn}, nil
	}
	return role.StartLocal(name, s.plan.TimerSlackOf(name), s.stderrOf(name))
}

// freezeAll calls freezeOwn for this process and, at the same time, freezes the server and those that monitor other machines or
// take profiles.
func (s *sides) freezeAll(freezeOwn func()) {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	children := s.ranks.Children() // any other process freezes when it is told to stop
	if c, ok := s.broker.(*child.Handle); ok && c.Healthy() && !s.log.Aborted && !slices.Contains(children, c) {
		children = append(children, c)
	}
	for _, c := range s.bystanders {
		if c.Healthy() {
			children = append(children, c)
		}
	}
	if s.profiles != nil {
		children = s.children()
	}
	var wg sync.WaitGroup
	for _, c := range children {
		wg.Go(func() {
			_, _ = c.Ask(ctx, role.WordFreeze) // the failure of a process that cannot answer is reported elsewhere
		})
	}
	freezeOwn()
	if watched, ok := s.broker.(role.Freezer); ok {
		watched.Freeze()
	}
	wg.Wait()
}

// abortIfProcessLost checks the health of the trial's child processes: the broker, the publishers and so on. If a process has
// exited early or hangs, it invalidates the trial with a reason that names the process, and returns true. The trial then stops
// waiting for messages.
func (s *sides) abortIfProcessLost() bool {
	lost := false
	for _, c := range s.children() {
		if err := c.KillIfHung(s.plan.Sizes.IdleTimeout); err != nil {
			s.log.Invalidate(s.codeOfLoss(c, err), "%v", err)
			lost = true
			s.log.Aborted = true
			s.log.ClientCutOff = false // the lost process explains any errors that the clients saw
		}
		if signal := c.Signalled(); signal != "" && s.log.EndSignal == "" {
			s.log.EndSignal = fmt.Sprintf("the %v got %s during the run", c, signal)
		}
	}
	return lost
}

// codeOfLoss returns the code for a process that has ended or hangs. That counts against the system under test only if the
// process runs its code: the server, or a client of Felix.
func (s *sides) codeOfLoss(c *child.Handle, err error) finding.Code {
	felixClient := s.plan.Case.System == workload.SystemFelix && (c == s.pubs || c == s.subs)
	if c != s.broker && !felixClient {
		return finding.CodeBenchProcessLost
	}
	return cmp.Or(finding.CodeOf(err), finding.CodeCrash)
}

// awaitLostProcess polls abortIfProcessLost for up to two seconds and reports whether a process was lost. Call it after an error
// that a lost process would explain. When a NATS or Redis server dies, its clients fail at once, but the process that started
// the server may exit a second later.
func (s *sides) awaitLostProcess() bool {
	deadline := time.Now().Add(2 * time.Second)
	for !s.abortIfProcessLost() {
		if s.log.Interrupted || len(s.children()) == 0 || time.Now().After(deadline) {
			return false
		}
		role.Sleep(context.Background(), role.PollEvery)
	}
	return true
}

// children returns the trial's child processes that have been started, including those on other machines.
func (s *sides) children() []*child.Handle {
	var all []*child.Handle
	for _, side := range []role.Side{s.broker, s.subs, s.pubs, s.link} {
		if c, ok := side.(*child.Handle); ok { // otherwise the role is absent, or not a child process
			all = append(all, c)
		}
	}
	return slices.Concat(all, s.bystanders, s.ranks.Children())
}

// canDeliver reports whether published messages can still arrive, which requires all processes but publishers and bystanders to be alive.
func (s *sides) canDeliver() bool {
	return !slices.ContainsFunc(s.children(), func(c *child.Handle) bool {
		return c != s.pubs && !slices.Contains(s.bystanders, c) && !c.Healthy()
	})
}

// stopSide shuts a side down and returns its result, or nil if it produced none or was never started.
func (s *sides) stopSide(name string, side role.Side) *role.Result {
	return s.stopWithin(role.CloseTimeout, name, side)
}

// stopWithin is stopSide for a side that may take the given time, unless the trial was aborted.
func (s *sides) stopWithin(patience time.Duration, name string, side role.Side) *role.Result {
	if side == nil {
		return nil
	}
	if s.log.Aborted {
		patience = role.EndGrace
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	defer watchOverrun(s.plan, runplan.PhaseEnd, s.plan.Times().End, "the "+name+" to close and clean up")()
	r, err := side.Stop(ctx)
	if err != nil && !s.log.Aborted {
		s.log.Warn(finding.CodeCleanUp, "stopping the %s: %v", name, err)
	}
	return r
}

// markAll tells every process that the measurement begins, using one common start time. It reports whether it succeeded.
func (s *sides) markAll(ctx context.Context) bool {
	s.log.MeasureStartTime = time.Now()
	s.log.MeasureStart = s.proc.Clock.At(s.log.MeasureStartTime)
	s.proc.Mark()
	first, clients := []role.Side{s.broker}, []role.Side{s.subs, s.pubs}
	cycles := workload.Has(&s.plan.Case, workload.CyclingRate)
	if !cycles {
		first = append(first, clients...)
	}
	if s.link != nil {
		first = append(first, s.link)
	}
	for _, c := range slices.Concat(s.bystanders, s.ranks.Children()) {
		first = append(first, c)
	}
	marked := s.mark(ctx, first, s.log.MeasureStart)
	if marked && cycles { // only now, because a server may take any time over its mark
		s.log.ProfileStart = s.proc.Clock.Now() + int64(s.plan.ProfileLeadIn())
		return s.mark(ctx, clients, s.log.ProfileStart)
	}
	return marked
}

// mark reports whether all the sides have taken the start time.
func (s *sides) mark(ctx context.Context, sides []role.Side, startNs int64) bool {
	for _, side := range sides {
		if err := side.Mark(ctx, startNs); err != nil {
			s.log.Invalidate(finding.CodeBenchFailed, "begin the measurement: %v", err)
			return false
		}
	}
	return true
}

// stderrOf returns the stderr for the process of a role. The lines of a Felix broker are also kept.
func (s *sides) stderrOf(name string) io.Writer {
	if name == runplan.ProcessBroker && s.plan.Traits.OwnServer {
		return io.MultiWriter(&s.brokerLines, s.plan.Stderr)
	}
	return s.plan.Stderr
}

// serverLines returns what a server has printed, given its result or nil.
func (s *sides) serverLines(broker *role.Result) []role.PrintedLine {
	if broker != nil && broker.Lines != nil {
		return broker.Lines
	}
	return s.brokerLines.Lines(s.proc.Clock)
}

// processes returns the resource usage of this process and of every other one that has reported its own.
func (s *sides) processes(results observe.Results) []role.ProcessResult {
	all := []role.ProcessResult{s.proc.Result()}
	for _, r := range []*role.Result{results.Broker, results.Pubs, results.Subs, results.Link, results.Crowd} {
		if r != nil && r.Process.Name != "" {
			all = append(all, r.Process)
		}
	}
	return s.machines().AddRankProcesses(all)
}
