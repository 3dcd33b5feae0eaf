package episodetext

import (
	"fmt"
	"math"
	"strings"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Memory says how the server's memory went during a long run: its start, end and slope, what was subtracted, and what follows. It
// returns "" for a short run.
func Memory(r *runrecord.Record) string {
	g := r.Growth
	if g == nil {
		return ""
	}
	t := &g.Memory
	if t.Ns == 0 {
		return "not judged: " + whyUnseen(r)
	}
	text := ends(t, megabytes)
	if g.Reported {
		text += " " + runrecord.ReportedText
	}
	const worthAWord = 50e3 // bytes
	var subtracted []string
	if g.StoredBytes >= worthAWord {
		subtracted = append(subtracted, megabytes(float64(g.StoredBytes))+" for what it still stores")
	}
	if g.FileBytes >= worthAWord {
		subtracted = append(subtracted, megabytes(float64(g.FileBytes))+" of mapped files")
	}
	if text += "; "; t.OfHeap && t.Slope != nil {
		text += "by its heap after each collection, "
	} else if len(subtracted) > 0 && t.Slope != nil {
		text += "without " + strings.Join(subtracted, " and ") + ", "
	}
	text += course(t, megabytes, "a leak")
	if g.FixedHeap && t.Slope != nil && t.Doubt == "" && t.Course != runrecord.CourseGrows {
		text += "; a leak within a JVM's heap would not show"
	}
	return text
}

// BriefMemory is Memory in a few words, for a list of trials.
func BriefMemory(g *runrecord.Growth) string {
	t, course := &g.Memory, strings.ReplaceAll(string(g.Memory.Course), "-", " ")
	if t.Ns == 0 {
		return course
	}
	return fmt.Sprintf("%s to %s (%s)", megabytes(t.From), megabytes(t.To), course)
}

// Latency is Memory for the median latency. It returns "" if the run has none.
func Latency(r *runrecord.Record) string {
	t := runrecord.P50Growth.Trend(r)
	switch {
	case t == nil:
		return ""
	case t.Ns == 0:
		return "p50 " + course(t, duration, "")
	}
	return "p50 " + ends(t, duration) + "; " + course(t, duration, "a drift")
}

// Doubt says why r cannot tell how a metric of growth goes on. r must have its trend.
func Doubt(r *runrecord.Record, m runrecord.Metric) string {
	t := m.Trend(r)
	if m == runrecord.RSSGrowth && t.Ns == 0 {
		return whyUnseen(r)
	}
	return doubt(t)
}

func doubt(t *runrecord.Trend) string {
	switch t.Doubt {
	case runrecord.DoubtShort:
		return "the run is too short to tell whether the rise lasts"
	case runrecord.DoubtHeap:
		return "the run is too short to tell a leak from a JVM's heap that fills"
	case runrecord.DoubtNative:
		return "the JVM's heap shows no leak, but the run is too short to tell its filling from a leak outside it"
	case runrecord.DoubtStore:
		return "a leak could hide among what the server stores, until that has reached its limit"
	case runrecord.DoubtReturns:
		return "it rises at the end, but only to a level that the run has had before"
	case runrecord.DoubtMachine:
		return "the rise goes with other programs' load or the machine's speed"
	case runrecord.DoubtUnseen:
		return "it is unknown for too much of the run"
	case runrecord.DoubtFewCycles:
		return "the run has fewer than 4 cycles of its rate"
	case runrecord.DoubtRestart:
		return "a restart could hide a rise, and the stretches without one are too short"
	case runrecord.DoubtPlanned:
		return "the case changes it on purpose"
	}
	return string(t.Doubt)
}

func whyUnseen(r *runrecord.Record) string {
	if r.Case.Topology == workload.TopologyInprocess {
		return "the server shares its process with the bench"
	}
	if optional.OrZero(r.Server().Reported).MaxRSSBytes != nil {
		return "the server has reported its memory too seldom"
	}
	return "the bench cannot see the server's memory, and the server does not report it"
}

func megabytes(bytes float64) string {
	const resolution = 1e3
	return phrase.Digits(math.Round(bytes/resolution)*resolution/1e6) + " MB"
}

func duration(ns float64) string { return phrase.Quantity("ns", ns) }

// ends returns a text such as "14.2 MB to 56.7 MB in 5:00, +8.5 MB a minute".
func ends(t *runrecord.Trend, text func(float64) string) string {
	slope := (t.To - t.From) / time.Duration(t.Ns).Minutes()
	return fmt.Sprintf("%s to %s in %s%s, %s", text(t.From), text(t.To), phrase.Stretch(t.Ns),
		phrase.Either(t.OfOneLife, " (the worst stretch without a restart)", ""), signedSlope(t, slope, text))
}

func signedSlope(t *runrecord.Trend, perMinute float64, text func(float64) string) string {
	size, per := math.Abs(perMinute), " a minute"
	if time.Duration(t.Ns) >= time.Hour {
		size, per = size*time.Hour.Minutes(), " an hour"
	}
	return phrase.Either(perMinute < 0 && text(size) != text(0), "-", "+") + text(size) + per
}

// course says what follows from the curve. fault names a rise that lasts.
func course(t *runrecord.Trend, text func(float64) string, fault string) string {
	if t.Slope == nil {
		return "not judged: " + doubt(t)
	}
	slope := signedSlope(t, t.Slope.PerMinute, text)
	bound := fmt.Sprintf(" (at most %s, n=%d parts)", signedSlope(t, t.Slope.Most, text), t.Parts)
	switch t.Course {
	case runrecord.CourseGrows:
		return fmt.Sprintf("it keeps growing, as with %s (%s, n=%d parts)", fault, slope, t.Parts)
	case runrecord.CourseUndecided:
		return "undecided: " + doubt(t) + bound
	case runrecord.CourseSawtooth:
		return "a sawtooth whose troughs stay level" + bound
	case runrecord.CourseLevelsOff:
		return "it has levelled off" + bound
	}
	if t.Slope.Least > 0 {
		return "it rises steadily, by too little for a drift" + bound
	}
	return "no rise is proved" + bound
}
