package bycase

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

const bytesPerMB = 1e6

// MeasuresOtherSystems reports whether any case measures a system other than Felix. If so, tables
// get extra columns for each system's delivery guarantee, resource use and lost messages.
func MeasuresOtherSystems(cases []MeasuredCase) bool {
	return slices.ContainsFunc(cases, func(c MeasuredCase) bool { return c.Case.System != workload.SystemFelix })
}

// BrokerMBText returns the text of the "broker MB" column: the peak memory of the broker process, as
// the median over the case's trials. It returns "-" if no trial measured the memory.
func (c *MeasuredCase) BrokerMBText() string {
	var peaks []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		if peak, ok := t.Value(runrecord.PeakRSSBytes); ok {
			peaks = append(peaks, peak)
		}
	}
	if len(peaks) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f", stat.Median(peaks)/bytesPerMB)
}

// Losses says what is known of the missing deliveries of all trials, including invalid ones.
type Losses struct {
	Unknown bool // a trial ended too early to count its losses
	Counted bool // false if every trial failed before it published anything, or was interrupted before it could count
	NotLost *runrecord.FinalRead
}

func (c *MeasuredCase) Losses() (l Losses) {
	for i := range c.Trials {
		t := &c.Trials[i]
		l = Losses{Unknown: l.Unknown || t.LostUnknown, Counted: l.Counted || t.CouldLose, NotLost: l.NotLost.Plus(t.FinalRead)}
	}
	return l
}

// LostText returns the text of the "lost" column: the total of lost deliveries, and of the missing ones that are not lost.
func (c *MeasuredCase) LostText() string {
	l := c.Losses()
	switch {
	case l.Unknown:
		return "?"
	case !l.Counted:
		return "-"
	}
	return fmt.Sprint(c.Lost()) + l.NotLost.Suffix()
}

// Lost returns the total number of lost deliveries in the trials that could count them, including invalid ones.
func (c *MeasuredCase) Lost() (n int64) {
	for i := range c.Trials {
		if t := &c.Trials[i]; !t.LostUnknown {
			n += t.Lost
		}
	}
	return n
}

// Duplicates returns the total number of duplicate deliveries in all trials, including invalid ones.
func (c *MeasuredCase) Duplicates() (n int64) {
	for i := range c.Trials {
		n += c.Trials[i].Duplicate
	}
	return n
}

// InDoubt returns the total number of messages in doubt in all trials, including invalid ones.
func (c *MeasuredCase) InDoubt() (n int64) {
	for i := range c.Trials {
		n += c.Trials[i].InDoubt
	}
	return n
}

// MemberShareText returns what the least and the most served member of a group have received, in percent of an even share, as
// "92-108 %". Both are medians over the trials. It returns "-" without groups.
func (c *MeasuredCase) MemberShareText() string {
	least := c.percentage(func(t *Trial) float64 { return t.LeastShare })
	most := c.percentage(func(t *Trial) float64 { return t.MostShare })
	if least.N == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f-%.0f %%", least.Median, most.Median)
}

// DropPlaces names the places where messages can be dropped, in the order of Trial.DroppedShare.
// The numbers in parentheses refer to the checkpoints in docs/reference/broker.md.
var DropPlaces = [4]string{"ingress (3, 4)", "subscriber queue (5)", "writer (6)", "client (7)"}

// Offered returns the deliveries per second that a fixed-rate case demands, or 0 if the case has no fixed rate.
func (c *MeasuredCase) Offered() float64 { return c.Case.OfferedDeliveries() }

// Arrived returns the percentage of the expected deliveries that arrived, as the median and range over the trials.
func (c *MeasuredCase) Arrived() Figure {
	return c.percentage(func(t *Trial) float64 { return t.DeliveredShare })
}

// DroppedAt is like Arrived, but returns the percentage that was dropped at DropPlaces[place].
func (c *MeasuredCase) DroppedAt(place int) Figure {
	return c.percentage(func(t *Trial) float64 { return t.DroppedShare[place] })
}

// percentage summarises shareOf over the trials for which it is known, in percent. Low and High are
// the minimum and maximum, not a confidence interval.
func (c *MeasuredCase) percentage(shareOf func(*Trial) float64) Figure {
	var percents []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		share := shareOf(t)
		if t.Used() && !math.IsNaN(share) {
			percents = append(percents, 100*share)
		}
	}
	f := Figure{N: len(percents), Median: stat.Median(percents), Low: math.NaN(), High: math.NaN()}
	if len(percents) > 1 {
		f.Low = slices.Min(percents)
		f.High = slices.Max(percents)
	}
	return f
}
