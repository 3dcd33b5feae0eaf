package bycase

import (
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Clues are the figures of a trial that can tell why another case has another rate. Each is 0 if it is unknown.
type Clues struct {
	CPUPerGB      float64 // CPU seconds of all processes
	KernelPerGB   float64 // those of them in the kernel
	BusyCPUs      float64 // that all processes have used, on average
	CwndBytes     float64 // the mean congestion window of the busiest sender
	BufferedShare float64 // of the run's bytes, the most that were published and not yet delivered
}

func cluesOf(r *runrecord.Record) Clues {
	known := func(x float64) float64 {
		if !optional.Finite(x) {
			return 0
		}
		return x
	}
	cpuNs := r.UserNs() + r.SystemNs()
	c := Clues{
		CPUPerGB:      known(cpuNs / r.DeliveredBytes()),
		KernelPerGB:   known(r.SystemNs() / r.DeliveredBytes()),
		BusyCPUs:      known(cpuNs / float64(optional.Or(r.CostNs, r.Rates.WindowNs))),
		BufferedShare: known(float64(r.Rates.PeakBacklogBytes) / float64(r.Rates.RunBytes)),
	}
	if i := slices.IndexFunc(r.Conns, func(c runrecord.Conn) bool { return c.Busiest }); i >= 0 {
		c.CwndBytes = float64(optional.OrZero(r.Conns[i].CwndMeanBytes))
	}
	return c
}

// MedianClue returns the median of a clue among the trials of the figures that have it, or NaN.
func (c *MeasuredCase) MedianClue(of func(Clues) float64) float64 {
	var values []float64
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() && of(t.Clues) > 0 {
			values = append(values, of(t.Clues))
		}
	}
	return stat.Median(values)
}
