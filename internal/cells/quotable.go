package cells

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/workload"
)

// This file decides whether the result of a cell (the repeated trials of one benchmark case) is reliable enough to publish.

// A publishable cell needs at least MinTrials valid trials and a spread below MaxSpread. The Mark constants below list the
// remaining conditions.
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
	var undersized, capped, unknownNoise, uncalibrated, slowLink bool
	for i := range c.Trials {
		t := &c.Trials[i]
		if !t.Used() {
			continue
		}
		undersized = undersized || t.SizeGrade == workload.GradeUndersized || t.SizeGrade == workload.GradeBufferAbsorbed
		capped = capped || t.SizeGrade == workload.GradeCapped
		unknownNoise = unknownNoise || t.Noise == ""
		uncalibrated = uncalibrated || t.Uncalibrated
		slowLink = slowLink || t.SlowLink
	}
	steady := c.Main.Spread < MaxSpread // false for NaN, so an unknown spread is marked too
	build := &c.Build
	c.Marks = marksThatApply(
		markIf{MarkFew, c.N < MinTrials},
		markIf{MarkInvalid, c.Invalid > 0},
		markIf{MarkFailed, c.Failed > 0},
		markIf{MarkNoisy, c.Noisy > 0},
		markIf{MarkSpread, c.Main.N >= 2 && !steady}, // a single trial has no spread
		markIf{MarkMissing, c.Main.N < c.N},
		markIf{MarkUndersized, undersized},
		markIf{MarkPerturbed, len(c.Perturbed) > 0},
		markIf{MarkBuild, len(DistortingFlags(build)) > 0},
	)
	c.Caveats = marksThatApply(
		markIf{CaveatCapped, capped},
		markIf{CaveatDirty, optional.OrZero(build.Dirty)},
		markIf{CaveatNoBuild, build.TreeDigest == nil},
		markIf{CaveatNoise, unknownNoise},
		markIf{CaveatInterrupted, c.Interrupted > 0},
		markIf{CaveatSizes, mixedSizes},
		markIf{CaveatRange, uncalibrated},
		markIf{CaveatLink, slowLink},
	)
	c.Publishable = len(c.Marks) == 0
}

// markIf pairs a mark with the condition under which a cell gets it.
type markIf struct {
	mark      Mark
	condition bool
}

func marksThatApply(list ...markIf) []Mark {
	var out []Mark
	for _, m := range list {
		if m.condition {
			out = append(out, m.mark)
		}
	}
	return out
}

// Quotable returns a sentence that says how many cells may be quoted (published), and why the others may not. For example:
//
//	4 of 7 cells may not be quoted: too few trials, failed trials (2)
//
// Reasons are sorted by frequency. A reason is followed by its count unless it applies to every rejected cell. Cells that
// deliberately overload the system are ignored. The list must not be empty.
func Quotable(list []Cell) string {
	list = slices.DeleteFunc(slices.Clone(list), func(c Cell) bool { return c.Case.Overload })
	if len(list) == 0 {
		return "Overload on purpose: this shows what happens beyond the limit, not how fast the broker is"
	}
	rejected := 0
	cellsWith := map[Mark]int{} // number of rejected cells per mark
	for i := range list {
		if !list[i].Publishable {
			rejected++
			for _, m := range list[i].Marks {
				cellsWith[m]++
			}
		}
	}
	switch {
	case rejected == 0 && len(list) == 1:
		return "The figure may be quoted"
	case rejected == 0:
		return fmt.Sprintf("All %d cells may be quoted", len(list))
	}
	marks := slices.SortedFunc(maps.Keys(cellsWith), func(a, b Mark) int {
		return cmp.Or(cmp.Compare(cellsWith[b], cellsWith[a]), cmp.Compare(a, b))
	})
	if len(list) == 1 {
		return "The figure may not be quoted: " + WordsOf(marks)
	}
	var reasons []string
	for _, m := range marks {
		reason := m.Words()
		if cellsWith[m] < rejected {
			reason += fmt.Sprintf(" (%d)", cellsWith[m])
		}
		reasons = append(reasons, reason)
	}
	return fmt.Sprintf("%d of %d cells may not be quoted: %s", rejected, len(list), strings.Join(reasons, ", "))
}

// WordsOf spells out several marks, as "too few trials, failed trials".
func WordsOf(marks []Mark) string {
	var words []string
	for _, m := range marks {
		words = append(words, m.Words())
	}
	return strings.Join(words, ", ")
}

// Words spells out a mark for readers who do not know the short labels: "n<5" becomes "too few trials".
func (m Mark) Words() string { return cmp.Or(markWords[m], string(m)) }

var markWords = map[Mark]string{
	MarkFew:        "too few trials",
	MarkInvalid:    "invalid trials",
	MarkFailed:     "failed trials",
	MarkNoisy:      "other programs used the machine",
	MarkSpread:     "the trials differ too much",
	MarkMissing:    "some trials lack the figure",
	MarkUndersized: "runs were too short",
	MarkPerturbed:  "profiling slowed the runs down",
	MarkBuild:      "the build is not optimized",
}
