package phrase

import (
	"fmt"
	"time"
)

// Moment formats the time since the start of a run as a stopwatch shows it: "3.8 s" in the first minute, then "32:43", and
// "7:02:10" beyond an hour.
func Moment(ns int64) string {
	if d := time.Duration(ns); d.Round(time.Second/10) < time.Minute {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return Stopwatch(max(ns, int64(time.Minute)))
}

// Stretch formats the length of a part of a run: as Duration does below a minute, and as Moment does from there on.
func Stretch(ns int64) string {
	if time.Duration(ns) < time.Minute {
		return Duration(ns)
	}
	return Stopwatch(int64(time.Duration(ns).Round(time.Second)))
}

// Seconds is like Stretch, but gives even a short time in seconds: "0.25 s".
func Seconds(ns int64) string {
	if d := time.Duration(ns); d < time.Minute {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return Stretch(ns)
}

// Stopwatch formats the whole seconds of a time that is not negative, as "0:30", "32:43" or "7:02:10".
func Stopwatch(ns int64) string {
	d := time.Duration(ns)
	hours, minutes, seconds := int64(d/time.Hour), int64(d%time.Hour/time.Minute), int64(d%time.Minute/time.Second)
	if hours == 0 {
		return fmt.Sprintf("%d:%02d", minutes, seconds)
	}
	return fmt.Sprintf("%d:%02d:%02d", hours, minutes, seconds)
}
