package recorder

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
)

// outageRecords sums up and lists the outages that nobody has planned, or returns nil. It reads the counts, the latencies and
// TimeZero in r.
func (j *job) outageRecords(r *runrecord.Record) (all *runrecord.Outages, each []runrecord.Outage) {
	if !j.HadOutage() {
		return nil, nil
	}
	all = &runrecord.Outages{Count: len(j.Outages.All)}
	for i, seen := range j.Outages.All {
		span := j.Heard.Outages[i]
		early := max(0, min(j.zero, cmp.Or(seen.To, span.To))-span.From) // nothing was due before the first publish
		span.From += early
		o := runrecord.Outage{
			AtNs: span.From - j.zero, Time: r.TimeZero.Add(time.Duration(span.From - j.zero)), Ns: span.Length(), Ended: seen.To != 0,
			Publishers: seen.Publishers, Subscribers: seen.Subscribers, Error: secret.Hide(seen.Error, r.Command...),
		}
		if o.Ended {
			o.Ns = max(0, seen.Ns-early)
		}
		if seen.EndedByTimeout {
			o.ClientTimeout = seen.Timeout
		}
		if o.Restarted = cmp.Or(j.Heard.Restarted(span), j.restartByKernel(o)); optional.OrZero(o.Restarted) {
			all.Restarts++
		}
		all.Ns += o.Ns
		each = append(each, o)
	}
	const mostInRecord = 20
	all.First = each[:min(len(each), mostInRecord)]
	if j.Merged != nil { // an unfinished run has no ledger
		j.addOutageCosts(all, each, r)
	}
	return all, each
}

// addOutageCosts adds what the outages have done to the messages, and the figures of the rest.
func (j *job) addOutageCosts(all *runrecord.Outages, each []runrecord.Outage, r *runrecord.Record) {
	disturbed := j.disturbedSpans()
	costs, sum := j.outageCosts(cmp.Or(j.Stored, &j.Ledger))
	all.Lost, all.InDoubt, all.Refused, all.Rest = min(sum.Lost, r.Counts.Lost), sum.InDoubt, sum.Refused, j.Merged.Without(disturbed)
	if r.Latency.EndToEnd == nil && r.Latency.OneWay == nil {
		all.Rest.Latency = nil
	}
	lossesKnown := !r.Counts.ExpectedUnknown && (!j.has(workload.NoDeliveries) || j.Stored != nil) && optional.OrZero(r.Counts.FinalRead).Unknown == 0
	for i := range each {
		o := &each[i]
		if o.InDoubt = costs[i].InDoubt; lossesKnown {
			o.Lost = &costs[i].Lost
		}
		if costs[i].Lost+costs[i].InDoubt > 0 { // they may have been in a connection that a client has given up
			o.ClientTimeout = j.Outages.All[i].Timeout
		}
		if o.Ended {
			o.CatchUpNs = disturbed[i].To - j.zero - o.AtNs - o.Ns
		}
	}
}

func (j *job) outageCosts(ledger *measure.Ledger) (each []measure.OutageCost, sum measure.OutageCost) {
	senders := optional.OrZero(j.Results.Pubs).Senders
	each = j.Merged.CostsOf(j.Outages.Spans(measure.Never), time.Second+j.LongestPause(), senders, *ledger, j.has(workload.NoDeliveries))
	for _, c := range each {
		sum.Lost, sum.InDoubt, sum.Refused = sum.Lost+c.Lost, sum.InDoubt+c.InDoubt, sum.Refused+c.Refused
	}
	return each, sum
}

// outagesExplainAll reports whether there were outages, and the clients miss no message apart from them.
func (j *job) outagesExplainAll() bool {
	c := &j.ByClients
	if !j.HadOutage() || c.ExpectedUnknown {
		return false
	}
	_, sum := j.outageCosts(&j.Ledger)
	return sum == measure.OutageCost{Lost: c.Missing(), InDoubt: runrecord.OfAllCauses(c.Failed), Refused: runrecord.OfAllCauses(c.Refused)}
}

// disturbedSpans returns each outage with the catching up after it, on the clock of the trial.
func (j *job) disturbedSpans() []episode.Span {
	spans := j.Outages.Spans(measure.Never)
	for i := range spans {
		spans[i].To = j.Merged.CaughtUpAt(spans[i].To)
	}
	return spans
}

// restartByKernel reports whether the processes of a local server have changed in an outage, or returns nil.
func (j *job) restartByKernel(o runrecord.Outage) *bool {
	const noticed = int64(2 * time.Second)
	local := &j.LocalServer
	around := j.OverTime.During(episode.Span{From: o.AtNs, To: o.AtNs + o.Ns}.Widened(noticed))
	gone := slices.ContainsFunc(around, func(s store.Sample) bool { return s.ServerState == store.ServerGone })
	replaced := gone && (o.Ended || around[len(around)-1].ServerCPUNs != nil)
	mayBeProxy := j.Path != nil || len(local.Set.Nodes) > 1
	switch {
	case !local.Set.Whole() || local.Beyond != "":
	case local.Unchanged:
		return new(false)
	case replaced && !mayBeProxy:
		return new(true)
	}
	return nil
}

// cutSpans returns the outages in which connections have ended, counted from t=0.
func (j *job) cutSpans() (spans []episode.Span) {
	for i, s := range j.Outages.Spans(measure.Never) {
		if o := j.Outages.All[i]; o.Publishers || o.Subscribers {
			spans = append(spans, episode.Span{From: s.From - j.zero, To: s.To - j.zero})
		}
	}
	return spans
}

// possibleRestarts returns the outages after which the server is not known to be the same.
func (j *job) possibleRestarts() (spans []episode.Span) {
	for _, o := range j.outages {
		if !o.Ended || optional.Or(o.Restarted, true) {
			spans = append(spans, episode.Span{From: o.AtNs, To: o.AtNs + o.Ns + o.CatchUpNs})
		}
	}
	return spans
}
