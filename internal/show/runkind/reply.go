package runkind

import (
	"fmt"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// describeReply words a message's end as the return of its reply.
func describeReply(c *runrecord.Case, k *Kind) {
	k.End.Unit, k.End.Units, k.End.Span = "round trip", "round trips", "round trip"
	k.Details = append(k.Details, printReplies)
	if workload.Has(&c.Case, workload.LatencyResult) {
		k.Section.Title = "round trips, median of trials"
		k.Panel = Panel{k.Panel.Place + 2, "Round trip, median", "round trip"}
	}
	k.Section.Title = workload.ReplyRun.Name + ": " + k.Section.Title
}

// printReplies says how the replies have travelled, and on which way messages have gone missing.
func printReplies(p *display.Page, r *runrecord.Record) {
	reply := r.Reply
	if reply == nil {
		return
	}
	way := phrase.Either(reply.Native, "the protocol's own reply address", "a second stream")
	p.Line("replies", "%d of %d came back, through %s", r.Counts.Delivered, reply.Measurement.Requests, way)
	printWays := func(prefix string, w runrecord.Ways) {
		if w.MissingRequests+w.MissingReplies+w.UnsentReplies == 0 {
			return
		}
		text := fmt.Sprintf("%d of %d requests and %d of %d replies did not arrive", w.MissingRequests, w.Requests, w.MissingReplies, w.Replies)
		if w.UnsentReplies > 0 {
			text += fmt.Sprintf("; the server did not accept %d more", w.UnsentReplies)
		}
		p.Line("", "%s%s", prefix, text)
	}
	printWays("", reply.Measurement)
	printWays("warm-up: ", reply.Warmup)
	if n := reply.WrongPublisher; n > 0 {
		p.Line("", "%s reached a publisher that had not asked", phrase.Plural(n, "reply", "replies"))
	}
}
