package cells

import (
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// summarise computes the counts, figures and marks of the cell from its trials. MixedSizes tells that some of them ran with
// another --total or --duration than others.
func (c *Cell) summarise(mixedSizes bool) {
	supersede(c.Trials) // first, because the figures leave out superseded trials
	for i := range c.Trials {
		t := &c.Trials[i]
		switch {
		case t.Superseded:
			c.Superseded++
		case t.Valid:
			c.N++
			if t.Noisy() {
				c.Noisy++
			}
		case t.Outcome == Invalid:
			c.Invalid++
		case t.Outcome == Failed:
			c.Failed++
		case t.Outcome == Interrupted:
			c.Interrupted++
		}
	}
	c.Main = c.Figure(c.Case.ComparedMetrics()[0])
	c.P50, c.P99 = c.Figure(runrecord.P50), c.Figure(runrecord.P99)
	c.Rate, c.CPUPerGB = c.Figure(runrecord.DeliveredMsgsPerSec), c.Figure(runrecord.CPUSecondsPerGB)
	c.markSlowTrials()
	c.setMarks(mixedSizes)
}

// supersede marks noisy valid trials that were repeated successfully: another valid record has the same session and number,
// and comes from a quiet machine. Only the noise of the machine decides, never the figure, so results are not picked for
// their value.
func supersede(trials []Trial) {
	type numbered struct {
		session string
		number  int
	}
	hasQuiet := map[numbered]bool{}
	for i := range trials {
		t := &trials[i]
		known := t.Number >= 0 && t.Session != ""
		if known && t.Valid && !t.Noisy() {
			hasQuiet[numbered{t.Session, t.Number}] = true
		}
	}
	for i := range trials {
		t := &trials[i]
		t.Superseded = t.Valid && t.Noisy() && hasQuiet[numbered{t.Session, t.Number}]
	}
}

// Values returns the values of a metric, from all trials that are part of the figures and have it.
func (c *Cell) Values(m runrecord.Metric) []float64 {
	var xs []float64
	for i := range c.Trials {
		if x, ok := c.Trials[i].Value(m); ok {
			xs = append(xs, x)
		}
	}
	return xs
}

// Figure sums up the metric over the trials of the cell.
func (c *Cell) Figure(m runrecord.Metric) Figure {
	xs := c.Values(m)
	median, iv, _ := stat.MedianInterval(xs, Confidence)
	worst := stat.Quantile(xs, 100)
	if m.HigherIsBetter() {
		worst = stat.Quantile(xs, 0)
	}
	return Figure{
		Metric: m, N: len(xs), Median: median, Low: iv.Low, High: iv.High, Coverage: iv.Coverage,
		Worst: worst, Spread: stat.Spread(xs),
	}
}

// markSlowTrials marks the trials that are much slower than the fastest ones, and counts them in SlowModes. A system that is
// sometimes slow can still have a good median.
func (c *Cell) markSlowTrials() {
	speeds := c.Values(c.Main.Metric)
	for i, x := range speeds {
		speeds[i] = c.Main.Metric.Speed(x) // for a latency 1/x, so that higher is always better
	}
	c.SlowModes = stat.SlowModes(speeds)
	limit := stat.SlowLimit(speeds)
	for i := range c.Trials {
		t := &c.Trials[i]
		x, ok := t.Value(c.Main.Metric)
		t.Slow = ok && c.Main.Metric.Speed(x) < limit
	}
}
