package runkind

import (
	"fmt"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

func describeThroughput(c *runrecord.Case, k *Kind) {
	k.Headline, k.line, k.progress = throughputHeadline, throughputLine, throughputProgress
	k.Section = Section{
		Title: "throughput: median payload delivered, all subscribers together",
		Rate:  true, CPU: true, Overload: c.Overload,
	}
	k.Panel = Panel{60, "Delivered to all subscribers", "delivered"}
	k.withoutDeliveries = describePublishRate
}

func describePublishRate(k *Kind) {
	k.Section.Title = "median payload acked; with acks=none, only written to a socket"
	k.Panel = Panel{k.Panel.Place + 1, "Published without subscribers", "published"}
}

func throughputHeadline(r *runrecord.Record) (figure, text string) {
	msgsPerSec, bytesPerSec := r.CompletedRates()
	if msgsPerSec == nil || bytesPerSec == nil {
		return "no rate", "of only " + completedText(r)
	}
	messages := phrase.Thousands(*msgsPerSec) + " msg/s"
	text = Of(&r.Case).End.where(r)
	if r.Case.Payload == 0 { // empty messages have no meaningful byte rate
		return messages, text
	}
	return phrase.InMB(*bytesPerSec) + " MB/s", messages + " " + text
}

func throughputLine(r *runrecord.Record) string {
	msgsPerSec, bytesPerSec := r.CompletedRates()
	if bytesPerSec == nil || msgsPerSec == nil {
		return r.Case.Outcome() + " n/a"
	}
	return fmt.Sprintf("%7s MB/s  %8s msg/s", phrase.InMB(*bytesPerSec), phrase.Thousands(*msgsPerSec))
}

// throughputProgress formats the delivery rates that the trial has.
func throughputProgress(r *runrecord.Record) []string {
	var results []string
	if rate, _ := r.CompletedRates(); rate != nil {
		results = append(results, phrase.Thousands(*rate)+" msg/s")
	}
	if _, rate := r.CompletedRates(); rate != nil && r.Case.Payload > 0 {
		results = append(results, phrase.InMB(*rate)+" MB/s")
	}
	return results
}
