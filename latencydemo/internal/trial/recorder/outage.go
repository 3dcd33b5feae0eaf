package recorder

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
)

// recordOutages adds the outages that nobody has planned. It needs the final read, the latencies and TimeZero in r.
func (j *job) recordOutages(r *runrecord.Record) {
	if !j.HadOutage() {
		return
	}
	all := &runrecord.Outages{Count: len(j.Outages.All)}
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
		j.outages = append(j.outages, o)
	}
	const mostInRecord = 20
	all.First, r.Outages = j.outages[:min(len(j.outages), mostInRecord)], all
	if j.Merged != nil { // an unfinished run has no ledger
		j.recordOutageCosts(r)
	}
}

// recordOutageCosts adds what the outages have done to the messages, and the figures of the rest.
func (j *job) recordOutageCosts(r *runrecord.Record) {
	all, disturbed := r.Outages, j.disturbedSpans()
	costs, sum := j.outageCosts()
	all.Lost, all.InDoubt, all.Refused, all.Rest = min(sum.Lost, r.Counts.Lost), sum.InDoubt, sum.Refused, j.Merged.Without(disturbed)
	if r.Latency.EndToEnd == nil && r.Latency.OneWay == nil {
		all.Rest.Latency = nil
	}
	lossesKnown := !r.Counts.ExpectedUnknown && (!j.ByFinalRead || j.Stored != nil) && optional.OrZero(r.Counts.FinalRead).Unknown == 0
	for i := range j.outages {
		o := &j.outages[i]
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

func (j *job) outageCosts() (each []measure.OutageCost, sum measure.OutageCost) {
	senders, ledger := optional.OrZero(j.Results.Pubs).Senders, cmp.Or(j.Stored, &j.Ledger)
	each = j.Merged.CostsOf(j.Outages.Spans(measure.Never), time.Second+j.LongestPause(), senders, *ledger, j.ByFinalRead)
	for _, c := range each {
		sum.Lost, sum.InDoubt, sum.Refused = sum.Lost+c.Lost, sum.InDoubt+c.InDoubt, sum.Refused+c.Refused
	}
	return each, sum
}

// outagesExplain reports whether there were outages, and no message is missing apart from them.
func (j *job) outagesExplain(c *runrecord.Counts) bool {
	if !j.HadOutage() || c.ExpectedUnknown {
		return false
	}
	_, sum := j.outageCosts()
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
	around := (&episode.Observed{Samples: j.samplesOnce()}).During(episode.Span{From: o.AtNs, To: o.AtNs + o.Ns}.Widened(noticed))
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

// cutSpans returns the outages in which connections have ended, counted from zero.
func (j *job) cutSpans(zero int64) (spans []episode.Span) {
	for i, s := range j.Outages.Spans(measure.Never) {
		if o := j.Outages.All[i]; o.Publishers || o.Subscribers {
			spans = append(spans, episode.Span{From: s.From - zero, To: s.To - zero})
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
