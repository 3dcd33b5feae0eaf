package runkind

import (
	"fmt"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// LatencyPanel shows the times of single messages from publisher to subscriber.
var LatencyPanel = Panel{10, "Latency, median", "latency"}

func describeLatency(c *runrecord.Case, k *Kind) {
	k.Headline, k.line, k.progress = latencyHeadline, latencyLine, latencyProgress
	k.Section = Section{Title: "latency: end to end, median of trials", Rate: true, Overload: c.Overload}
	k.Panel = LatencyPanel
	if c.LatencyKind() == workload.KindQueueingDelay {
		k.Section.Title = "queueing delay, end to end (NOT per-message latency: the generator keeps the queues full)"
		k.Panel = Panel{20, "Queueing delay, median", "queueing delay"}
	}
	k.withoutDeliveries = describeAckLatency
}

func describeAckLatency(k *Kind) {
	k.Section.Title = "latency to the ack, median of trials"
	k.Panel = Panel{k.Panel.Place + 1, "Latency to the ack, median", "ack latency"}
	if k.Results.End.Untimed {
		k.Headline, k.line, k.progress = throughputHeadline, throughputLine, throughputProgress
	}
}

func latencyHeadline(r *runrecord.Record) (figure, text string) {
	latency, name := MainLatency(r)
	if latency == nil || latency.P50Ns == nil {
		return "no median", "of only " + completedText(r)
	}
	samples := r.Case.Counted(latency.N)
	if latency == r.Latency.AckRTT {
		samples = phrase.Count(latency.N, "message")
	}
	return phrase.Duration(*latency.P50Ns), "median " + name + " of " + samples
}

func latencyLine(r *runrecord.Record) string {
	d := r.Latency.EndToEnd
	if d == nil {
		return "p50 n/a"
	}
	text := fmt.Sprintf("p50 %s  p99 %s  n=%d", phrase.Percentile(d.P50Ns, d.N), phrase.Percentile(d.P99Ns, d.N), d.N)
	if r.Latency.Kind == workload.KindQueueingDelay {
		text = "queueing delay " + text
	}
	return text
}

// latencyProgress formats the median and the 99th percentile, where the trial has them.
func latencyProgress(r *runrecord.Record) []string {
	latency := optional.OrZero(r.Latency.EndToEnd)
	var results []string
	if latency.P50Ns != nil {
		results = append(results, fmt.Sprintf("p50 %.0f us", float64(*latency.P50Ns)/1e3))
	}
	if latency.P99Ns != nil {
		results = append(results, fmt.Sprintf("p99 %.0f us", float64(*latency.P99Ns)/1e3))
	}
	return results
}

// MainLatency returns the latency distribution to feature in the summary of a run, and its label. Normally this is the
// end-to-end latency, from publisher to subscriber. A run with publishers and subscribers on different machines may lack that
// distribution, and falls back to the one-way latency or the round-trip time of acknowledgements.
func MainLatency(r *runrecord.Record) (d *runrecord.Distribution, label string) {
	l, prefix := &r.Latency, r.Case.RunKind().End.Prefix
	switch {
	case r.Case.Probe.Echo() || r.Case.RunKind().End.RoundTrip: // messages return to their publisher
		return l.EndToEnd, "round trip"
	case prefix != "":
		return l.EndToEnd, prefix + "latency"
	case l.EndToEnd == nil && l.OneWay != nil:
		return l.OneWay, "one way"
	case l.EndToEnd == nil && l.AckRTT != nil:
		return l.AckRTT, "ack rtt"
	case l.Kind == workload.KindQueueingDelay:
		return l.EndToEnd, "queueing delay"
	}
	return l.EndToEnd, "latency"
}

// KnownPercentiles returns a text such as "p50 115 us" for each percentile that has enough samples.
func KnownPercentiles(d *runrecord.Distribution) []string {
	var parts []string
	addIfKnown := func(name string, ns *int64) {
		if ns != nil {
			parts = append(parts, name+" "+phrase.Duration(*ns))
		}
	}
	addIfKnown("p50", d.P50Ns)
	addIfKnown("p90", d.P90Ns)
	addIfKnown("p99", d.P99Ns)
	addIfKnown("p99.9", d.P999Ns)
	addIfKnown("max", d.MaxNs)
	return parts
}
