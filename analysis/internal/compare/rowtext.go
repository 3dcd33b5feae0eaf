package compare

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
)

// This file formats the columns of a comparison table. Each row compares one metric of one benchmark
// case between a baseline, base, and a candidate, head. Each side has several trials of the case.

// medians formats both medians in the unit that suits the larger one, as "483", "471", "MB/s".
func (r *Row) medians() (base, head, unitName string) {
	baseMedian, headMedian := r.Base.Figure.Median, r.Head.Figure.Median
	unit := cells.UnitOf(r.Metric.Unit(), maxIgnoringNaN(baseMedian, headMedian))
	return unit.Number(baseMedian), unit.Number(headMedian), unit.Name
}

func maxIgnoringNaN(a, b float64) float64 {
	switch {
	case math.IsNaN(a):
		return b
	case math.IsNaN(b):
		return a
	}
	return math.Max(a, b)
}

// fewTrialsMark follows an interval that has too few trials for 95 % confidence.
const fewTrialsMark = "*"

// ratioText formats the ratio head/base with its confidence interval, as "0.975 [0.960, 0.991]".
func (r *Row) ratioText() string {
	if math.IsNaN(r.Ratio) {
		return "n/a"
	}
	text := cells.Ratio(r.Ratio)
	if math.IsNaN(r.Interval.Low) || math.IsNaN(r.Interval.High) {
		return text // a single trial has no interval
	}
	text += fmt.Sprintf(" [%s, %s]", cells.Ratio(r.Interval.Low), cells.Ratio(r.Interval.High))
	if !r.HasEnoughTrials {
		text += fewTrialsMark
	}
	return text
}

// countText formats the trial counts of base and head, as "5/5". For a paired comparison it formats
// the number of pairs instead, as "12", or "12 (-1)" if one pair was dropped.
func (r *Row) countText(paired bool) string {
	if !paired {
		return fmt.Sprintf("%d/%d", len(r.Base.values), len(r.Head.values))
	}
	if r.DroppedPairs > 0 {
		return fmt.Sprintf("%d (-%d)", r.Pairs, r.DroppedPairs)
	}
	return strconv.Itoa(r.Pairs)
}

// slowText formats how many trials of base and of head were unusually slow, as "0/5 1/5". If head
// has more of them and that was tested, the p-value follows. Only the row of the main metric has this
// text; the others get "-".
func (r *Row) slowText() string {
	noTrials := r.Base.SlowOf == 0 && r.Head.SlowOf == 0
	if !r.Main || noTrials {
		return "-"
	}
	text := fmt.Sprintf("%d/%d %d/%d", r.Base.Slow, r.Base.SlowOf, r.Head.Slow, r.Head.SlowOf)
	if !math.IsNaN(r.SlowP) && r.Head.Slow > r.Base.Slow {
		text += " p=" + cells.PValue(r.SlowP)
	}
	return text
}

// remarks formats the reasons to distrust the row: why it is not judged, and the problems with each
// side's trials.
func (r *Row) remarks() string {
	var remarks []string
	if r.Why != "" {
		remarks = append(remarks, r.Why)
	}
	base, head := r.Base.problems(), r.Head.problems()
	if base == head && base != "" {
		return strings.Join(append(remarks, "both: "+base), "; ")
	}
	if base != "" {
		remarks = append(remarks, "base: "+base)
	}
	if head != "" {
		remarks = append(remarks, "head: "+head)
	}
	return strings.Join(remarks, "; ")
}

// problems formats what is wrong with the side's trials, as "1 invalid, 2 noisy, spread".
func (s *SideResult) problems() string {
	var problems []string
	addCount := func(trials int, problem string) {
		if trials > 0 {
			problems = append(problems, fmt.Sprintf("%d %s", trials, problem))
		}
	}
	addCount(s.Invalid, "invalid")
	addCount(s.Failed, "failed")
	addCount(s.Interrupted, "interrupted")
	addCount(s.Noisy, "noisy")
	addCount(s.Superseded, "repeated")
	for _, mark := range slices.Concat(s.Marks, s.Caveats) {
		switch mark {
		case cells.MarkInvalid, cells.MarkFailed, cells.MarkNoisy, cells.CaveatInterrupted:
			// counted above
		case cells.CaveatDirty, cells.CaveatNoBuild:
			// already shown in the description of the build, above the table
		default:
			problems = append(problems, string(mark))
		}
	}
	return strings.Join(problems, ", ")
}
