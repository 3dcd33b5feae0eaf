package recorder

import (
	"cmp"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// recordFault adds the results of a fault to r.
func recordFault(j *job, r *runrecord.Record) {
	if !j.Struck() {
		return
	}
	w, firstPublishAt := j.Fault, j.Merged.Window.FirstPublishAt
	r.Fault = &runrecord.Fault{AtNs: w.StruckAt - firstPublishAt, MayLose: j.Ledger.MayLose, InDoubtDelivered: j.Ledger.InDoubtDelivered}
	if w.EndedAt != 0 {
		r.Fault.EndedAtNs = new(w.EndedAt - firstPublishAt)
	}
	stopOf := func(side *role.Result) *runrecord.Stop {
		if stop := optional.OrZero(side).LongestStop; !w.Disturbed() && stop.Ns > 0 {
			return &runrecord.Stop{AtNs: stop.AtNs - firstPublishAt, Ns: stop.Ns, ClientTimeout: j.TimeoutThatEnded(stop)}
		}
		return nil
	}
	r.Fault.PublishStop, r.Fault.DeliveryStop = stopOf(j.Results.Pubs), stopOf(j.Results.Subs)
}

// faultRanges returns the lines of runrecord.FaultFile.
func (j *job) faultRanges() (lines []runrecord.FaultRange) {
	if !j.Struck() && !j.HadOutage() {
		return nil
	}
	for _, a := range cmp.Or(j.Stored, &j.Ledger).Subscribers {
		for _, list := range []struct {
			what   string
			ranges []runrecord.Missing
		}{{"lost", a.Gone}, {"stored", a.Stored}, {"unknown", a.Unknown}, {"duplicate", a.Duplicated}, {"reordered", a.Reordered}} {
			for _, messages := range list.ranges {
				lines = append(lines, runrecord.FaultRange{Subscriber: a.ID, What: list.what, Missing: messages})
			}
		}
	}
	return lines
}
