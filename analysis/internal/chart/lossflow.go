package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot/vg"
)

// Flow shows where the messages of one benchmark run were lost between publisher and subscriber, like a Sankey diagram.
// Each station on the path has a bar whose height is the share of messages that reached it. The bars hang from a common
// top line. Losses branch off downwards between the stations, labelled with their cause.
//
// A count can be unknown, because the run did not record it. The picture never shows that as 0: the
// station gets a dashed outline, and the loss is named in a footnote.
type Flow struct {
	About
	Trial    string // describes the run: "trial 3, valid"
	Stations []Station
	Losses   []Loss
}

// Station is a point on the path at which messages are counted, such as "received" or "delivered".
type Station struct {
	Name  string
	Count *int64 // nil if unknown
	// Whole is the count that equals 100 %: the messages offered, or after the fanout the deliveries expected.
	Whole int64
	Unit  string // "messages" or "deliveries"
}

// Loss is a number of messages that left the path between two stations.
type Loss struct {
	Name  string
	After int    // index of the station before the loss
	Count *int64 // nil if unknown; negative if more drops were counted than messages are missing
	Whole int64  // as in Station
	Bad   bool   // the loss is a fault, even for an overloaded broker
}

// frame implements Figure.
func (f *Flow) frame(_ vg.Length) (frame, string) {
	if !slices.ContainsFunc(f.Stations, Station.counted) {
		return frame{}, "the run did not count messages on their way"
	}
	if !slices.ContainsFunc(f.Stations, Station.sawMessages) {
		return frame{}, "not one message was sent"
	}
	fr := frame{
		notes:      f.footnotes(),
		sampleSize: "n = 1 trial",
		height:     f.plotHeight(),
		draw:       f.draw,
	}
	if f.Trial != "" {
		fr.sampleSize += ": " + f.Trial
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withoutTimes)
	return fr, ""
}

func (s Station) counted() bool { return s.Count != nil }

func (s Station) sawMessages() bool { return s.counted() && *s.Count != 0 }

func (f *Flow) footnotes() []string {
	notes := []string{
		"Heights: share of the offered messages, or of the expected deliveries. " +
			"Very small losses are drawn larger than they are.",
	}
	if slices.ContainsFunc(f.Stations, func(s Station) bool { return !s.counted() }) {
		notes = append(notes, "Dashed: unknown, because this run did not count it.")
	}
	return append(notes, f.undrawnLossNotes()...)
}

// undrawnLossNotes returns footnotes that list the losses that have no band because their count is zero or unknown.
func (f *Flow) undrawnLossNotes() []string {
	var notes, zero, uncounted []string
	for _, l := range f.Losses {
		if l.Count == nil {
			uncounted = append(uncounted, strings.ToLower(l.Name))
		} else if *l.Count == 0 {
			zero = append(zero, strings.ToLower(l.Name))
		}
	}
	if len(zero) > 0 {
		notes = append(notes, "Counted as 0: "+joinAnd(zero)+".")
	}
	if len(uncounted) > 0 {
		notes = append(notes, "Not counted in this run: "+joinAnd(uncounted)+".")
	}
	return notes
}

// joinAnd returns "a, b and c". The list must not be empty.
func joinAnd(list []string) string {
	last := len(list) - 1
	if last == 0 {
		return list[0]
	}
	return strings.Join(list[:last], ", ") + " and " + list[last]
}

// lost returns the losses that are known and not 0, in the order of the path.
func (f *Flow) lost() []Loss {
	var out []Loss
	for _, l := range f.Losses {
		nonZero := l.Count != nil && *l.Count != 0
		onPath := l.After >= 0 && l.After < len(f.Stations)
		if nonZero && onPath {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b Loss) int { return a.After - b.After })
	return out
}

// percentOf formats count/whole as a percentage. A small loss must not vanish in the rounding, so a
// share close to 0 % or 100 % gets more digits. percentOf returns "" if whole is not positive.
func percentOf(count, whole int64) string {
	if whole <= 0 {
		return ""
	}
	percent := 100 * float64(count) / float64(whole)
	switch {
	case count == whole:
		return "100 %"
	case 0 < percent && percent < 0.01:
		return "< 0.01 %"
	case 0 < percent && percent < 0.1:
		return fmt.Sprintf("%.2f %%", percent)
	case 99.99 < percent && percent < 100:
		return "> 99.99 %"
	case 99.9 < percent && percent < 100:
		roundedDown := math.Floor(percent*100) / 100
		return fmt.Sprintf("%.2f %%", roundedDown)
	}
	return fmt.Sprintf("%.1f %%", percent)
}
