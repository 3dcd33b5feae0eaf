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

// A cell needs at least MinTrials valid trials and a spread below MaxSpread to be published. The marks name all conditions.
const (
	MinTrials = 5
	MaxSpread = 1.5 // of the main figure: its 90th percentile over its 10th
)

// Mark is a short remark on a cell's quality, as the table prints it.
type Mark string

// These marks forbid publishing.
const (
	MarkFew        Mark = "n<5" // fewer than MinTrials
	MarkInvalid    Mark = "invalid"
	MarkFailed     Mark = "failed"
	MarkNoisy      Mark = "noisy"
	MarkSpread     Mark = "spread"     // a spread of MaxSpread or more, or unknown
	MarkMissing    Mark = "missing"    // a valid trial lacks the main figure
	MarkUndersized Mark = "undersized" // too short for a rate: it shows how fast buffers fill
	MarkPerturbed  Mark = "perturbed"  // something slowed the trials down, such as a profiler
	MarkBuild      Mark = "build"      // built with -race, with coverage or without optimisation
)

// These caveats don't forbid publishing. They are printed with the figure.
const (
	CaveatCapped      Mark = "capped" // a trial reached the limit on deliveries before its planned end
	CaveatDirty       Mark = "dirty"  // the source had changes that are in no commit
	CaveatNoBuild     Mark = "build?" // the measured source is unknown
	CaveatNoise       Mark = "noise?" // the noise of the machine is unknown
	CaveatInterrupted Mark = "interrupted"
	CaveatSizes       Mark = "sizes" // the cell mixes trials of different sizes (--total, --duration, …)
	CaveatRange       Mark = "range" // a trial is Uncalibrated
	CaveatLink        Mark = "link"  // a trial has SlowLink
)

// setMarks decides whether the cell may be published. Each mark forbids it. Caveats only go along with the figure.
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
	steady := c.Main.Spread < MaxSpread // false for NaN, so that an unknown spread gets the mark too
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

// markIf is a mark that a cell gets if a condition is true.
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

// Quotable tells how many cells may be quoted, and why the others may not: "4 of 7 cells may not be quoted: too few trials,
// failed trials (2)". The most frequent reason comes first. Its number is left out if all of the 4 cells have it. Cells that
// overload the system on purpose do not count. The list must not be empty.
func Quotable(list []Cell) string {
	list = slices.DeleteFunc(slices.Clone(list), func(c Cell) bool { return c.Case.Overload })
	if len(list) == 0 {
		return "Overload on purpose: this shows what happens beyond the limit, not how fast the broker is"
	}
	refused := 0
	cellsWith := map[Mark]int{} // a mark is a reason against quoting
	for i := range list {
		if !list[i].Publishable {
			refused++
			for _, m := range list[i].Marks {
				cellsWith[m]++
			}
		}
	}
	switch {
	case refused == 0 && len(list) == 1:
		return "The figure may be quoted"
	case refused == 0:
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
		if cellsWith[m] < refused {
			reason += fmt.Sprintf(" (%d)", cellsWith[m])
		}
		reasons = append(reasons, reason)
	}
	return fmt.Sprintf("%d of %d cells may not be quoted: %s", refused, len(list), strings.Join(reasons, ", "))
}

// WordsOf explains several marks, as "too few trials, failed trials".
func WordsOf(marks []Mark) string {
	var words []string
	for _, m := range marks {
		words = append(words, m.Words())
	}
	return strings.Join(words, ", ")
}

// Words explains a mark to people who do not know the short marks of the table, such as "n<5".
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
