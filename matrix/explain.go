package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/stat"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// explainVerdict prints why one arm of a comparison (a build with its settings, usually head) is slower than another.
//
// The trials already recorded show which part of the system slowed down. Naming the functions takes CPU profiles. Profiling
// distorts measurements, so explainVerdict runs extra trials for it, which never count towards the verdict.
func (x *experiment) explainVerdict(v gate.Result) error {
	base, head := x.armsToExplain(v)
	explanation, err := gate.Explain(x.Session.Session, base, head, x.sayf)
	if err != nil {
		return err
	}
	// Profile only the first cell (benchmark case), which has the clearest difference. An unpaired cell compares head's slow
	// trials with its fast trials, and profiles of base and head cannot explain that difference.
	cells := explanation.Cells
	worthProfiling := len(cells) > 0 && cells[0].Paired && cells[0].Explained()
	if worthProfiling && !x.interrupted() {
		if err := x.profileCell(cells[0].Name, base, head); err != nil {
			return err
		}
		if explanation, err = gate.Explain(x.Session.Session, base, head, x.sayf); err != nil { // now with the profiles
			return err
		}
	}
	if err := writeJSON(x.Dir, "explanation.json", explanation); err != nil {
		return err
	}
	fmt.Fprintln(x.stdout)
	if err := explanation.WriteText(x.stdout); err != nil {
		return err
	}
	if x.opts.markdown != "" {
		return appendMarkdown(x.opts.markdown, explanation.WriteMarkdown)
	}
	return nil
}

// shouldExplain reports whether to print an explanation of v.
func (x *experiment) shouldExplain(v gate.Result) bool {
	outcome, _ := v.Why()
	return x.opts.explain || (outcome == verdict.Fail && x.explainsFailures())
}

// explainsFailures reports whether a failing verdict gets an explanation.
func (x *experiment) explainsFailures() bool {
	if x.opts.explain {
		return true
	}
	causeKnown := x.opts.slowBy > 0   // --canary slows head on purpose
	exitCodeOnly := x.opts.bisectExit // git bisect reads only the exit code
	return !x.opts.noExplain && !causeKnown && !exitCodeOnly
}

// armsToExplain returns the names of the two arms to contrast: by default the first and the last. With three or more arms, it
// prefers an arm that was judged worse than the first.
func (x *experiment) armsToExplain(v gate.Result) (base, head string) {
	names := x.description.ArmNames()
	if arms, ok := v.(gate.ManyArms); ok {
		for _, c := range arms.Comparisons {
			if c.A == names[0] && c.Verdict.Outcome == verdict.Fail {
				return c.A, c.B
			}
		}
	}
	return names[0], names[len(names)-1]
}

const (
	// profiledPairs is the number of pairs (one trial of each arm) to profile. It is enough to find a function that adds 2 % to
	// the CPU time per message.
	profiledPairs = 5
	// profiledTime is the duration of a profiled latency trial. The profiler takes one sample per 10 ms, so the usual
	// one-second trial yields too few samples.
	profiledTime = 3 * time.Second
)

// profileCell runs the named cell with CPU profiling. Profiled pairs from an earlier invocation are reused.
func (x *experiment) profileCell(name, base, head string) error {
	cells := x.arms[0].Grid.Cells
	cell := slices.IndexFunc(cells, func(c workload.Cell) bool {
		r := runrecord.Record{Case: runrecord.Case{Key: c.Key(), Case: c.Case}}
		return verdict.CellName(&r, x.armFactors()...) == name // CellName omits the settings in which the arms differ
	})
	if cell < 0 {
		return fmt.Errorf("the grid has no cell %q", name)
	}
	// The profiled trials share the session directory, but are recorded in a separate file.
	s := &session.Session{
		Session: x.Session.Session, File: runrecord.ProfiledFile, ResumeCommand: x.ResumeCommand,
		Stop: x.Stop, Say: x.say, Model: x.model,
		Timeout: x.opts.timeout, Cooldown: x.opts.cooldown,
	}
	flags := append([]string{"--pprof", "cpu"}, x.longerTrialFlags(cell)...)
	for _, a := range x.arms {
		if a.Name != base && a.Name != head {
			continue
		}
		profiled := a.Arm
		profiled.Flags = make([][]string, len(cells))
		profiled.Flags[cell] = slices.Concat(a.Flags[cell], flags) // keep the flags with which --canary slows head
		s.Arms = append(s.Arms, &profiled)
	}
	if err := s.ReadDone(nil); err != nil { // nil: exclude no records
		return err
	}
	// session.Pairs adds a warm-up pair, hence the -1. A verdict discards that pair, but its profiles are usable.
	design := &session.Pairs{Arms: s.Arms, Pairs: profiledPairs - 1, Seed: x.opts.seed, Only: []int{cell}}
	s.Started = func(t session.Trial) {
		done := float64(t.Pair) / profiledPairs
		x.live.Show(fmt.Sprintf("%-11s %s  pair %d of %d, with CPU profiles   %s",
			"explain", cli.Bar(done, progressBarWidth), t.Pair+1, profiledPairs, t.Arm.Name))
	}
	if design.CompletePairs(s.Done) < profiledPairs {
		x.sayf("taking CPU profiles of %s, in about %s", cells[cell].Name, about(x.profilingTime(cell)))
	}
	err := s.Run(design)
	x.live.Show("")
	return s.WithDiskHint(err)
}

// longerTrialFlags returns the flags that extend a latency trial to profiledTime, or nil to leave the trial unchanged.
// Throughput trials are long enough already.
func (x *experiment) longerTrialFlags(cell int) []string {
	c := &x.arms[0].Grid.Cells[cell]
	hasExplicitSize := c.Sizes.Total > 0 || c.Sizes.Duration > 0
	if c.Case.MeasuresThroughput() || hasExplicitSize {
		return nil
	}
	var rates []float64
	for _, d := range x.Done {
		if rate := d.Record.Rates.PublishedMsgsPerSec; d.Cell == cell && d.Record.Valid && rate != nil {
			rates = append(rates, *rate)
		}
	}
	if messages := stat.Median(rates) * profiledTime.Seconds(); messages > 0 { // messages is NaN if rates is empty
		return []string{"--total", strconv.FormatInt(int64(messages), 10)}
	}
	return nil
}

// profilingTime estimates how long the profiled pairs of a cell take.
func (x *experiment) profilingTime(cell int) time.Duration {
	c := &x.arms[0].Grid.Cells[cell]
	trial := x.opts.cooldown + x.model.Trial(c)
	if !c.Case.MeasuresThroughput() {
		trial += profiledTime
	}
	const trialsPerPair = 2
	return trialsPerPair * profiledPairs * trial
}
