package cells

import (
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// summarise derives all statistics of the cell from its trials, the repeated runs of one benchmark
// case. Each step uses the results of the steps before it. The mixedSizes flag says that the trials
// differ in --total, --duration or another run size.
func (c *Cell) summarise(mixedSizes bool) {
	supersede(c.Trials)
	c.countOutcomes()
	c.computeFigures()
	c.markSlowTrials()
	c.setMarks(mixedSizes)
}

// supersede sets Superseded on each valid trial that ran on a busy machine and was repeated on a
// quiet one. A repeat has the same session and trial number as the original.
//
// The decision depends only on machine noise, never on the measured value, so that results cannot
// be cherry-picked.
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
		repeated := hasQuietRun[trialID{t.Session, t.Number}]
		t.Superseded = t.Valid && t.Noisy() && repeated
	}
}

// countOutcomes counts each trial under exactly one outcome. Noisy is not an outcome, but a subset
// of the N valid trials.
func (c *Cell) countOutcomes() {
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
}

func (c *Cell) computeFigures() {
	mainMetric := c.Case.ComparedMetrics()[0]
	c.Main = c.Figure(mainMetric)
	c.P50 = c.Figure(runrecord.P50)
	c.P99 = c.Figure(runrecord.P99)
	c.Rate = c.Figure(runrecord.DeliveredMsgsPerSec)
	c.CPUPerGB = c.Figure(runrecord.CPUSecondsPerGB)
}

// Figure returns the median, confidence interval, worst value and spread of m over the cell's trials.
func (c *Cell) Figure(m runrecord.Metric) Figure {
	values := c.Values(m)
	// With too few values, the interval is their full range, and its Coverage shows that.
	median, interval, _ := stat.MedianInterval(values, Confidence)
	worstPercentile := 100.0
	if m.HigherIsBetter() {
		worstPercentile = 0
	}
	return Figure{
		Metric:   m,
		N:        len(values),
		Median:   median,
		Low:      interval.Low,
		High:     interval.High,
		Coverage: interval.Coverage,
		Worst:    stat.Quantile(values, worstPercentile),
		Spread:   stat.Spread(values),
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

// markSlowTrials flags the trials that are much slower than the fastest ones, and counts them in
// SlowModes. The median alone would hide a system that is only sometimes slow.
func (c *Cell) markSlowTrials() {
	metric := c.Main.Metric
	var speeds []float64 // higher is always better: the speed of a latency x is 1/x
	for _, value := range c.Values(metric) {
		speeds = append(speeds, metric.Speed(value))
	}
	c.SlowModes = stat.SlowModes(speeds)

	slowBelow := stat.SlowLimit(speeds)
	for i := range c.Trials {
		t := &c.Trials[i]
		value, ok := t.Value(metric)
		t.Slow = ok && metric.Speed(value) < slowBelow
	}
}
