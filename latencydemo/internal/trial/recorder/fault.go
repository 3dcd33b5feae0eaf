package recorder

import (
	"bytes"
	"encoding/json"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
)

// recordFault adds the results of a fault to r, and keeps all ranges of its ledger for their file.
func recordFault(j *job, r *runrecord.Record, m *measure.Merged, ledger measure.Ledger) {
	if !j.Struck() {
		return
	}
	w, firstPublishAt := j.Fault, m.Window.FirstPublishAt
	r.Fault = &runrecord.Fault{AtNs: w.StruckAt - firstPublishAt, MayLose: ledger.MayLose, InDoubtDelivered: ledger.InDoubtDelivered}
	if w.EndedAt != 0 {
		r.Fault.EndedAtNs = new(w.EndedAt - firstPublishAt)
	}
	stopOf := func(side *role.Result) *runrecord.Stop {
		if stop := optional.OrZero(side).LongestStop; w.Recovered && stop.Ns > 0 {
			return &runrecord.Stop{AtNs: stop.AtNs - firstPublishAt, Ns: stop.Ns, ClientTimeout: j.TimeoutThatEnded(stop)}
		}
		return nil
	}
	r.Fault.PublishStop, r.Fault.DeliveryStop = stopOf(j.Results.Pubs), stopOf(j.Results.Subs)
	j.JudgeStops(r.Fault)
	j.JudgeOverdue(m, ledger)
	keepFaultRanges(j, ledger)
}

// keepFaultRanges keeps all ranges of a ledger for their file, if the trial has had a fault.
func keepFaultRanges(j *job, ledger measure.Ledger) {
	if !j.Struck() {
		return
	}
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	for _, a := range ledger.Subscribers {
		for _, list := range []struct {
			what   string
			ranges []runrecord.Missing
		}{{"lost", a.Gone}, {"stored", a.Stored}, {"unknown", a.Unknown}, {"duplicate", a.Duplicated}, {"reordered", a.Reordered}} {
			for _, messages := range list.ranges {
				_ = encoder.Encode(runrecord.FaultRange{Subscriber: a.ID, What: list.what, Missing: messages}) // plain data
			}
		}
		if !a.Listed {
			j.Warn(finding.CodeRangesLeftOut, "%s: %s leaves out some ranges of messages, because there are too many", a.Name(), runrecord.FaultFile)
		}
	}
	j.faultRanges = lines.Bytes()
}
