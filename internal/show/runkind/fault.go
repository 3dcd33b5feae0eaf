package runkind

import (
	"fmt"

	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

func describeFault(_ *runrecord.Case, k *Kind) {
	k.Headline, k.progress, k.course = faultHeadline, faultProgress, faultCourse
	k.Details = append(k.Details, printFault)
	k.Section = Section{Title: "fault: how long delivery and publishing stopped, and the deliveries lost in all trials"}
	k.Panel = Panel{30, "Stop of delivery after a fault", "delivery stop"}
	k.Highlights = []Highlight{{Metric: runrecord.DeliveryStop, Name: "delivery stopped"}, {runrecord.PublishStop, "publishing stopped", "publishing"}}
	k.Columns = []Column{
		{Metric: runrecord.DeliveryStop, Heading: "delivery stopped"},
		{Metric: runrecord.PublishStop, Heading: "publishing stopped", Minor: true},
	}
	k.Timeline = "A run with a fault"
	k.withoutDeliveries = describePublishStop
}

func describePublishStop(k *Kind) {
	k.Highlights, k.Columns = k.Highlights[1:], k.Columns[1:] // no delivery can stop
	k.Columns[0].Minor = false
	k.Section.Title = "how long a fault stopped it, and the messages lost in all trials"
	k.Panel = Panel{k.Panel.Place + 1, "Stop of publishing after a fault", "publish stop"}
}

// mainStop returns what has stopped according to the main metric, and that stop, which is nil if it is unknown.
func mainStop(r *runrecord.Record) (what string, stop *runrecord.Stop) {
	f := optional.OrZero(r.Fault)
	if r.Case.RunKind().Has(runrecord.DeliveryStop) {
		return "delivery", f.DeliveryStop
	}
	return "publishing", f.PublishStop
}

// lostText says how many messages were lost, unless nobody has looked.
func lostText(r *runrecord.Record) string {
	if !r.Case.RunKind().End.HasLedger() {
		if read := r.Counts.FinalRead; read == nil || read.Unknown > 0 && r.Counts.Lost == 0 {
			return "losses unknown"
		}
		return fmt.Sprintf("%d lost", r.Counts.Lost)
	}
	return fmt.Sprintf("%d lost%s", r.Counts.Lost, r.Counts.FinalRead.Suffix())
}

// faultHeadline returns the main result of a run with a fault.
func faultHeadline(r *runrecord.Record) (figure, text string) {
	f := r.Fault
	what, stop := mainStop(r)
	switch {
	case f == nil:
		return "no fault", "the run ended before it"
	case stop == nil || f.PublishStop == nil:
		return "no recovery", "the run ended before one was confirmed"
	}
	text = what + " stopped"
	if stop.ClientTimeout != "" {
		text += ", until our client's timeout"
	}
	if r.Case.RunKind().Has(runrecord.DeliveryStop) {
		text += "; publishing " + phrase.Duration(f.PublishStop.Ns)
	}
	if !proviso.Of(r).Has(proviso.Lost) { // which would stand in the same line
		text += "; " + lostText(r)
	}
	if doubt := inDoubtText(r); doubt != "" { // in front, because the end of a long line is wrapped
		text = doubt + "; " + text
	}
	return phrase.Duration(stop.Ns), text
}

// inDoubtText says how many messages got no answer, or is "" if all did.
func inDoubtText(r *runrecord.Record) string {
	n, of := runrecord.OfAllCauses(r.Counts.Failed), r.Counts.Published
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d IN DOUBT (%s)", n, of, phrase.Share(100*float64(n)/float64(of)))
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
	text := fmt.Sprintf("%s at %s", began, phrase.Stretch(f.AtNs))
	if f.EndedAtNs != nil {
		text += fmt.Sprintf("; %s after %s", ended, phrase.Stretch(*f.EndedAtNs-f.AtNs))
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
	if !r.Case.RunKind().End.HasLedger() { // Ending.Account has the other counts
		p.Line("", "%s in doubt and not sent again; the guarantee allows %s", phrase.Count(runrecord.OfAllCauses(c.Failed), "message"), allowed)
		return
	}
	p.Line("", "%d %s deliveries: %d lost%s, %d doubled, %d reordered; the guarantee allows %s",
		c.Expected-f.InDoubtDelivered, which, c.Lost, c.FinalRead.Suffix(), c.Duplicate, c.Reordered, allowed)
	if c.NotAwaited > 0 {
		p.Line("", "the bench did not wait for %d more", c.NotAwaited)
	}
	if c.FinalRead != nil && c.Lost > 0 {
		p.Line("", "a final read did not find the lost messages %s", phrase.Either(r.Path == nil, "in the server", "at the far end"))
	}
	if n := runrecord.OfAllCauses(c.Failed); n > 0 {
		p.Line("", "%s in doubt and not sent again; %s without an ack", phrase.Count(n, "message"),
			phrase.Plural(f.InDoubtDelivered, "delivery", "deliveries"))
	}
}

func faultProgress(r *runrecord.Record) []string {
	parts := stopProgress(r)
	if n := runrecord.OfAllCauses(r.Counts.Failed); n > 0 {
		parts = append(parts, fmt.Sprintf("in doubt %d", n))
	}
	return parts
}

func stopProgress(r *runrecord.Record) []string {
	if stop := runrecord.DeliveryStop.Value(r); stop > 0 {
		return []string{fmt.Sprintf("delivery stopped %.0f ms  lost %d%s", stop/1e6, r.Counts.Lost, r.Counts.FinalRead.Suffix())}
	}
	if stop := runrecord.PublishStop.Value(r); stop > 0 {
		return []string{fmt.Sprintf("publishing stopped %.0f ms", stop/1e6), lostText(r)}
	}
	return latencyProgress(r)
}

func faultCourse(r *runrecord.Record) Course {
	f := r.Fault
	if f == nil {
		return Course{}
	}
	course := Course{Event: "the fault's command", FromNs: f.AtNs, ToNs: f.EndedAtNs, RangesFile: runrecord.FaultFile}
	if r.Case.Fault.Kills() {
		course.Event = "server killed, until it accepted clients again"
	}
	if what, stop := mainStop(r); stop != nil {
		course.Result, course.ResultNs = what+" stopped for", stop.Ns
	}
	if f.ExcusesLosses() {
		course.Excuse = "lost to the fault"
	}
	return course
}
