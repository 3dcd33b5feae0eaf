package summary

import (
	"fmt"

	"felix/internal/display"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// faultFigure returns the main result of a run with a fault.
func faultFigure(r *runrecord.Record) (figure, text string) {
	f := r.Fault
	switch {
	case f == nil:
		return "no fault", "the run ended before it"
	case f.DeliveryStop == nil || f.PublishStop == nil:
		return "no recovery", "the run ended before one was confirmed"
	}
	text = "delivery stopped"
	if f.DeliveryStop.ClientTimeout != "" {
		text += ", until our client's timeout"
	}
	text += fmt.Sprintf("; publishing %s; %d lost%s", display.Duration(f.PublishStop.Ns), r.Counts.Lost, r.Counts.FinalRead.Suffix())
	return display.Duration(f.DeliveryStop.Ns), text
}

// printFault adds the course of the fault, and what it did to the messages.
func printFault(p *display.Page, r *runrecord.Record) {
	f, c := r.Fault, &r.Counts
	if f == nil {
		return
	}
	began, ended := "server killed", "it accepted clients again"
	if !r.Case.Fault.Kills() {
		began, ended = "command started", "it ended"
	}
	text := fmt.Sprintf("%s at %s", began, display.Duration(f.AtNs))
	if f.EndedAtNs != nil {
		text += fmt.Sprintf("; %s after %s", ended, display.Duration(*f.EndedAtNs-f.AtNs))
	}
	p.Line("fault", "%s", text)
	if c.ExpectedUnknown {
		return
	}
	which, allowed := "acked", "no loss"
	if r.Case.Acks == workload.AcksNone {
		which = "expected"
	}
	if f.MayLose {
		allowed = "losses"
	}
	p.Line("", "%d %s deliveries: %d lost%s, %d doubled, %d reordered; the guarantee allows %s",
		c.Expected-f.InDoubtDelivered, which, c.Lost, c.FinalRead.Suffix(), c.Duplicate, c.Reordered, allowed)
	if c.FinalRead != nil && c.Lost > 0 {
		p.Line("", "a final read did not find the lost messages in the server")
	}
	if n := runrecord.OfAllCauses(c.Failed); n > 0 {
		p.Line("", "%s in doubt and not sent again; %s without an ack", phrase.Count(n, "message"),
			phrase.Plural(f.InDoubtDelivered, "delivery", "deliveries"))
	}
}
