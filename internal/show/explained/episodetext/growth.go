package episodetext

import (
	"fmt"
	"math"
	"strings"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/record/runrecord"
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
		return "not judged: " + absolute.WhyUnseen(r)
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
		return "not judged: " + absolute.TrendDoubt(t)
	}
	slope := signedSlope(t, t.Slope.PerMinute, text)
	bound := fmt.Sprintf(" (at most %s, n=%d parts)", signedSlope(t, t.Slope.Most, text), t.Parts)
	switch t.Course {
	case runrecord.CourseGrows:
		return fmt.Sprintf("it keeps growing, as with %s (%s, n=%d parts)", fault, slope, t.Parts)
	case runrecord.CourseUndecided:
		return "undecided: " + absolute.TrendDoubt(t) + bound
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
