package summary

import (
	"strings"

	"felix/internal/display"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// backlogFigure returns the main result of a run with a backlog.
func backlogFigure(b *runrecord.Backlog) (figure, text string) {
	if b == nil || b.DrainBytesPerSec == nil {
		return "no drain", "the run ended before the backlog was stored"
	}
	figure = inMB(*b.DrainBytesPerSec) + " MB/s"
	if b.CatchUpNs == nil {
		return figure, "drain rate; not caught up, " + workload.MB(b.LeftBytes) + " behind"
	}
	return figure, "drain rate; caught up in " + display.Duration(*b.CatchUpNs)
}

// printBacklog adds the course of a run with a backlog, and the publish latency in each of its phases.
func printBacklog(p *display.Page, b *runrecord.Backlog) {
	if b == nil || b.PausedAtNs == nil {
		return
	}
	took := ""
	if b.ResumedAtNs != nil {
		took = " in " + display.Duration(*b.ResumedAtNs-*b.PausedAtNs)
	}
	p.Line("backlog", "%s stored%s; latencies end at the pause, after %s",
		workload.MB(b.StoredBytes), took, display.Duration(*b.PausedAtNs))
	label := "publish"
	for _, phase := range []struct {
		name string
		d    *runrecord.Distribution
	}{{"before", b.PublishBefore}, {"fill", b.PublishFill}, {"drain", b.PublishDrain}} {
		if phase.d != nil {
			p.Line(label, "%-6s  %s  n=%d", phase.name, strings.Join(knownPercentiles(phase.d), "  "), phase.d.N)
			label = ""
		}
	}
}
