package chart

import (
	"math"
	"sort"
	"time"

	"felix/internal/plan/workload"
)

// Schedule is the plan of a load whose rate changes.
type Schedule struct {
	Case     workload.Case
	Messages int64 // after which it ended
}

// offeredBy returns the messages that were due by a time.
func (s *Schedule) offeredBy(ns int64) float64 {
	return min(s.Case.OfferedBetween(0, time.Duration(ns)), float64(s.Messages))
}

// ratePanel returns the rates, with a point in the middle of each interval.
func (f *Timeline) ratePanel() Panel {
	delivered, published := f.rateLine("delivered (all subscribers)", f.deliveredIn), f.rateLine("published", f.publishedIn)
	if f.Outcome != "" {
		delivered.Name = f.Outcome
	}
	panel := Panel{Name: "rate", Unit: f.Unit, Lines: []PanelLine{delivered, published}}
	if s := f.Schedule; s != nil {
		panel.Lines = append(panel.Lines, f.rateLine("offered", func(i int) float64 {
			messages := s.offeredBy(f.Intervals[i].AtNs) - s.offeredBy(f.startNs(i))
			return f.inUnit(messages, messages*float64(s.Case.MessageBytes()))
		}))
	}
	return panel
}

func (f *Timeline) deliveredIn(i int) float64 {
	return f.inUnit(float64(f.Intervals[i].Delivered), float64(f.Intervals[i].DeliveredBytes))
}

func (f *Timeline) publishedIn(i int) float64 {
	return f.inUnit(float64(f.Intervals[i].Published), float64(f.Intervals[i].PublishedBytes))
}

// inUnit returns the one of the two that f.Unit counts.
func (f *Timeline) inUnit(messages, bytes float64) float64 {
	if f.Unit == MsgsPerSec {
		return messages
	}
	return bytes
}

func (f *Timeline) startNs(i int) int64 {
	if i == 0 {
		return 0
	}
	return f.Intervals[i-1].AtNs
}

func (f *Timeline) middleSeconds(i int) float64 {
	return float64(f.startNs(i)+f.Intervals[i].AtNs) / (2 * nsPerSecond)
}

// rateLine returns the rate of what each interval has an amount of.
func (f *Timeline) rateLine(name string, amount func(i int) float64) PanelLine {
	line, cyclesNs := PanelLine{Name: name}, f.wholeCyclesNs()
	totals := make([]float64, len(f.Intervals)+1) // before each interval
	for i := range f.Intervals {
		totals[i+1] = totals[i] + amount(i)
	}
	for i := range f.Intervals {
		rate := math.NaN()
		if from, ok := f.cyclesAround(i, cyclesNs); ok {
			rate = (f.totalBy(totals, from+cyclesNs) - f.totalBy(totals, from)) * nsPerSecond / float64(cyclesNs)
		} else if seconds := f.coveredSeconds(i); seconds > 0 {
			rate = amount(i) / seconds
		}
		line.add(f.middleSeconds(i), rate)
	}
	return line
}

// wholeCyclesNs returns the whole cycles of the load that are nearest to the length of a point. It returns 0 unless a cycle is so
// short that the points would beat against it, and show waves that never were.
func (f *Timeline) wholeCyclesNs() int64 {
	const fewestPointsInCycle = 6
	if f.Schedule == nil || len(f.Intervals) < 2 {
		return 0
	}
	cycle, point := int64(f.Schedule.Case.Shape().Cycle()), f.Intervals[1].AtNs-f.Intervals[0].AtNs
	if cycle == 0 || cycle >= fewestPointsInCycle*point {
		return 0
	}
	return max(1, (point+cycle/2)/cycle) * cycle
}

// cyclesAround returns the start of the time of that length around interval i, within the time of the load. ok is false if there is
// none.
func (f *Timeline) cyclesAround(i int, cyclesNs int64) (fromNs int64, ok bool) {
	if cyclesNs == 0 {
		return 0, false
	}
	loadEnd := min(int64(f.Schedule.Case.Due(f.Schedule.Messages)), f.Intervals[len(f.Intervals)-1].AtNs)
	middle := int64(f.middleSeconds(i) * nsPerSecond)
	return max(0, min(middle-cyclesNs/2, loadEnd-cyclesNs)), f.startNs(i) < loadEnd && cyclesNs <= loadEnd
}

// totalBy returns a running total at a time. Within an interval, it takes the amount to follow the schedule.
func (f *Timeline) totalBy(totals []float64, ns int64) float64 {
	i := sort.Search(len(f.Intervals)-1, func(i int) bool { return f.Intervals[i].AtNs >= ns })
	from, to, s := f.startNs(i), f.Intervals[i].AtNs, f.Schedule
	share := float64(ns-from) / float64(max(1, to-from))
	if offered := s.offeredBy(to) - s.offeredBy(from); offered > 0 {
		share = (s.offeredBy(ns) - s.offeredBy(from)) / offered
	}
	return totals[i] + share*(totals[i+1]-totals[i])
}

// coveredSeconds returns for how much of interval i the run lasted. It returns 0 if the run covers only a sliver of its first or
// last interval, in which one batch would look like an enormous rate.
func (f *Timeline) coveredSeconds(i int) float64 {
	const sliver = 0.25 // of the usual length
	startNs, endNs, isLast := f.startNs(i), f.Intervals[i].AtNs, i == len(f.Intervals)-1
	if isLast && startNs < f.WindowNs {
		endNs = min(endNs, f.WindowNs)
	}
	ns := float64(endNs - startNs)
	if (i == 0 || isLast) && len(f.Intervals) > 2 && ns < sliver*float64(f.Intervals[1].AtNs-f.Intervals[0].AtNs) {
		return 0
	}
	return ns / nsPerSecond
}
