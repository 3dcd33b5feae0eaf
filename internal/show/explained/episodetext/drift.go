package episodetext

import (
	"fmt"
	"math"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Drift says how a figure changes, followed by the start of d unless that is the start of the run.
func Drift(d runrecord.Drift) string {
	if d.SinceNs <= 0 {
		return slopeText(d)
	}
	return slopeText(d) + ", since " + phrase.Moment(d.SinceNs)
}

// slopeText returns a text such as "the server's memory rises by 12.0 MB a minute, from 40.1 MB to 148.3 MB".
func slopeText(d runrecord.Drift) string {
	name, text := string(d.Of), phrase.Digits
	servers := phrase.Either(d.Reported, "the server's reported ", "the server's ")
	switch d.Of {
	case runrecord.DriftLatency:
		name, text = "p50", func(ns float64) string { return phrase.Duration(int64(ns)) }
	case runrecord.DriftRate:
		name, text = "the rate", func(rate float64) string { return phrase.Thousands(rate) + " msg/s" }
	case runrecord.DriftServerCPU:
		name, text = servers+"load", func(cpus float64) string { return phrase.Digits(cpus) + " CPU" }
	case runrecord.DriftServerMemory:
		name, text = servers+"memory", func(bytes float64) string { return phrase.Digits(bytes/1e6) + " MB" }
	}
	verb, slope, per := "rises", math.Abs(d.PerMinute), "a minute"
	if d.PerMinute < 0 {
		verb = "falls"
	}
	if time.Duration(d.UntilNs-d.SinceNs) >= time.Hour {
		slope, per = slope*time.Hour.Minutes(), "an hour"
	}
	return fmt.Sprintf("%s %s by %s %s, from %s to %s", name, verb, text(slope), per, text(d.From), text(d.To))
}
