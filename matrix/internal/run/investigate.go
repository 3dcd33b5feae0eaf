package run

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/absolute"
	"felix/internal/judge/pairing"
	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// investigation is the policy of a grid that has suspects.
type investigation struct {
	*runner
	firstLever string // the change that the user has last been told of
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
	if r.investigates() && r.opts.Flags.Changed("allow-undersized") {
		return cli.Usagef("leave it out", "--allow-undersized cannot be used with an investigation: such a run only measures how fast buffers fill")
	}
	return nil
}

// checkCases lets the latencydemo that will measure check every case.
func (r *runner) checkCases() error {
	if err := r.dryRunCases(); err != nil {
		return cmd.GridUsageError(err)
	}
	return nil
}

func (r *runner) dryRunCases() error {
	ctx, a := r.x.Stop.Soft, r.x.Arms[0]
	if !r.investigates() {
		return a.DryRun(ctx)
	}
	refusals := a.DryRunEach(ctx)
	if err := cmp.Or(ctx.Err(), refusals[0]); err != nil || r.x.Resumed {
		return err
	}
	inv := r.grid.Investigation
	inv.ServerArgs, inv.Retries = r.opts.target.WithoutSecrets().Args(), r.opts.retries
	if config := r.x.Stored.Config; config != "" {
		inv.ServerArgs = append(inv.ServerArgs, "--config", config)
	}
	if refusals[inv.Relay] != nil {
		inv.Relay = 0
	}
	dropIdleSuspects(ctx, a, refusals)
	return suspectSettings(ctx, a)
}

// investigate measures until all suspects are decided or the time is over, and prints the table.
func (r *runner) investigate() (*absolute.RunVerdict, error) {
	if r.suspects == nil {
		r.pairUp()
	}
	r.suspects.Mirror(r.x.Done())
	if err := r.x.Measure(r.policy()); err != nil {
		return nil, err
	}
	result := suspect.Investigate(r.grid, r.x.Records())
	if r.x.Stop.Hard.Err() == nil {
		fmt.Fprint(r.Stdout, table.Suspects(result).Text(r.opts.verbose))
	}
	r.Logf("%s recorded; session %s in %s", phrase.Count(len(r.x.Done()), "trial"), r.x.Stored.SessionID, r.x.Stored.Dir)
	if len(result.With(suspect.Open)) > 0 && (r.x.OutOfTime || r.x.Interrupted()) {
		r.Log(r.x.ResumeHint())
	}
	return r.judgeRun(r.trialsToJudge()), nil
}

// Decide tells the user as soon as there is a new leading lever.
func (v *investigation) Decide(x *experiment.Experiment) (experiment.Decision, error) {
	if err := v.readCounters(); err != nil {
		return experiment.Decision{}, err
	}
	if result := suspect.Investigate(v.grid, x.Records()); len(result.With(suspect.Lever)) > 0 && table.SuspectChange(result.Rows[0].Suspects...) != v.firstLever {
		v.firstLever = table.SuspectChange(result.Rows[0].Suspects...)
		v.Logf("after %s, %s", phrase.About(x.Used()), table.SuspectsHeadline(result))
	}
	return v.suspects.Decide(x)
}

// Rest implements experiment.Policy.
func (v *investigation) Rest(x *experiment.Experiment) time.Duration { return v.suspects.Rest(x) }

// pairUp makes the session's arm the head of all comparisons, and adds their base.
func (r *runner) pairUp() {
	head := r.x.Arms[0]
	base := head.Copy()
	head.Name, base.Name, base.Grid = pairing.Head, pairing.Base, &grid.Grid{}
	r.x.Arms = append(r.x.Arms, &base)
	r.suspects = &experiment.Suspects{Head: head, Base: &base, Pairs: r.repeats.Trials, Listed: r.repeats.Listed, Seed: r.repeats.Seed, Admit: r.admit}
	r.suspects.Mirror(nil)
}

// trialsToJudge holds the unchanged case to the limits. A suspect that cannot be measured is a result and no failure, but the faults
// of its trials count.
func (r *runner) trialsToJudge() (run absolute.Run) {
	run.Incomplete = r.x.Interrupted()
	for _, d := range r.x.Done() {
		if d.Arm == r.suspects.Base && d.Record.Case.Key == r.grid.Cells[0].Key() && d.Record.Valid {
			run.Trials = append(run.Trials, d.Record)
		} else {
			run.Spare = append(run.Spare, d.Record)
		}
	}
	return run
}

// admit implements experiment.Suspects.Admit, and keeps the session's files up to date.
func (r *runner) admit(c workload.PlannedCase) (cell int, runs bool, err error) {
	stored, head, inv := r.x.Stored, r.suspects.Head, r.grid.Investigation
	if cell = r.grid.CellOf(c.Key()); cell < 0 && head.AddCase(r.x.Stop.Soft, c) == nil {
		cell = len(r.grid.Cells) - 1
	}
	if cell < 0 || head.Plans[cell].Schema == "" { // its dry run has failed
		inv.Refused = append(inv.Refused, c.Key())
		return cell, false, r.save()
	}
	for _, side := range []workload.PlannedCase{r.grid.BaseOf(&c), c} {
		if _, listed := stored.Grid.Names()[side.Key()]; !listed {
			stored.Grid.Cases = append(stored.Grid.Cases, store.SessionCase{Name: side.Name, Key: side.Key()})
			err = errors.Join(err, r.save())
		}
	}
	// Only the head of the first pair tells what has blocked its senders, because that slows it down.
	head.Flags = make([][]string, len(r.grid.Cells))
	if r.grid.Cells[0].Case.System == workload.SystemFelix && !head.Target.Running() {
		head.Flags[0] = []string{"--diagnose"}
	}
	return cell, true, err
}

// save writes the grid, unless an interruption may have been taken for a refusal.
func (r *runner) save() error {
	if r.x.Interrupted() {
		return nil
	}
	return errors.Join(cmd.WriteJSON(r.x.Stored.Dir, store.GridFile, r.grid), r.x.Save())
}

// readCounters notes in the grid which suspects the first pair rules out. It needs the whole records, which Done does not keep.
func (r *runner) readCounters() error {
	done := r.x.Done()
	if len(done) == 0 || slices.ContainsFunc(done, func(d session.Done) bool { return d.Arm == r.suspects.Head && d.Case > 0 }) {
		return nil
	}
	records, err := store.NewSessionReader(r.Logf).All(r.x.Stored, store.RecordsFile)
	if err != nil {
		return err
	}
	records = slices.DeleteFunc(records, func(rec *runrecord.Record) bool {
		return !pairing.IsValid(rec) || rec.Case.Key != r.grid.Cells[0].Key()
	})
	for i, each := range r.grid.Investigation.Suspects {
		r.grid.Investigation.Suspects[i].Counter = suspect.Counter(each, records)
	}
	return r.save()
}

// nameOfChange returns what a line of progress calls the cell of a trial.
func (r *runner) nameOfChange(t session.Trial) string {
	const longest = 50
	if t.Case == 0 {
		return "the case"
	}
	return phrase.Cut(r.grid.Cells[t.Case].Name, longest)
}
