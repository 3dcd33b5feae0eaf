package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/stat"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// This file takes the CPU profiles that explain why one build is slower than another. The builds, called
// arms, are profiled in pairs of one trial each, on a single benchmark case, or cell.

const (
	// profiledPairs is the number of pairs to profile. It is enough to find a function that adds 2 % to the
	// CPU time per message.
	profiledPairs = 5
	// profiledTime is the duration of a profiled latency trial. The profiler takes one sample per 10 ms, so
	// the usual one-second trial yields too few samples.
	profiledTime = 3 * time.Second
)

// profileCell profiles the arms base and head on the named cell. Profiled pairs from an earlier invocation
// are reused.
func (x *experiment) profileCell(name, base, head string) error {
	cell := x.indexOfReportedCell(name)
	if cell < 0 {
		return fmt.Errorf("the grid has no cell %q", name)
	}
	s := x.newProfilingSession(x.profiledArms(cell, base, head))
	if err := s.ReadDone(nil); err != nil { // nil: exclude no records
		return err
	}
	design := &design.Pairs{
		Arms:  s.Arms,
		Pairs: profiledPairs - 1, // the design adds a warm-up pair, whose profiles are usable too
		Seed:  x.opts.seed,
		Only:  []int{cell},
	}
	if design.CompletePairs(s.Done) < profiledPairs {
		cellName := x.arms[0].Grid.Cells[cell].Name
		x.sayf("taking CPU profiles of %s, in about %s", cellName, about(x.profilingTime(cell)))
	}
	err := s.Run(design)
	x.live.Show("") // clear the status line
	return s.WithDiskHint(err)
}

// indexOfReportedCell returns the index of the cell that reports call name, or -1. Such a name omits the
// settings in which the arms differ.
func (x *experiment) indexOfReportedCell(name string) int {
	return slices.IndexFunc(x.arms[0].Grid.Cells, func(c workload.Cell) bool {
		record := runrecord.Record{Case: runrecord.Case{Key: c.Key(), Case: c.Case}}
		return verdict.CellName(&record, x.armFactors()...) == name
	})
}

// profiledArms returns copies of the arms base and head that take a CPU profile in the cell.
func (x *experiment) profiledArms(cell int, base, head string) []*session.Arm {
	profileFlags := append([]string{"--pprof", "cpu"}, x.longerTrialFlags(cell)...)
	cellCount := len(x.arms[0].Grid.Cells)
	var arms []*session.Arm
	for _, a := range x.arms {
		if a.Name != base && a.Name != head {
			continue
		}
		profiled := a.Arm
		profiled.Flags = make([][]string, cellCount)
		profiled.Flags[cell] = slices.Concat(a.Flags[cell], profileFlags) // keeps a slowdown from --canary
		arms = append(arms, &profiled)
	}
	return arms
}

// longerTrialFlags returns the flags that extend a latency trial to profiledTime, or nil to leave the trial
// unchanged. Throughput trials are long enough already.
func (x *experiment) longerTrialFlags(cell int) []string {
	c := &x.arms[0].Grid.Cells[cell]
	hasExplicitSize := c.Sizes.Total > 0 || c.Sizes.Duration > 0
	if c.Case.MeasuresThroughput() || hasExplicitSize {
		return nil
	}
	messages := x.medianPublishRate(cell) * profiledTime.Seconds()
	if messages > 0 { // false for NaN
		return []string{"--total", strconv.FormatInt(int64(messages), 10)}
	}
	return nil
}

// medianPublishRate returns the messages per second of the cell's valid trials, or NaN if none has a rate.
func (x *experiment) medianPublishRate(cell int) float64 {
	var rates []float64
	for _, trial := range x.Done {
		rate := trial.Record.Rates.PublishedMsgsPerSec
		if trial.Cell == cell && trial.Record.Valid && rate != nil {
			rates = append(rates, *rate)
		}
	}
	return stat.Median(rates)
}

// newProfilingSession returns a session that shares the comparison's directory, but records its trials in a
// separate file.
func (x *experiment) newProfilingSession(arms []*session.Arm) *session.Session {
	return &session.Session{
		Session:       x.Session.Session,
		Arms:          arms,
		File:          runrecord.ProfiledFile,
		ResumeCommand: x.ResumeCommand,
		Stop:          x.Stop,
		Say:           x.say,
		Model:         x.model,
		Timeout:       x.opts.timeout,
		Cooldown:      x.opts.cooldown,
		Started:       x.showProfiledTrial,
	}
}

// showProfiledTrial updates the terminal's status line when a profiled trial starts.
func (x *experiment) showProfiledTrial(t session.Trial) {
	shareDone := float64(t.Pair) / profiledPairs
	x.live.Show(fmt.Sprintf("%-11s %s  pair %d of %d, with CPU profiles   %s",
		"explain", cli.Bar(shareDone, progressBarWidth), t.Pair+1, profiledPairs, t.Arm.Name))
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
