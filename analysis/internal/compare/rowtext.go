package compare

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
)

// This file formats the columns of a comparison table. Each row compares one metric of one benchmark case between a
// baseline (base) and a candidate (head). Each side has several trials, which are repeated runs of the case.

// medians formats both medians in a common unit, as "483", "471", "MB/s".
func (r *Row) medians() (base, head, unit string) {
	b, h := r.Base.Figure.Median, r.Head.Figure.Median
	larger := math.Max(b, h)
	if math.IsNaN(b) { // no trial of base has a value
		larger = h
	} else if math.IsNaN(h) {
		larger = b
	}
	u := cells.UnitOf(r.Metric.Unit(), larger)
	return u.Number(b), u.Number(h), u.Name
}

// ratioText formats the ratio head/base with its confidence interval, as "0.975 [0.960, 0.991]". A trailing star means that
// there are too few trials for 95 % confidence.
func (r *Row) ratioText() string {
	if math.IsNaN(r.Ratio) {
		return "n/a"
	}
	text := cells.Ratio(r.Ratio)
	if math.IsNaN(r.Interval.Low) || math.IsNaN(r.Interval.High) {
		return text // a single trial has no interval
	}
	text += fmt.Sprintf(" [%s, %s]", cells.Ratio(r.Interval.Low), cells.Ratio(r.Interval.High))
	if !r.Enough {
		text += "*"
	}
	return text
}

// countText formats the trial counts of base and head, as "5/5". For a paired comparison it formats the number of pairs
// instead, as "12", or "12 (-1)" if one pair was dropped.
func (r *Row) countText(paired bool) string {
	if !paired {
		return fmt.Sprintf("%d/%d", len(r.Base.values), len(r.Head.values))
	}
	if r.DroppedPairs > 0 {
		return fmt.Sprintf("%d (-%d)", r.Pairs, r.DroppedPairs)
	}
	return strconv.Itoa(r.Pairs)
}

// slowText formats how many trials of base and of head were unusually slow, as "0/5 1/5". It returns "-" unless the row
// shows the case's main metric.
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

// remarks formats the reasons to distrust the row: why it is not judged, and the problems with each side's trials.
func (r *Row) remarks() string {
	var remarks []string
	if r.Why != "" {
		remarks = append(remarks, r.Why)
	}
	base, head := r.Base.remarks(), r.Head.remarks()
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

// remarks formats the problems with the side's trials, as "1 invalid, 2 noisy, spread".
func (s *SideResult) remarks() string {
	var remarks []string
	addCount := func(trials int, problem string) {
		if trials > 0 {
			remarks = append(remarks, fmt.Sprintf("%d %s", trials, problem))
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
			remarks = append(remarks, string(mark))
		}
	}
	return strings.Join(remarks, ", ")
}
