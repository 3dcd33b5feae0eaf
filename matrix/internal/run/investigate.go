package run

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/show/display"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// investigation runs a grid that has suspects. Unlike that of other grids, its next trial depends on the results so far.
type investigation struct {
	*runner
	budget time.Duration // 0 = none
}

func (r *runner) investigates() bool { return r.grid.Investigation != nil }

// checkInvestigation rejects the flags that have no meaning in an investigation.
func (r *runner) checkInvestigation() error {
	for _, flag := range []string{"keep-server", "repeat-noisy"} {
		if r.investigates() && r.opts.Flags.Changed(flag) {
			return cli.Usagef("leave it out", "--%s cannot be used with an investigation, which chooses each trial from those before", flag)
		}
	}
	return nil
}

// checkCases lets the latencydemo that will measure check every case. An investigation goes without the suspects that it refuses,
// or that would run just as the case does.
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
	inv.ServerArgs = r.opts.target.WithoutSecrets().Args()
	inv.Suspects = slices.DeleteFunc(inv.Suspects, func(s grid.Suspect) bool {
		if refusals[s.Cell] != nil && !s.Undoes {
			inv.Inapplicable = append(inv.Inapplicable, s.Name)
		} else if refusals[s.Cell] != nil {
			inv.Inapplicable = append(inv.Inapplicable, s.Change...)
		}
		return refusals[s.Cell] != nil || a.RunAlike(0, s.Cell)
	})
	if refusals[inv.Relay] != nil {
		inv.Relay = 0
	}
	return nil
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
	fmt.Fprintf(w, "suspects   %d, each in up to %d trials beside the case\n", len(g.Investigation.Suspects), *v.session.Stored.Trials)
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
	s.Started, s.Ended = nil, v.showTrial
	runErr := s.Run(&design.Suspects{
		Arm: s.Arms[0], Trials: *s.Stored.Trials, Retries: v.opts.retries, Listed: v.design.Listed, Seed: v.design.Seed,
		HasTime: v.hasTime, Add: v.addCase,
	})
	v.Live.Show("")
	if err := errors.Join(runErr, s.End()); err != nil {
		return nil, s.WithDiskHint(err)
	}
	result := effect.Investigate(v.grid, bycase.Group(session.RecordsOf(s.Done)))
	if s.Stop.Hard.Err() == nil {
		fmt.Fprint(v.Stdout, table.SuspectsText(result))
	}
	v.Logf("%s recorded; session %s in %s", phrase.Count(len(s.Done), "trial"), s.Stored.SessionID, s.Stored.Dir)
	if len(result.With(contrast.Unclear)) > 0 && (v.outOfTime || v.stopRequested()) {
		v.Log(s.ResumeHint())
	}
	return v.judgeRun(v.trialsToJudge()), nil
}

// trialsToJudge holds the unchanged case to the limits. A suspect that cannot be measured is a result and no failure, but the faults
// of its trials count. A trial that was too brief is the investigation's own doing.
func (v investigation) trialsToJudge() (run absolute.Run) {
	run.Incomplete = v.stopRequested()
	for _, d := range v.session.Done {
		switch {
		case d.Case == 0 && d.Record.Valid:
			run.Trials = append(run.Trials, d.Record)
		case !effect.TooBrief(d.Record):
			run.Spare = append(run.Spare, d.Record)
		}
	}
	return run
}

// hasTime reports whether the trials fit into the budget.
func (v investigation) hasTime(trials []session.Trial) bool {
	needed := time.Since(v.began)
	for _, t := range trials {
		needed += v.session.Cooldown + v.timeFor(t)
	}
	fits := v.budget == 0 || needed <= v.budget
	v.outOfTime = v.outOfTime || !fits
	return fits
}

// timeFor estimates a trial from the last one of its cell, or else from that of the unchanged case.
func (v investigation) timeFor(t session.Trial) time.Duration {
	for _, cell := range []int{t.Case, 0} {
		for _, d := range slices.Backward(v.session.Done) {
			if d.Case != cell || d.Took == 0 {
				continue
			}
			if d.Sizes != nil && t.Sizes != nil {
				return d.Took + t.Sizes.Duration - d.Sizes.Duration
			}
			return d.Took
		}
	}
	return v.grid.Cells[t.Case].Sizes.Duration
}

// addCase adds a case to the grid and to the session's files, unless latencydemo refuses it.
func (v investigation) addCase(c workload.PlannedCase) bool {
	s := v.session
	if err := s.Arms[0].AddCase(s.Stop.Soft, c); err != nil {
		v.Logf("the levers are not measured together: %v", err)
		return false
	}
	s.Stored.Grid.Cases = append(s.Stored.Grid.Cases, store.SessionCase{Name: c.Name, Key: c.Key()})
	s.FailOn(errors.Join(cmd.WriteJSON(s.Stored.Dir, store.GridFile, v.grid), store.WriteSession(s.Stored.Dir, s.Stored)))
	return true
}

func (v investigation) showTrial(d session.Done) {
	result, tooBrief := describeResult(d.Record), effect.TooBrief(d.Record)
	if tooBrief {
		result = "too brief for its buffers"
	}
	text := fmt.Sprintf("round %d: %s: %s (%.1f s)", d.Slot.Trial, v.grid.Cells[d.Case].Name, result, d.Took.Seconds())
	if !v.Live.Shown() || !d.Record.Valid && !tooBrief {
		v.Live.Println("matrix: " + text)
	}
	if used := time.Since(v.began); v.budget > 0 {
		text = fmt.Sprintf("%s  at most %s left   %s", display.Bar(float64(used)/float64(v.budget), cmd.ProgressBarWidth), phrase.About(max(0, v.budget-used)), text)
	}
	v.Live.Show(fmt.Sprintf("%-11s %s", "matrix", text))
}
