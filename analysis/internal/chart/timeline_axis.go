package chart

import (
	"slices"
	"strings"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"

	"felix/internal/small/phrase"
)

// stopwatchFromSeconds is the length of a run from which its axis reads 32:43, and no longer gives tenths of a second.
const stopwatchFromSeconds = 120

// timeTicks returns the ticks of the time axis. If the clock time is known, it stands below the time of the run.
func (f *Timeline) timeTicks(x scale, width vg.Length) []plot.Tick {
	const roomPerLabel = 64
	long, most := x.high >= stopwatchFromSeconds, max(2, int(width/roomPerLabel))
	if f.Zero.IsZero() && !long {
		return x.ticks(number, maxPlotLabels)
	}
	label := func(seconds float64) string {
		text, layout := number(seconds)+" s", time.TimeOnly+".0"
		if long {
			text, layout = phrase.Stopwatch(int64(seconds*nsPerSecond)), "("+time.TimeOnly+")" // or both rows would look like a clock
		}
		if f.Zero.IsZero() {
			return text
		}
		return text + "\n" + f.Zero.Add(time.Duration(seconds*nsPerSecond)).Format(layout)
	}
	if !long {
		return x.ticks(label, most)
	}
	var ticks []plot.Tick
	for _, seconds := range x.multiples(stopwatchStep(x, most)) {
		ticks = append(ticks, plot.Tick{Value: x.at(seconds), Label: label(seconds)})
	}
	return ticks
}

// stopwatchStep returns the shortest round time, in seconds, that gives at most so many labels.
func stopwatchStep(x scale, most int) float64 {
	const minute, hour, day = 60, 3600, 86400
	steps := []float64{10, 15, 30, minute, 2 * minute, 5 * minute, 10 * minute, 15 * minute, 30 * minute, hour, 2 * hour, 3 * hour, 6 * hour, 12 * hour}
	if i := slices.IndexFunc(steps, func(step float64) bool { return x.countMultiples(step) <= float64(most) }); i >= 0 {
		return steps[i]
	}
	return day * max(1, scale{high: x.high / day}.labelStep(most))
}

func (f *Timeline) timeLabel() string {
	switch {
	case !f.Zero.IsZero():
		return "time (linear scale), and " + f.ClockName()
	case f.EndSeconds() >= stopwatchFromSeconds:
		return "time (linear scale)"
	}
	return "time (s, linear scale)"
}

// ClockName tells the day and the zone of the clock times, as "clock time from 1 March 2026, UTC+01:00".
func (f *Timeline) ClockName() string {
	return strings.TrimSuffix(f.Zero.Format("clock time from 2 January 2006, UTC-07:00"), "+00:00")
}
