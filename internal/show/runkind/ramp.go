package runkind

import (
	"fmt"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

func describeRamp(c *runrecord.Case, k *Kind) {
	k.Headline, k.line, k.progress = rampHeadline, rampLine, rampProgress
	k.Section = Section{
		Title: "capacity: the highest rate that the system followed, of all publishers together", Overload: c.Overload,
	}
	k.Panel = Panel{40, "Capacity", "capacity"}
	k.Highlights = []Highlight{{Metric: runrecord.CapacityMsgsPerSec, Name: "capacity"}}
	k.withoutDeliveries = func(k *Kind) { k.Section.Title = "the highest rate that the acks followed" }
}

// rampHeadline returns the result of a run whose publish rate rises.
func rampHeadline(r *runrecord.Record) (figure, text string) {
	capacity := r.Rates.CapacityMsgsPerSec
	if capacity == nil {
		return "no capacity", "of " + completedText(r)
	}
	return phrase.Thousands(*capacity) + " messages/s", "is the highest rate that the system followed"
}

func rampLine(r *runrecord.Record) string {
	if r.Rates.CapacityMsgsPerSec == nil {
		return "capacity n/a"
	}
	return fmt.Sprintf("capacity %8s msg/s", phrase.Thousands(*r.Rates.CapacityMsgsPerSec))
}

func rampProgress(r *runrecord.Record) []string {
	if capacity := runrecord.CapacityMsgsPerSec.Value(r); capacity > 0 {
		return []string{"capacity " + phrase.Thousands(capacity) + " messages/s"}
	}
	return latencyProgress(r)
}
