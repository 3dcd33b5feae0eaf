package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/judge/pairing"
	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/show/display"
	"felix/internal/show/table"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
	"felix/presets"
)

// investigation runs a grid that has suspects. Unlike that of other grids, its next trial depends on the results so far.
type investigation struct {
	*runner
	budget time.Duration // 0 = none
}

func (r *runner) investigates() bool { return r.grid.Investigation != nil }

// choosesLengths reports whether the lengths of the trials are not those of the cells, so that a warning of these would be wrong.
func (r *runner) choosesLengths() bool { return r.investigates() && r.grid.Investigation.Brief }

// checkInvestigation rejects the flags that have no meaning in an investigation.
func (r *runner) checkInvestigation() error {
	for _, flag := range []string{"keep-server", "repeat-noisy"} {
		if r.investigates() && r.opts.Flags.Changed(flag) {
			return cli.Usagef("leave it out", "--%s cannot be used with an investigation, which chooses each trial from those before", flag)
		}
	}
	if !r.investigates() && r.opts.verbose {
		return cli.Usagef("leave it out", "--verbose is for an investigation: the table of a grid has all its cases anyway")
	}
	if r.investigates() && r.opts.Flags.Changed("allow-undersized") {
		return cli.Usagef("leave it out", "--allow-undersized cannot be used with an investigation: such a run only measures how fast buffers fill")
	}
	return nil
}

// checkCases lets the latencydemo that will measure check every case.
func (r *runner) checkCases() error {
	ctx, a := r.session.Stop.Soft, r.session.Arms[0]
	if !r.investigates() {
		return a.DryRun(ctx)
	}
	refusals := a.DryRunEach(ctx)
	if err := cmp.Or(ctx.Err(), refusals[0]); err != nil || r.resumed {
		return err
	}
	inv := r.grid.Investigation
	inv.ServerArgs, inv.Retries = r.opts.target.WithoutSecrets().Args(), r.opts.retries
	if config := r.session.Stored.Config; config != "" {
		inv.ServerArgs = append(inv.ServerArgs, "--config", config)
	}
	if refusals[inv.Relay] != nil {
		inv.Relay = 0
	}
	dropIdleSuspects(ctx, a, refusals)
	return suspectSettings(ctx, a)
}

func (r *runner) investigation() investigation {
	return investigation{r, cmp.Or(r.opts.Budget, r.grid.Investigation.Budget)}
}

func (v investigation) writePlan(w io.Writer) {
	g := v.grid
	fmt.Fprintf(w, "grid       %s (%s)\n", g.Name, phrase.ShortHash(g.Digest))
	if server := v.opts.target.String(); server != "" {
		fmt.Fprintf(w, "server     %s\n", server)
	}
	fmt.Fprint(w, display.Fit(fmt.Sprintf("case       %s\n", g.Cells[0].Key())))
	fmt.Fprintf(w, "suspects   %d, in groups or alone, each in up to %d pairs with the case\n", len(g.Investigation.Suspects), *v.session.Stored.Trials)
	if v.opts.DryRun {
		for _, s := range g.Investigation.Suspects {
			fmt.Fprint(w, display.Fit(fmt.Sprintf("  %-18s  %s\n", s.Name, table.SuspectChange(s))))
		}
	}
	if v.budget > 0 {
		fmt.Fprintf(w, "duration   at most %v, and less if all are decided before\n", v.budget)
	}
}

// run measures until all suspects are decided or the time is over, and prints the table.
func (v investigation) run() (*absolute.RunVerdict, error) {
	s := v.session
	v.began = time.Now()
	fmt.Fprintf(v.Stderr, "session    %s\n", s.Stored.Dir)
	v.writePlan(v.Stderr)
	if !v.opts.Flags.Changed("cooldown") { // it would take a third of the time, and both trials of a pair go without
		s.Cooldown = 0
	}
	s.Started, s.Ended = nil, v.trialEnded
	if v.pairs == nil {
		v.pairUp()
	}
	v.pairs.InTurns, v.pairs.HasTime, v.pairs.Admit = v.inTurns, v.hasTime, v.admit
	v.pairs.Mirror(s.Done)
	v.readCounters()
	runErr := v.runWithinBudget()
	v.Live.Show("")
	if err := errors.Join(runErr, s.End()); err != nil {
		return nil, s.WithDiskHint(err)
	}
	result := v.result()
	if s.Stop.Hard.Err() == nil {
		fmt.Fprint(v.Stdout, table.Suspects(result).Text(v.opts.verbose))
	}
	v.Logf("%s recorded; session %s in %s", phrase.Count(len(s.Done), "trial"), s.Stored.SessionID, s.Stored.Dir)
	if len(result.With(suspect.Open)) > 0 && (v.outOfTime || v.stopRequested()) {
		v.Log(s.ResumeHint())
	}
	return v.judgeRun(v.trialsToJudge()), nil
}

// runWithinBudget stops a trial that outlasts the budget, because a change can make a trial far longer than any before it.
func (v investigation) runWithinBudget() error {
	const grace = time.Second
	s, usersStop := v.session, v.session.Stop
	if v.budget == 0 {
		return s.Run(v.pairs)
	}
	soft, cancel := context.WithDeadline(usersStop.Soft, v.began.Add(v.budget))
	defer cancel()
	hard, cancel := context.WithDeadline(usersStop.Hard, v.began.Add(v.budget+grace))
	defer cancel()
	s.Stop.Soft = soft
	if v.grid.Cells[0].Case.System == workload.SystemFelix && v.pairs.Head.Target.IsZero() { // any other server must be cleaned up
		s.Stop.Hard = hard
	}
	err := s.Run(v.pairs)
	s.Stop, v.outOfTime = usersStop, v.outOfTime || errors.Is(soft.Err(), context.DeadlineExceeded)
	return err
}

func (v investigation) result() *suspect.Investigation {
	return suspect.Investigate(v.grid, session.RecordsOf(v.session.Done))
}

// pairUp makes the session's arm the head of all comparisons, and adds their base.
func (r *runner) pairUp() {
	head := r.session.Arms[0]
	base := head.Copy()
	head.Name, base.Name, base.Grid = pairing.Head, pairing.Base, &grid.Grid{}
	r.session.Arms = append(r.session.Arms, &base)
	r.pairs = &design.Suspects{Head: head, Base: &base, Pairs: *r.session.Stored.Trials, Listed: r.design.Listed, Seed: r.design.Seed}
	r.pairs.Mirror(nil)
}

func (v investigation) inTurns(cell int) bool {
	s := v.session
	return len(s.Stored.Launch) == 0 && session.SliceObstacle(s.Done, cell) == "" && session.CanTakeTurns(s.Done, cell, v.pairs.Base, v.pairs.Head)
}

// trialsToJudge holds the unchanged case to the limits. A suspect that cannot be measured is a result and no failure, but the faults
// of its trials count.
func (v investigation) trialsToJudge() (run absolute.Run) {
	run.Incomplete = v.stopRequested()
	for _, d := range v.session.Done {
		if d.Arm == v.pairs.Base && d.Record.Case.Key == v.grid.Cells[0].Key() && d.Record.Valid {
			run.Trials = append(run.Trials, d.Record)
		} else {
			run.Spare = append(run.Spare, d.Record)
		}
	}
	return run
}

// hasTime reports whether the trials of a pair can end within the budget.
func (v investigation) hasTime(trials []session.Trial) bool {
	needed := time.Since(v.began)
	for _, t := range trials {
		needed += v.session.Cooldown + v.timeFor(t)
	}
	fits := v.budget == 0 || needed <= v.budget
	v.outOfTime = v.outOfTime || !fits
	return fits
}

// timeFor estimates a trial from the last one of its arm and cell, or else as any other session does.
func (v investigation) timeFor(t session.Trial) time.Duration {
	for _, d := range slices.Backward(v.session.Done) {
		if d.Arm == t.Arm && d.Case == t.Case && d.Took > 0 {
			return d.Took
		}
	}
	c := t.Arm.Grid.Cells[t.Case]
	if v.grid.IsShortened(&c) { // the long trials have taught the model nothing about it
		return presets.Model().Trial(&c)
	}
	c.Sizes = optional.Or(t.Sizes, c.Sizes)
	return v.session.Model.Trial(&c)
}

// admit implements design.Suspects.Admit, and keeps the session's files up to date.
func (v investigation) admit(c workload.PlannedCase) (cell int, runs bool) {
	s, head, inv := v.session, v.pairs.Head, v.grid.Investigation
	if cell = v.grid.CellOf(c.Key()); cell < 0 && head.AddCase(s.Stop.Soft, c) == nil {
		cell = len(v.grid.Cells) - 1
	}
	if cell < 0 || head.Plans[cell].Schema == "" { // its dry run has failed
		inv.Refused = append(inv.Refused, c.Key())
		v.save()
		return cell, false
	}
	for _, side := range []workload.PlannedCase{v.grid.BaseOf(&c), c} {
		if _, listed := s.Stored.Grid.Names()[side.Key()]; !listed {
			s.Stored.Grid.Cases = append(s.Stored.Grid.Cases, store.SessionCase{Name: side.Name, Key: side.Key()})
			v.save()
		}
	}
	// Only the head of the first pair tells what has blocked its senders, because that slows it down.
	head.Flags = make([][]string, len(v.grid.Cells))
	if v.grid.Cells[0].Case.System == workload.SystemFelix && !head.Target.Running() {
		head.Flags[0] = []string{"--diagnose"}
	}
	return cell, true
}

// save writes the grid, unless an interruption may have been taken for a refusal.
func (v investigation) save() {
	if s := v.session; !v.stopRequested() {
		s.FailOn(errors.Join(cmd.WriteJSON(s.Stored.Dir, store.GridFile, v.grid), store.WriteSession(s.Stored.Dir, s.Stored)))
	}
}

// readCounters notes in the grid which suspects the first pair rules out. It needs the whole records, which Done does not keep.
func (v investigation) readCounters() {
	s := v.session
	if len(s.Done) == 0 || slices.ContainsFunc(s.Done, func(d session.Done) bool { return d.Arm == v.pairs.Head && d.Case > 0 }) {
		return
	}
	records, err := store.NewSessionReader(v.Logf).All(s.Stored, store.RecordsFile)
	s.FailOn(err)
	records = slices.DeleteFunc(records, func(r *runrecord.Record) bool { return !pairing.IsValid(r) || r.Case.Key != v.grid.Cells[0].Key() })
	for i, each := range v.grid.Investigation.Suspects {
		v.grid.Investigation.Suspects[i].Counter = suspect.Counter(each, records)
	}
	v.save()
}

func (v investigation) trialEnded(d session.Done) {
	v.readCounters()
	name := phrase.Either(d.Arm == v.pairs.Base || d.Case == 0, "the case", v.grid.Cells[d.Case].Name)
	text := fmt.Sprintf("pair %d: %s: %s (%.1f s)", d.Pair, phrase.Cut(name, longestName), describeResult(d.Record), d.Took.Seconds())
	if !v.Live.Shown() || !d.Record.Valid {
		v.Live.Println("matrix: " + text)
	}
	if result := v.result(); len(result.With(suspect.Lever)) > 0 && table.SuspectChange(result.Rows[0].Suspects...) != v.firstLever {
		v.firstLever = table.SuspectChange(result.Rows[0].Suspects...)
		v.Logf("after %s, %s", phrase.About(time.Since(v.began)), table.SuspectsHeadline(result))
	}
	if used := time.Since(v.began); v.budget > 0 {
		text = fmt.Sprintf("%s  at most %s left   %s", display.Bar(float64(used)/float64(v.budget), cmd.ProgressBarWidth), phrase.About(max(0, v.budget-used)), text)
	}
	v.Live.Show(fmt.Sprintf("%-11s %s", "matrix", text))
}

const longestName = 50 // of a change in a line of progress
