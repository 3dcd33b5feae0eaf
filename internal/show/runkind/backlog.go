package runkind

import (
	"fmt"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

func describeBacklog(_ *runrecord.Case, k *Kind) {
	k.Headline, k.progress, k.course = backlogHeadline, backlogProgress, backlogCourse
	k.Details = append(k.Details, printBacklog)
	k.Section = Section{Title: "backlog: drain rate of all subscribers together, time to catch up, and p99 of publishes"}
	k.Panel = Panel{50, "Drain rate of a backlog", "drain rate"}
	k.Highlights = []Highlight{{Metric: runrecord.DrainBytesPerSec, Name: "drain rate"}, {runrecord.CatchUp, "time to catch up", "catch-up"}}
	k.Columns = []Column{
		{Metric: runrecord.DrainBytesPerSec, Heading: "drain rate"},
		{Metric: runrecord.CatchUp, Heading: "time to catch up"},
		{Metric: runrecord.PublishP99Before, Heading: "publish p99, before", Minor: true, Detail: true},
		{Metric: runrecord.PublishP99Fill, Heading: "publish p99, fill", Minor: true, Detail: true},
		{Metric: runrecord.PublishP99Drain, Heading: "publish p99, drain", Minor: true, Detail: true},
	}
	k.Timeline = "A run with a backlog"
}

// backlogHeadline returns the main result of a run with a backlog.
func backlogHeadline(r *runrecord.Record) (figure, text string) {
	b := r.Backlog
	if b == nil || b.DrainBytesPerSec == nil {
		return "no drain", "the run ended before the backlog was stored"
	}
	figure = phrase.InMB(*b.DrainBytesPerSec) + " MB/s"
	if b.CatchUpNs == nil {
		return figure, "drain rate; not caught up, " + workload.MB(b.LeftBytes) + " behind"
	}
	return figure, "drain rate; caught up in " + phrase.Duration(*b.CatchUpNs)
}

// printBacklog adds the course of a run with a backlog, and the publish latency in each of its phases.
func printBacklog(p *display.Page, r *runrecord.Record) {
	b := r.Backlog
	if b == nil || b.PausedAtNs == nil {
		return
	}
	took := ""
	if b.ResumedAtNs != nil {
		took = " in " + phrase.Stretch(*b.ResumedAtNs-*b.PausedAtNs)
	}
	p.Line("backlog", "%s %s%s; latencies end at the pause, after %s",
		workload.MB(b.StoredBytes), fillVerb(b.MissingBytes > 0), took, phrase.Stretch(*b.PausedAtNs))
	if b.MissingBytes > 0 {
		limits := ""
		if len(b.Limits) > 0 {
			limits = "; the server has " + strings.Join(b.Limits, " and ")
		}
		p.Line("", "%s of it never came%s", workload.MB(b.MissingBytes), limits)
	}
	label := "publish"
	for _, phase := range []struct {
		name string
		d    *runrecord.Distribution
	}{{"before", b.PublishBefore}, {"fill", b.PublishFill}, {"drain", b.PublishDrain}} {
		if phase.d != nil {
			p.Line(label, "%-6s  %s  n=%d", phase.name, strings.Join(KnownPercentiles(phase.d), "  "), phase.d.N)
			label = ""
		}
	}
}

// fillVerb says what the server has done with a backlog. It may never have stored what is missing.
func fillVerb(missing bool) string {
	return phrase.Either(missing, "taken", "stored")
}

func backlogProgress(r *runrecord.Record) []string {
	if took := runrecord.CatchUp.Value(r); took > 0 {
		return []string{fmt.Sprintf("drain %s MB/s  caught up in %s", phrase.InMB(runrecord.DrainBytesPerSec.Value(r)), phrase.Seconds(int64(took)))}
	}
	return latencyProgress(r)
}

func backlogCourse(r *runrecord.Record) Course {
	b := r.Backlog
	if b == nil {
		return Course{}
	}
	course := Course{
		Phases:      []Period{{"before the pause", new(int64(0))}, {"fill", b.PausedAtNs}, {"drain", b.ResumedAtNs}},
		LatencyName: "age at delivery, with the time in the backlog",
	}
	if b.PausedAtNs != nil {
		course.Event, course.FromNs, course.ToNs = "the subscribers pause", *b.PausedAtNs, b.ResumedAtNs
	}
	if b.CatchUpNs != nil {
		course.Result, course.ResultNs = "the subscribers caught up in", *b.CatchUpNs
	}
	return course
}
