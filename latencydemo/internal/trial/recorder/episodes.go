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

// hasSeries reports whether m, which may be nil, shows a course over time.
func hasSeries(m *measure.Merged) bool {
	return m != nil && m.Window.FirstPublishAt != 0 && len(m.Intervals) > 0
}

// overTime returns what server, machine and bench did at each moment of m. Either argument may be nil.
func (j *job) overTime(m *measure.Merged, own *runrecord.OwnDelays) episode.Observed {
	if !hasSeries(m) {
		return episode.Observed{Samples: j.samples()}
	}
	return episode.Observed{
		Samples: j.samples(), Clients: j.clientDelays(own), ServerPauses: j.serverPauses(),
		Reports: j.Story.Reports, Events: j.Story.Events,
		Path: j.Path != nil, Middle: j.Path != nil && j.Serve.Command == "",
	}
}

// episodes returns the slow moments of the run with their causes. r is the record so far.
func (j *job) episodes(r *runrecord.Record) ([]runrecord.Episode, *runrecord.EpisodeTotals) {
	if !hasSeries(j.Merged) || j.Merged.Delivered == 0 {
		return nil, nil
	}
	episodes, totals := datedEpisodes(j.episodeRun(r, j.Merged))
	for i := range episodes {
		if sign := &episodes[i].Evidence.Sign; *sign == runrecord.SignGone && j.LocalServer.OutOfMemory != nil {
			*sign = runrecord.SignOutOfMemory
		}
	}
	j.addInside(episodes, r)
	return episodes, totals
}

// datedEpisodes is episode.Find, and gives each episode its clock time.
func datedEpisodes(run *episode.Run) ([]runrecord.Episode, *runrecord.EpisodeTotals) {
	episodes, totals := episode.Find(run)
	for i := range episodes {
		episodes[i].Time = run.Record.TimeZero.Add(time.Duration(episodes[i].AtNs))
	}
	return episodes, totals
}

func (j *job) episodeRun(r *runrecord.Record, m *measure.Merged) *episode.Run {
	run := &episode.Run{
		Observed: j.OverTime, Record: r, Case: &j.Case, Merged: m, StartNs: j.ClientsStart() - j.zero, LoadEndNs: j.loadEnd(m) - j.zero,
		Untimed: j.clocks().Untimed, Turns: j.Sizes.Turn.ByClock() || j.Sizes.Turn.Sliced,
		Lossy:   r.Counts.Lost > 0 || m.Published < m.Offered,
		Backlog: r.Backlog, Fault: r.Fault, Cuts: j.cutSpans(), Questions: j.Story.Questions, Work: j.spellsOfWork(),
	}
	// The series has neither the round trips of an echo, nor only the messages before the pause of a backlog.
	if d := r.Latency.EndToEnd; d != nil && r.Latency.Kind == workload.KindLatency && !j.Case.Probe.Echo() && d.N == int64(m.Delivered) {
		run.P99Ns = optional.OrZero(d.P99Ns)
	}
	return run
}

// spellsOfWork returns when the subscribers have worked, counted from t=0. It leaves out those that never have for long.
func (j *job) spellsOfWork() (all [][]episode.Spells) {
	for _, r := range optional.OrZero(j.Results.Subs).Receivers {
		members := make([]episode.Spells, len(r.Spells))
		for i, spells := range r.Spells {
			for _, s := range spells {
				members[i] = append(members[i], episode.Span{From: s.FromNs - j.zero, To: s.ToNs - j.zero})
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

// clientDelays returns the delays of the processes through which the messages pass, or nil if one of them has not reported.
func (j *job) clientDelays(own *runrecord.OwnDelays) (clients []episode.Process) {
	if own == nil || j.Aborted {
		return nil
	}
	for _, p := range j.Processes {
		if p.Delays == nil || onlyLeads(p.Name) || p.Name == runplan.ProcessCrowd {
			continue
		}
		counts := func(d runrecord.ProcessDelays) bool { return d.Name == p.Name && d.WaitsCount }
		client := episode.Process{Name: p.Name, WaitsCount: slices.ContainsFunc(own.Processes, counts)}
		for _, d := range p.Delays.Listed {
			client.Delays = append(client.Delays, episode.Delay{Span: episode.Span{From: d.From - j.zero, To: d.To - j.zero}, Cause: d.Cause})
		}
		for _, sum := range p.Delays.Summed {
			client.UnlistedNs = max(client.UnlistedNs, sum.LongestNs)
		}
		clients = append(clients, client)
	}
	return clients
}

// serverPauses returns when a server that is part of this program did not run.
func (j *job) serverPauses() (pauses []episode.Span) {
	for _, p := range j.Processes {
		if p.Name != j.ProcessOf(runplan.ProcessBroker) {
			continue
		}
		for _, gap := range p.Gaps {
			pauses = append(pauses, episode.Span{From: gap.Start() - j.zero, To: gap.End - j.zero})
		}
	}
	return pauses
}
