package runkind

import (
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// describeAlone words a message's end as its ack or its write, and lets the kind that leads do the same.
func describeAlone(c *runrecord.Case, k *Kind) {
	k.End = Ending{
		Unit: "message", Units: "messages", Span: "to the ack", Queueing: "to the ack", Mark: c.Outcome(),
		Account: printHeld,
		where:   func(r *runrecord.Record) string { return r.Case.Outcome() + ", without subscribers" },
	}
	if k.withoutDeliveries != nil {
		k.withoutDeliveries(k)
	}
	k.Section.Title, k.Section.Overload = workload.AloneRun.Name+": "+k.Section.Title, false
}

// printHeld says what shows that the server has got the messages of a run without subscribers.
func printHeld(p *display.Page, r *runrecord.Record) {
	switch c := &r.Counts; {
	case c.FinalRead != nil:
		p.Line("final read", "the server holds %d of %d %s messages; %d lost, %d unknown%s",
			c.FinalRead.Stored, c.Expected, r.Case.Outcome(), c.Lost, c.FinalRead.Unknown, (&runrecord.FinalRead{Removed: c.FinalRead.Removed}).Suffix())
	case r.Case.OnlyWrites():
		p.Toned(display.Doubtful, "unchecked", "only writes to a socket were measured: nothing shows what the server got")
	default:
		p.Line("unchecked", "only its acks show that the server got the messages: none was read back")
	}
}
