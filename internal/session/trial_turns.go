package session

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"felix/internal/machine/baton"
	"felix/internal/machine/host"
	"felix/internal/machine/noise"
	"felix/internal/machine/sched"
	"felix/internal/machine/serverset"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// turnFlag tells latencydemo its place among concurrent trials: "--turn 1/2" is the first of two.
const turnFlag = "--turn"

// lingerFlag tells a latencydemo that takes turns by the clock to measure only when the others are warm, and to shut down only when
// they have measured.
const lingerFlag = "--linger"

// CanTakeTurns reports whether the arms can run their trials of one case of the grid concurrently,
// taking turns to publish. Both the workload and each arm's latencydemo must support that. done holds the trials so far.
//
// Taking turns exposes all arms of a comparison to the same machine speed. A machine can become
// half as fast from one second to the next, for example because another virtual machine uses the
// same core. Comparing a build with itself, the p50 latency of single messages differed with a
// standard deviation of:
//
//   - 15 % over 12 pairs of trials that ran one after the other,
//   - 11 % over 20 pairs that took turns, and
//   - 0.7 % if, in addition, broker and clients each had their own CPU.
func CanTakeTurns(done []Done, caseIndex int, arms ...*Arm) bool {
	if slices.ContainsFunc(arms, func(a *Arm) bool { return spillsOver(&arms[0].Grid.Cells[caseIndex], &a.Grid.Cells[caseIndex]) }) {
		return false
	}
	if concurrent(&arms[0].Grid.Cells[caseIndex]) {
		return canRunConcurrently(caseIndex, arms)
	}
	for i, a := range arms {
		if !TakeTurns(&arms[0].Grid.Cells[caseIndex], &a.Grid.Cells[caseIndex]) {
			return false
		}
		if a.Target.Running() && a.hasFixedNames(caseIndex) && slices.ContainsFunc(arms[:i], func(b *Arm) bool { return b.Target.Running() }) {
			return false
		}
		if !host.HasExactCPU && inSlices(&a.Grid.Cells[caseIndex]) && a.Target.Running() { // see keepsSlices
			return false
		}
		// Turns by the clock cannot prove that a disk or a replica does not catch up in the other's turn. Slices can.
		stores := a.Grid.Cells[caseIndex].Case.System.Traits().Stores || caseIndex < len(a.Plans) && a.Plans[caseIndex].Promise.Stores()
		if stores && !inSlices(&a.Grid.Cells[caseIndex]) && !restsGainNothing(done, len(a.Grid.Cells)) {
			return false
		}
	}
	return true
}

// hasFixedNames reports whether latencydemo may not choose the names of its streams. Two addresses may be nodes of one cluster,
// and concurrent trials there would then get each other's messages.
func (a *Arm) hasFixedNames(caseIndex int) bool {
	return a.Target.Stream != "" || a.Grid.Cells[caseIndex].Case.System == workload.SystemFelix
}

// TakeTurns reports whether the workloads of two arms can take turns with each other.
func TakeTurns(a, b *workload.PlannedCase) bool {
	if spillsOver(a, b) {
		return false
	}
	if inSlices(a) && inSlices(b) {
		return runsize.Slices(a.Sizes.Duration) == runsize.Slices(b.Sizes.Duration)
	}
	return a.Case.CanTakeTurns() && b.Case.CanTakeTurns() || concurrent(a) && concurrent(b)
}

// spillsOver reports whether two cases differ in a factor that also acts between a trial's turns. It would act on both trials alike.
func spillsOver(a, b *workload.PlannedCase) bool {
	byTheClock := []string{"broker.conn_stats_ms", "transport.keep_alive_ms"}
	differs := func(factor string) bool { return a.Level(factor) != b.Level(factor) }
	sampledEvery := func(c *workload.PlannedCase) time.Duration {
		return optional.Or(c.Sizes.ConnStats, workload.DefaultConnStats)
	}
	return a.Case.Awake != b.Case.Awake || sampledEvery(a) != sampledEvery(b) || slices.ContainsFunc(byTheClock, differs)
}

// place tells a latencydemo its place among concurrent trials. The zero value is a trial that runs alone.
type place struct {
	flags []string
	files []*os.File
	leave func() // to be called when its process has ended
}

// placesOf returns the places of concurrent trials, which take turns in the order given.
func (s *Session) placesOf(trials []Trial) ([]place, error) {
	places := make([]place, len(trials))
	for i := range places {
		places[i] = place{flags: []string{turnFlag, fmt.Sprintf("%d/%d", i+1, len(trials))}, leave: func() {}}
	}
	if inSlices(trials[0].GridCase()) {
		return places, connect(places, slicesFlag, baton.Conductor{Thorough: needsThoroughSlice(s.Done, trials[0]), Pause: commonRest(s.Done, trials[0].Case)}.Conduct)
	}
	if concurrent(trials[0].GridCase()) {
		return places, connect(places, concurrentFlag, baton.Convene)
	}
	return places, connect(places, lingerFlag, baton.Convene)
}

// runTogether runs the trials concurrently. Each trial publishes for a while and then waits for the
// other trials to take their turns. A single trial runs normally, without turns.
func (s *Session) runTogether(trials []Trial) ([]endedTrial, error) {
	if len(trials) == 1 {
		ended, err := s.runProcess(trials[0], place{})
		return []endedTrial{ended}, err
	}

	// Measure the load of other programs here, because each trial would count its siblings as noise.
	watch := noise.StartNoise()
	ownCPUBeforeNs, engineBeforeNs := host.FamilyCPUNs(), serverset.EngineCPUNs()
	ended, err := s.runInTurns(trials)
	ownCPUNs := host.FamilyCPUNs() - ownCPUBeforeNs
	totalLoad := watch.Stop()
	if err != nil {
		return nil, err
	}
	startedContainers := false
	var records []*runrecord.Record
	for i := range ended {
		t := &ended[i]
		if t.Record == nil {
			continue
		}
		records = append(records, t.Record)
		switch outlives := t.Arm.Target.Running() || s.kept[t.Arm] != nil; {
		case t.Record.ServerSet != nil:
			ownCPUNs += t.Record.ServerSet.DetachedCPUNs
			startedContainers = startedContainers || !outlives && len(t.Record.ServerSet.Containers) > 0
		case outlives:
			ownCPUNs += serverCPUNs(t.Record) // it is no child that has ended
		}
	}
	if startedContainers {
		ownCPUNs += max(0, serverset.EngineCPUNs()-engineBeforeNs)
	}
	allowed, _ := sched.Affinity() // nil if unknown, which stands for the whole machine
	for i := range ended {
		ended[i].noise = sharedNoise(totalLoad, records, ownCPUNs, allowed)
	}
	shareMachine(ended)
	noteBias(ended)
	return ended, nil
}

// serverCPUNs returns the CPU time of the server during the measurement, or 0 if it is unknown.
func serverCPUNs(r *runrecord.Record) (ns int64) {
	for _, p := range r.Processes {
		if p.Name == "broker" {
			ns += optional.OrZero(p.UserNs) + optional.OrZero(p.SystemNs)
		}
	}
	return ns
}

// runInTurns starts a process for each trial and waits for all of them. It returns the error of the
// first trial that has one.
func (s *Session) runInTurns(trials []Trial) ([]endedTrial, error) {
	places, err := s.placesOf(trials)
	if err != nil {
		return nil, err
	}
	ended := make([]endedTrial, len(trials))
	errs := make([]error, len(trials))
	var wg sync.WaitGroup
	for i, t := range trials {
		wg.Go(func() {
			defer places[i].leave()
			ended[i], errs[i] = s.runProcess(t, places[i])
		})
	}
	wg.Wait()
	return ended, cmp.Or(errs...)
}

// shareMachine copies Host.AwakeBy and Speed from the first trial's record to the other records, because the
// first trial keeps the CPUs from halting, and measures them, on behalf of all trials.
func shareMachine(ended []endedTrial) {
	first := ended[0].Record
	if first == nil {
		return
	}
	for _, t := range ended[1:] {
		if t.Record != nil {
			t.Record.Host.AwakeBy, t.Record.Speed = first.Host.AwakeBy, first.Speed
		}
	}
}
