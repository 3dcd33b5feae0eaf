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

// explainVerdict prints why one arm is slower than another. An arm is a build with its settings, usually base or head. The
// trials of the verdict show which part of the system has become slower. CPU profiles name the functions, but disturb what is
// measured. So explainVerdict takes them in further trials, which are never judged.
func (x *experiment) explainVerdict(v gate.Result) error {
	base, head := x.armsToExplain(v)
	explanation, err := gate.Explain(x.Session.Session, base, head, x.sayf)
	if err != nil {
		return err
	}
	// A cell is one benchmark case. The first one has the clearest difference. If it is not paired, it compares slow and fast
	// trials of head, and profiles of base and head say nothing about that.
	cells := explanation.Cells
	worthProfiles := len(cells) > 0 && cells[0].Paired && cells[0].Explained()
	if worthProfiles && x.Stop.Soft.Err() == nil {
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

// mustExplain reports whether this verdict is explained.
func (x *experiment) mustExplain(v gate.Result) bool {
	outcome, _ := v.Why()
	return x.opts.explain || outcome == verdict.Fail && x.explainsFailures()
}

// explainsFailures reports whether a verdict is explained if it is a failure. With --canary the cause is known, and git bisect
// only needs the exit code.
func (x *experiment) explainsFailures() bool {
	return x.opts.explain || !x.opts.noExplain && x.opts.slowBy == 0 && !x.opts.bisectExit
}

// armsToExplain returns base and head. If there are more arms, it returns the first one and one that is worse.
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
	// profiledPairs is how many pairs run with CPU profiles. A pair is one trial of each arm. A function that adds 2 % to the CPU
	// time of a message is then found.
	profiledPairs = 5
	// profiledTime is how long a profiled trial measures latencies. The usual second has too few samples, one in 10 ms.
	profiledTime = 3 * time.Second
)

// profileCell runs pairs of one cell with CPU profiles. Pairs that an earlier call has run are kept.
func (x *experiment) profileCell(name, base, head string) error {
	cells := x.arms[0].Grid.Cells
	cell := slices.IndexFunc(cells, func(c workload.Cell) bool {
		r := runrecord.Record{Case: runrecord.Case{Key: c.Key(), Case: c.Case}}
		return verdict.CellName(&r, x.armFactors()...) == name // the name leaves out what differs between the arms
	})
	if cell < 0 {
		return fmt.Errorf("the grid has no cell %q", name)
	}
	// This is the same directory, but another file for the records.
	s := &session.Session{
		Session: x.Session.Session, File: runrecord.ProfiledFile, ResumeCommand: x.ResumeCommand,
		Stop: x.Stop, Say: x.say, Model: x.model,
		Timeout: x.opts.timeout, Cooldown: x.opts.cooldown,
	}
	flags := append([]string{"--pprof", "cpu"}, x.longerTrial(cell)...)
	for _, a := range x.arms {
		if a.Name != base && a.Name != head {
			continue
		}
		profiled := a.Arm
		profiled.Flags = make([][]string, len(cells))
		profiled.Flags[cell] = slices.Concat(a.Flags[cell], flags) // --canary has set flags that slow head
		s.Arms = append(s.Arms, &profiled)
	}
	if err := s.ReadDone(nil); err != nil { // nil: all records count
		return err
	}
	// The design runs one pair more than Pairs says. A verdict discards the first pair, but its profiles are as good as others.
	design := &session.Pairs{Arms: s.Arms, Pairs: profiledPairs - 1, Seed: x.opts.seed, Only: []int{cell}}
	s.Started = func(t session.Trial) {
		done := float64(t.Pair) / profiledPairs
		x.live.Show(fmt.Sprintf("%-11s %s  pair %d of %d, with CPU profiles   %s",
			"explain", cli.Bar(done, 24), t.Pair+1, profiledPairs, t.Arm.Name))
	}
	if design.CompletePairs(s.Done) < profiledPairs {
		x.sayf("taking CPU profiles of %s, in about %s", cells[cell].Name, about(x.profilingTime(cell)))
	}
	err := s.Run(design)
	x.live.Show("")
	return s.WithDiskHint(err)
}

// longerTrial returns the flags that make a trial of a latency case last for profiledTime. Other cases last long enough.
func (x *experiment) longerTrial(cell int) []string {
	c := &x.arms[0].Grid.Cells[cell]
	if c.Case.MeasuresThroughput() || c.Sizes.Total > 0 || c.Sizes.Duration > 0 { // the grid can set the size itself
		return nil
	}
	var rates []float64
	for _, d := range x.Done {
		if rate := d.Record.Rates.PublishedMsgsPerSec; d.Cell == cell && d.Record.Valid && rate != nil {
			rates = append(rates, *rate)
		}
	}
	if messages := stat.Median(rates) * profiledTime.Seconds(); messages > 0 { // NaN without any rate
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
	return 2 * profiledPairs * trial
}
