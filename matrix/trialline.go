package main

import (
	"fmt"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/workload"
)

// describeResult returns the main results of a valid trial, or else what went wrong. If other programs
// disturbed the trial, it appends the machine's noise grade.
func describeResult(r *runrecord.Record) string {
	var text string
	outcome := session.OutcomeOf(r)
	switch {
	case outcome.Interrupted:
		text = "INTERRUPTED"
	case outcome.Failed:
		firstLine, _, _ := strings.Cut(*r.Error, "\n")
		text = "FAILED: " + firstLine
	case !outcome.Valid:
		text = "INVALID: " + strings.Join(r.Reasons, "; ")
	default:
		text = mainResults(r)
	}
	if outcome.Noisy {
		text += " " + r.Host.Noise.Grade
	}
	return text
}

// mainResults formats the headline figures of a trial: throughput, capacity or latency, depending on what
// the case measures. For example: "43.5k msg/s  178.0 MB/s".
func mainResults(r *runrecord.Record) string {
	var results []string
	capacity := runrecord.CapacityMsgsPerSec.Value(r) // NaN if the trial did not measure it
	switch {
	case r.Case.MeasuresThroughput():
		results = throughputResults(r)
	case capacity > 0:
		results = []string{fmt.Sprintf("capacity %.1fk messages/s", capacity/1e3)}
	case r.Latency.EndToEnd != nil:
		results = latencyResults(r.Latency.EndToEnd)
	}
	if r.SizeGrade == string(workload.GradeCapped) { // the trial ended early, at its delivery limit
		results = append(results, "capped")
	}
	if len(results) == 0 {
		return "no figures"
	}
	return strings.Join(results, "  ")
}

// throughputResults formats the delivery rates that the trial has.
func throughputResults(r *runrecord.Record) []string {
	var results []string
	if rate := r.Rates.DeliveredMsgsPerSec; rate != nil {
		results = append(results, fmt.Sprintf("%.1fk msg/s", *rate/1e3))
	}
	if rate := r.Rates.DeliveredBytesPerSec; rate != nil && r.Case.Payload > 0 {
		results = append(results, fmt.Sprintf("%.1f MB/s", *rate/1e6))
	}
	return results
}

// latencyResults formats the median and the 99th percentile, where the trial has them.
func latencyResults(latency *runrecord.Distribution) []string {
	var results []string
	if latency.P50Ns != nil {
		results = append(results, fmt.Sprintf("p50 %.0f us", float64(*latency.P50Ns)/1e3))
	}
	if latency.P99Ns != nil {
		results = append(results, fmt.Sprintf("p99 %.0f us", float64(*latency.P99Ns)/1e3))
	}
	return results
}
