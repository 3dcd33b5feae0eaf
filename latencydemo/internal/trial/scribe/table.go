package scribe

import (
	"fmt"
	"strings"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
)

// width leaves room for what matrix puts before a line.
const width = 84

// table prints the lines of a run.
type table struct {
	tell  func(line string)
	every time.Duration
	c     *workload.Case

	rows       int
	saidSource bool // that the server's figures are its own words
}

// row is one period of the measurement.
type row struct {
	time        time.Time // its end
	sinceNs, ns int64     // from the start of the measurement to its end, and its length
	draining    bool
	traffic     measure.Interval
	timed       bool  // its latencies are a result
	missing     int64 // deliveries, at its end
	server      serverUse
}

const (
	layout  = "%-8s %7s %6s %9s %8s %8s %8s %7s %5s %8s"
	unknown = "-"
)

func (t *table) add(r row) {
	const rowsPerHeading = 20
	if t.rows == 0 {
		what := phrase.Either(t.c.LatencyKind() == workload.KindLatency, "latency", "queueing delay")
		tellWrapped(t.tell, fmt.Sprintf("every %s: messages, %s and the server's use in that time", phrase.About(t.every), what))
	}
	if r.server.reported && !t.saidSource {
		t.saidSource = true
		t.tell("CPUs and memory are as the server reports them")
	}
	if t.rows%rowsPerHeading == 0 {
		arrived := phrase.Either(workload.Has(t.c, workload.NoDeliveries), "done/s", "arrived/s")
		t.tell(fmt.Sprintf(layout, "clock", "run", "sent/s", arrived, "p50", "p99", "max", "missing", "CPUs", "memory"))
	}
	t.rows++

	rate := func(n uint64) string {
		const least = 10 // below it, whole numbers would hide too much
		if perSec := float64(n) / time.Duration(r.ns).Seconds(); perSec >= least || n == 0 {
			return phrase.Thousands(perSec)
		}
		return fmt.Sprintf("%.2f", float64(n)/time.Duration(r.ns).Seconds())
	}
	latency := func(ns *int64) string {
		if ns == nil || !r.timed {
			return unknown
		}
		return phrase.Duration(*ns)
	}
	cpus, memory := unknown, unknown
	if r.server.cpus != nil {
		cpus = fmt.Sprintf("%.2f", *r.server.cpus)
	}
	if bytes := r.server.rssBytes; bytes != nil {
		memory = megabytes(*bytes)
	}
	in := &r.traffic
	t.tell(fmt.Sprintf(layout, clockText(r.time), phrase.Stopwatch(r.sinceNs), rate(in.Published), rate(in.Delivered),
		latency(in.P50Ns), latency(in.P99Ns), latency(in.MaxNs), phrase.Thousands(float64(r.missing)), cpus, memory))
	if r.draining {
		t.tell("  the load has ended, and the run waits for the last messages")
	}
}

// megabytes keeps three digits or more, so that a slow growth shows.
func megabytes(bytes int64) string {
	const withoutTenths = 100
	if mb := float64(bytes) / 1e6; mb < withoutTenths {
		return fmt.Sprintf("%.1f MB", mb)
	}
	return fmt.Sprintf("%d MB", bytes/1e6)
}

// clockText is local, as the log of a server.
func clockText(at time.Time) string { return at.Local().Format(time.TimeOnly) }

// addPhase is for a time in which no messages are counted.
func (t *table) addPhase(at time.Time, phase string, sinceNs int64) {
	t.tell(fmt.Sprintf("%s %s, %s after the start", clockText(at), phase, phrase.Stopwatch(sinceNs)))
}

// addEpisodes names the worst few of count.
func (t *table) addEpisodes(episodes []runrecord.Episode, count int) {
	const shown = 3
	worst := runrecord.WorstEpisodes(episodes, shown)
	for i := range worst {
		e := &worst[i]
		text := "episode at " + episodetext.When(e) + " for " + episodetext.Length(e)
		if e.Cause != runrecord.EpisodeUnknown {
			text += ", " + episodetext.Explanation(e)
		} else {
			text += ", cause not known yet"
		}
		for _, line := range display.Wrap(text, width-len("  "), "  ") {
			t.tell("  " + line)
		}
	}
	if milder := count - len(worst); milder > 0 {
		t.tell("  and " + phrase.Count(milder, "milder episode"))
	}
}

func tellWrapped(tell func(line string), text string) {
	for _, line := range display.Wrap(strings.TrimSpace(text), width, "  ") {
		tell(line)
	}
}
