package cells

import (
	"felix/internal/optional"
	"felix/internal/workload"
)

// This file decides whether a benchmark result is reliable enough to publish. A Cell holds the
// repeated trials of one benchmark. Each quality problem gives the cell a Mark, which either forbids
// publishing (Cell.Marks) or must be printed with the result (Cell.Caveats).

// A publishable cell needs at least MinTrials valid trials and a spread below MaxSpread.
const (
	MinTrials = 5
	MaxSpread = 1.5 // 90th percentile of the main metric divided by its 10th percentile
)

// Mark is a short label for a quality problem of a cell, as printed in the table.
type Mark string

// These marks forbid publishing.
const (
	MarkFew        Mark = "n<5" // fewer than MinTrials
	MarkInvalid    Mark = "invalid"
	MarkFailed     Mark = "failed"
	MarkNoisy      Mark = "noisy"      // other programs kept the machine busy
	MarkSpread     Mark = "spread"     // the spread is unknown, or at least MaxSpread
	MarkMissing    Mark = "missing"    // a valid trial lacks the main metric
	MarkUndersized Mark = "undersized" // a trial was so short that its rate only shows how fast buffers fill
	MarkPerturbed  Mark = "perturbed"  // something slowed the trials down, such as a profiler
	MarkBuild      Mark = "build"      // built with -race, with coverage or without optimisation
)

// Caveats are marks that allow publishing, but must be printed with the result.
const (
	CaveatCapped      Mark = "capped" // a trial reached the limit on deliveries before its planned end
	CaveatDirty       Mark = "dirty"  // the source had uncommitted changes
	CaveatNoBuild     Mark = "build?" // the measured source is unknown
	CaveatNoise       Mark = "noise?" // it is unknown how busy the machine was
	CaveatInterrupted Mark = "interrupted"
	CaveatSizes       Mark = "sizes" // the trials differ in --total, --duration or another run size
	CaveatRange       Mark = "range" // a trial was outside the range that the bench can measure accurately
	CaveatLink        Mark = "link"  // the emulated network link could not keep up in a trial
)

// setMarks sets the cell's Marks and Caveats. The cell is Publishable if it has no Marks.
func (c *Cell) setMarks(mixedSizes bool) {
	c.Marks = c.forbiddingMarks()
	c.Caveats = c.caveatMarks(mixedSizes)
	c.Publishable = len(c.Marks) == 0
}

func (c *Cell) forbiddingMarks() []Mark {
	hasSpread := c.Main.N >= 2
	steady := c.Main.Spread < MaxSpread // false for NaN, so an unknown spread is marked too

	var marks markList
	marks.addIf(MarkFew, c.N < MinTrials)
	marks.addIf(MarkInvalid, c.Invalid > 0)
	marks.addIf(MarkFailed, c.Failed > 0)
	marks.addIf(MarkNoisy, c.Noisy > 0)
	marks.addIf(MarkSpread, hasSpread && !steady)
	marks.addIf(MarkMissing, c.Main.N < c.N)
	marks.addIf(MarkUndersized, c.anyUsedTrial(wasUndersized))
	marks.addIf(MarkPerturbed, len(c.Perturbed) > 0)
	marks.addIf(MarkBuild, len(DistortingFlags(&c.Build)) > 0)
	return marks
}

func (c *Cell) caveatMarks(mixedSizes bool) []Mark {
	var marks markList
	marks.addIf(CaveatCapped, c.anyUsedTrial(wasCapped))
	marks.addIf(CaveatDirty, optional.OrZero(c.Build.Dirty))
	marks.addIf(CaveatNoBuild, c.Build.TreeDigest == nil)
	marks.addIf(CaveatNoise, c.anyUsedTrial(hasUnknownNoise))
	marks.addIf(CaveatInterrupted, c.Interrupted > 0)
	marks.addIf(CaveatSizes, mixedSizes)
	marks.addIf(CaveatRange, c.anyUsedTrial(wasUncalibrated))
	marks.addIf(CaveatLink, c.anyUsedTrial(hadSlowLink))
	return marks
}

type markList []Mark

func (l *markList) addIf(m Mark, applies bool) {
	if applies {
		*l = append(*l, m)
	}
}

// anyUsedTrial reports whether any trial that is part of the cell's figures has the problem.
func (c *Cell) anyUsedTrial(hasProblem func(*Trial) bool) bool {
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.Used() && hasProblem(t) {
			return true
		}
	}
	return false
}

func wasUndersized(t *Trial) bool {
	return t.SizeGrade == workload.GradeUndersized || t.SizeGrade == workload.GradeBufferAbsorbed
}

func wasCapped(t *Trial) bool       { return t.SizeGrade == workload.GradeCapped }
func hasUnknownNoise(t *Trial) bool { return t.Noise == "" }
func wasUncalibrated(t *Trial) bool { return t.Uncalibrated }
func hadSlowLink(t *Trial) bool     { return t.SlowLink }
