package runkind

import (
	"fmt"
	"math"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

func describeConsuming(_ *runrecord.Case, k *Kind) {
	k.Headline, k.course = consumingHeadline, consumingCourse
	k.Details = append(k.Details, printConsuming)
	k.Section = Section{Title: "consuming alone: drain rate of all subscribers together, first message, and server CPU"}
	k.Panel = Panel{55, "Drain rate without publishers", "consuming alone"}
	k.Highlights = []Highlight{
		{Metric: runrecord.DrainBytesPerSec, Name: "drain rate without publishers"},
		{runrecord.FirstMessage, "time to the first message", "first message"},
	}
	k.Columns = []Column{
		{Metric: runrecord.DrainBytesPerSec, Heading: "drain rate"},
		{Metric: runrecord.FirstMessage, Heading: "first message"},
		{Metric: runrecord.ServerCPUPerMessage, Heading: "server CPU per message", Minor: true},
	}
	k.Timeline = "A run that consumes alone"
}

func consumingHeadline(r *runrecord.Record) (figure, text string) {
	bytesPerSec, read := optional.OrZero(r.Backlog).DrainBytesPerSec, r.BacklogRead()
	if bytesPerSec == nil {
		return "no drain", "nothing was read after the pause"
	}
	msgsPerSec := float64(read.Deliveries) * 1e9 / float64(read.Ns)
	return phrase.InMB(*bytesPerSec) + " MB/s", fmt.Sprintf("%s msg/s read by %s, without publishers",
		phrase.Thousands(msgsPerSec), phrase.Count(len(r.Subscribers), ReceiverWord(&r.Case)))
}

// printConsuming adds the fill, the results of the reading, and where its data can have come from.
func printConsuming(p *display.Page, r *runrecord.Record) {
	read := r.BacklogRead()
	if read.Deliveries == 0 {
		return
	}
	early := ""
	if read.EarlyDeliveries > 0 {
		early = "; " + phrase.Plural(read.EarlyDeliveries, "early delivery is", "early deliveries are") + " left out"
	}
	p.Line("backlog", "%s %s in %s, read in %s  n=%d%s", workload.MB(r.Backlog.StoredBytes), fillVerb(r.Counts.Lost > 0),
		phrase.Stretch(read.FillNs), phrase.Stretch(read.Ns), read.Deliveries, early)
	cost := "server CPU unknown"
	if ns := runrecord.ServerCPUPerMessage.Value(r); !math.IsNaN(ns) {
		cost = fmt.Sprintf("%.2f us of server CPU per message", ns/1e3)
	}
	p.Line("reading", "first message after %s   %s", phrase.Duration(optional.OrZero(read.FirstMessageNs)), cost)
	p.Line("cache", "%s", cacheText(r.Backlog.StoredBytes, read.CacheBytes))
}

// cacheText says how much of the stored bytes the server can have read from memory.
func cacheText(stored int64, cacheBytes *uint64) string {
	if cacheBytes == nil {
		return "all may have come from memory: how much the server's machine has is unknown"
	}
	memoryGB := float64(*cacheBytes) / 1e9
	if uint64(stored) <= *cacheBytes {
		return fmt.Sprintf("all may have come from memory: the server's machine has %.1f GB", memoryGB)
	}
	percent := math.Ceil(100 * float64(*cacheBytes) / float64(stored))
	return fmt.Sprintf("at most %.0f %% fit into the %.1f GB of the server's machine, unless it compresses", percent, memoryGB)
}

func consumingCourse(r *runrecord.Record) Course {
	course := backlogCourse(r)
	if len(course.Phases) > 0 {
		course.Phases = course.Phases[1:] // nothing precedes the pause
	}
	return course
}
