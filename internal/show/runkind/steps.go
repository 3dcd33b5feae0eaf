package runkind

import (
	"fmt"
	"slices"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

func describeSteps(_ *runrecord.Case, k *Kind) {
	k.Details = append(k.Details, printSteps)
	k.Section.Title = "in steps, " + k.Section.Title
	k.Timeline = "A run with a rate in steps"
	if k.Results.Has(runrecord.RecoveryTime) {
		k.Columns = append(k.Columns, Column{Metric: runrecord.RecoveryTime, Heading: "time to recover"})
	}
}

// printSteps adds a table of the steps, and the recovery.
func printSteps(p *display.Page, r *runrecord.Record) {
	rows := StepRows(r)
	if rows == nil {
		return
	}
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	label := "steps"
	for _, row := range rows {
		line := fmt.Sprintf("%-*s", widths[0], row[0])
		for i, cell := range row[1:] {
			line += fmt.Sprintf("  %*s", widths[i+1], cell)
		}
		p.Line(label, "%s", line)
		label = ""
	}
	if note := StepsNote(r); note != "" {
		p.Line("", "%s", note)
	}
	label = "recovery"
	for _, line := range RecoveryLines(r) {
		p.Line(label, "%s", line)
		label = ""
	}
}

// StepRows returns a row of headings, and one for each step of the trial's profile. It returns nil if the trial has no steps.
func StepRows(r *runrecord.Record) [][]string {
	if r.Steps == nil {
		return nil
	}
	const deliveredColumn = 3
	rows := [][]string{{"time", "offered", "published", "delivered", "p50", "p99", "max", "n"}}
	for _, s := range r.Steps.Each {
		d := optional.OrZero(s.Latency)
		rows = append(rows, []string{
			workload.StepLengthText(time.Duration(s.LengthNs)),
			stepRate(&s.OfferedMsgsPerSec), stepRate(s.PublishedMsgsPerSec), stepRate(s.DeliveredMsgsPerSec),
			stepLatency(d.P50Ns), stepLatency(d.P99Ns), stepLatency(d.MaxNs), fmt.Sprint(d.N),
		})
	}
	if workload.Has(&r.Case.Case, workload.NoDeliveries) {
		for i := range rows {
			rows[i] = slices.Delete(rows[i], deliveredColumn, deliveredColumn+1)
		}
	}
	return rows
}

// StepsNote says which messages the latencies of StepRows lack, or returns "".
func StepsNote(r *runrecord.Record) string {
	lacksFirst := slices.ContainsFunc(optional.OrZero(r.Steps).Each, func(s runrecord.Step) bool { return s.FirstLeftOut })
	return phrase.Either(lacksFirst, "the latencies of a repeated step count from the first burst on", "")
}

func stepRate(perSec *float64) string {
	switch {
	case perSec == nil:
		return "-"
	case *perSec < 10:
		return fmt.Sprintf("%.2g/s", *perSec)
	}
	return phrase.Thousands(*perSec) + "/s"
}

func stepLatency(ns *int64) string {
	if ns == nil {
		return "-"
	}
	return phrase.Duration(*ns)
}

var whyNoRecovery = map[runrecord.RecoveryUnknown]string{
	runrecord.RecoveryLevel:   "all steps have the same rate",
	runrecord.RecoveryNoCalm:  "the load did not go on after the highest step; raise --duration",
	runrecord.RecoveryMissing: "some messages never arrived",
	runrecord.RecoveryUntimed: "the run has no latencies",
}

// RecoveryLines says how long the trial took to recover after its highest step, and what that means.
func RecoveryLines(r *runrecord.Record) []string {
	rec := r.Recovery()
	if rec.MedianNs == nil || rec.WorstNs == nil {
		return []string{"unknown: " + whyNoRecovery[rec.Unknown]}
	}
	late, n := phrase.Duration(rec.LateNs), "n="+phrase.Count(rec.Bursts, "burst")
	if *rec.WorstNs == 0 {
		return []string{fmt.Sprintf("at once: no message was late (over %s) when the highest step ended  %s", late, n)}
	}
	timeOf := func(m runrecord.Metric, ns int64) string {
		if ns == 0 {
			return "at once"
		}
		return phrase.Either(m.NeverRecovered(r), "over ", "") + phrase.Duration(ns)
	}
	lines := []string{
		fmt.Sprintf("median %s  worst %s, from %s  %s", timeOf(runrecord.RecoveryTime, *rec.MedianNs),
			timeOf(runrecord.WorstRecovery, *rec.WorstNs), phrase.Moment(rec.WorstAtNs), n),
		fmt.Sprintf("from the end of the highest step until no message is late (over %s)", late),
	}
	if w := causes.WorkOf(r); w.InBurst() != nil {
		lines = append(lines, "that includes the wait for our own subscribers, which cannot follow the highest step",
			w.Evidence())
	} else if w != nil {
		lines = append(lines, "that includes the wait for our own subscribers, which take a time for each message")
	}
	if linger := r.Linger(); linger > 0 {
		lines = append(lines, "that includes our own clients' wait for a full batch, of up to "+phrase.Duration(int64(linger)))
	}
	if rec.Unrecovered > 0 {
		lines = append(lines, fmt.Sprintf("NOT recovered before the next burst in %d of %d", rec.Unrecovered, rec.Bursts))
	}
	if rec.Unfinished > 0 {
		lines = append(lines, "NOT recovered when the load ended")
	}
	return lines
}
