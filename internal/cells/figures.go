package cells

import (
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// summarise computes the cell's statistics from its trials (repeated runs of one benchmark case): the counts by outcome, the
// medians, and the marks that forbid publishing. The mixedSizes flag says that the trials differ in --total, --duration or
// another run size.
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

// supersede sets Superseded on each valid trial that ran on a busy machine and was repeated on a quiet one. A repeat has the
// same session and trial number as the original. The decision depends only on machine noise, never on the measured value, so
// that results cannot be cherry-picked.
func supersede(trials []Trial) {
	type trialID struct {
		session string
		number  int
	}
	hasQuietRun := map[trialID]bool{}
	for i := range trials {
		t := &trials[i]
		hasID := t.Number >= 0 && t.Session != ""
		if hasID && t.Valid && !t.Noisy() {
			hasQuietRun[trialID{t.Session, t.Number}] = true
		}
	}
	for i := range trials {
		t := &trials[i]
		t.Superseded = t.Valid && t.Noisy() && hasQuietRun[trialID{t.Session, t.Number}]
	}
}

// Values returns the values of m from the trials that are valid, not superseded, and have the metric.
func (c *Cell) Values(m runrecord.Metric) []float64 {
	var values []float64
	for i := range c.Trials {
		if value, ok := c.Trials[i].Value(m); ok {
			values = append(values, value)
		}
	}
	return values
}

// Figure returns the median, confidence interval, worst value and spread of m over the cell's trials.
func (c *Cell) Figure(m runrecord.Metric) Figure {
	values := c.Values(m)
	median, interval, _ := stat.MedianInterval(values, Confidence)
	worst := stat.Quantile(values, 100) // maximum
	if m.HigherIsBetter() {
		worst = stat.Quantile(values, 0) // minimum
	}
	return Figure{
		Metric: m, N: len(values), Median: median, Low: interval.Low, High: interval.High, Coverage: interval.Coverage,
		Worst: worst, Spread: stat.Spread(values),
	}
}

// markSlowTrials flags the trials that are much slower than the fastest ones, and counts them in SlowModes. The median alone
// would hide a system that is only sometimes slow.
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
