package recorder

import (
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/trial/runplan"
)

// recordEpisodes adds the outages, the episodes and the drift of the run. It needs the latencies, the results of the kinds of run, the own
// delays and TimeZero in r. m is nil if nothing was measured.
func (j *job) recordEpisodes(r *runrecord.Record, m *measure.Merged) {
	j.recordOutages(r)
	if m == nil || m.Window.FirstPublishAt == 0 || len(m.Intervals) == 0 {
		return
	}
	run := j.episodeRun(r, m)
	j.recordDrift(r, run)
	if m.Delivered == 0 {
		return
	}
	r.Episodes, r.EpisodeTotals = episode.Find(run)
	for i := range r.Episodes {
		r.Episodes[i].Time = r.TimeZero.Add(time.Duration(r.Episodes[i].AtNs))
		if sign := &r.Episodes[i].Evidence.Sign; *sign == runrecord.SignGone && j.LocalServer.OutOfMemory != nil {
			*sign = runrecord.SignOutOfMemory
		}
	}
}

func (j *job) episodeRun(r *runrecord.Record, m *measure.Merged) *episode.Run {
	zero := m.Window.FirstPublishAt
	j.OverTime = episode.Observed{
		Samples: j.samplesOnce(), Clients: j.clientDelays(r, zero), ServerPauses: j.serverPauses(zero),
		Reports: j.Story.Reports, Events: j.Story.Events,
		Path: j.Path != nil, Middle: j.Path != nil && j.Serve.Command == "",
	}
	run := &episode.Run{
		Observed: j.OverTime, Record: r, Case: &j.Case, Merged: m, StartNs: j.ClientsStart() - zero, LoadEndNs: j.loadEnd(m) - zero,
		Untimed: !j.clocksAgree(r), Turns: j.Sizes.Turn.ByClock() || j.Sizes.Turn.Sliced,
		Lossy:   r.Counts.Lost > 0 || m.Published < m.Offered,
		Backlog: r.Backlog, Fault: r.Fault, Cuts: j.cutSpans(zero), Questions: j.Story.Questions,
	}
	run.Work = j.spellsOfWork(zero)
	// The series has neither the round trips of an echo, nor only the messages before the pause of a backlog.
	if d := r.Latency.EndToEnd; d != nil && r.Latency.Kind == workload.KindLatency && !j.Case.Probe.Echo() && d.N == int64(m.Delivered) {
		run.P99Ns = optional.OrZero(d.P99Ns)
	}
	return run
}

// spellsOfWork returns when the subscribers have worked, counted from zero. It leaves out those that never have for long.
func (j *job) spellsOfWork(zero int64) (all [][]episode.Spells) {
	for _, r := range optional.OrZero(j.Results.Subs).Receivers {
		members := make([]episode.Spells, len(r.Spells))
		for i, spells := range r.Spells {
			for _, s := range spells {
				members[i] = append(members[i], episode.Span{From: s.FromNs - zero, To: s.ToNs - zero})
			}
		}
		if len(members) > 0 {
			all = append(all, members)
		}
	}
	return all
}

// loadEnd returns when the load began to end. Without a schedule, the rate falls as soon as one publisher is done.
func (j *job) loadEnd(m *measure.Merged) int64 {
	end := m.Window.LastPublishAt
	if j.Case.Load == workload.LoadOpen || j.Results.Pubs == nil {
		return end
	}
	for _, s := range j.Results.Pubs.Senders {
		if s.LastAt != 0 {
			end = min(end, s.LastAt)
		}
	}
	return end
}

// clocksAgree reports whether the clocks of the clients are close enough for the latencies of episodes.
func (j *job) clocksAgree(r *runrecord.Record) bool {
	if j.Machines == nil || j.Machines.ClientsShareClock() || !r.Case.RunKind().End.TwoClocks() {
		return true
	}
	errorNs, known := j.Machines.ClockError("publisher", "subscriber")
	return known && time.Duration(errorNs) <= time.Millisecond
}

// clientDelays returns the delays of the processes through which the messages pass, or nil if one of them has not reported.
func (j *job) clientDelays(r *runrecord.Record, zero int64) (clients []episode.Process) {
	if r.OwnDelays == nil || j.Aborted {
		return nil
	}
	for _, p := range j.Processes {
		if p.Delays == nil || onlyLeads(p.Name) || p.Name == runplan.ProcessCrowd {
			continue
		}
		counts := func(own runrecord.ProcessDelays) bool { return own.Name == p.Name && own.WaitsCount }
		client := episode.Process{Name: p.Name, WaitsCount: slices.ContainsFunc(r.OwnDelays.Processes, counts)}
		for _, d := range p.Delays.Listed {
			client.Delays = append(client.Delays, episode.Delay{Span: episode.Span{From: d.From - zero, To: d.To - zero}, Cause: d.Cause})
		}
		for _, sum := range p.Delays.Summed {
			client.UnlistedNs = max(client.UnlistedNs, sum.LongestNs)
		}
		clients = append(clients, client)
	}
	return clients
}

// serverPauses returns when a server that is part of this program did not run.
func (j *job) serverPauses(zero int64) (pauses []episode.Span) {
	for _, p := range j.Processes {
		if p.Name != j.ProcessOf(runplan.ProcessBroker) {
			continue
		}
		for _, gap := range p.Gaps {
			pauses = append(pauses, episode.Span{From: gap.Start() - zero, To: gap.End - zero})
		}
	}
	return pauses
}
