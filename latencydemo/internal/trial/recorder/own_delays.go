package recorder

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"

	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// A message that a process of the bench sends or reads late looks like one that the server has delayed. So each process
// reports when it was late. This file sets aside the messages that those delays may have held up, and records how much
// lower each percentile is without them.

const (
	maxRecordedDelays = 10 // of each process
	// catchUp is for how many times its own length a delay holds up messages that keep coming. The queue that it leaves
	// takes that long to vanish on a path that is busy three quarters of the time.
	catchUp = 4
)

// OwnDelay is a delay that counts as the bench's.
type OwnDelay struct {
	pause.Delay
	Process string
}

// ownDelays returns how late the bench was, or nil if that is unknown, and the delays that count as its own. It reads the latencies
// and the noise in r.
func (j *job) ownDelays(r *runrecord.Record) (own *runrecord.OwnDelays, counted []OwnDelay) {
	own = &runrecord.OwnDelays{Shared: j.Case.Topology == workload.TopologyInprocess}
	for _, p := range j.Processes {
		if p.Delays == nil {
			continue
		}
		record := runrecord.ProcessDelays{
			Name: p.Name, Wakeups: p.Delays.Wakeups, NsByCause: map[string]int64{},
			WaitsCount: !j.serverMayCrowd(r, p), Longest: j.longestDelays(p, maxRecordedDelays),
		}
		for _, d := range j.measuredDelays(p.Delays.Listed, p.Delays.Summed) {
			record.Count += d.Count
			record.NsByCause[string(d.Cause)] += d.TotalNs
			if !onlyLeads(p.Name) && (d.Cause != pause.Waiting || record.WaitsCount) {
				counted = append(counted, OwnDelay{d, p.Name})
			}
		}
		own.Processes = append(own.Processes, record)
	}
	if len(own.Processes) == 0 {
		return nil, nil
	}
	// A canary is a delay of the bench that is meant to pass for the server's.
	if j.Merged != nil && r.Latency.Kind == workload.KindLatency && j.Sizes.Canary == (runplan.Canary{}) {
		own.EndToEnd, own.AckRTT = j.sharesOfLatency(&r.Latency, counted)
	}
	return own, counted
}

// serverMayCrowd reports whether the server may be why p waited for a CPU. Such waits are no excuse: a server that takes
// the CPUs from its clients must not escape judgement by that.
func (j *job) serverMayCrowd(r *runrecord.Record, p role.ProcessResult) bool {
	name := j.ProcessOf(runplan.ProcessBroker)
	i := slices.IndexFunc(j.Processes, func(p role.ProcessResult) bool { return p.Name == name })
	if i < 0 || j.Processes[i].Usage.UserNs == nil || j.Processes[i].Elsewhere != p.Elsewhere {
		return false
	}
	if p.Elsewhere {
		return j.Machines.HostOf(name).Hardware() == j.Machines.HostOf(p.Name).Hardware()
	}
	return !r.Host.Noisy() || j.localNoise().BusyNs <= j.Processes[i].Usage.CPUNs()
}

// measuredDelays returns the delays that overlap the measurement or the drain.
func (j *job) measuredDelays(lists ...[]pause.Delay) []pause.Delay {
	return slices.DeleteFunc(slices.Concat(lists...), func(d pause.Delay) bool { return d.From >= j.DrainEnd || d.To <= j.MeasureStart })
}

// longestDelays returns at most limit delays of p, in chronological order.
func (j *job) longestDelays(p role.ProcessResult, limit int) (list []runrecord.OwnDelay) {
	for _, d := range j.measuredDelays(p.Delays.Listed) {
		list = append(list, runrecord.OwnDelay{AtNs: d.From - j.MeasureStart, Ns: d.TotalNs, Cause: string(d.Cause)})
	}
	slices.SortStableFunc(list, func(a, b runrecord.OwnDelay) int { return cmp.Compare(b.Ns, a.Ns) })
	list = list[:min(len(list), limit)]
	slices.SortFunc(list, func(a, b runrecord.OwnDelay) int { return cmp.Compare(a.AtNs, b.AtNs) })
	return list
}

// addDelaysFile adds runrecord.OwnDelaysFile to files, unless the record has all delays.
func (j *job) addDelaysFile(files map[string][]byte) {
	byProcess, most := map[string][]runrecord.OwnDelay{}, 0
	for _, p := range j.Processes {
		if p.Delays != nil {
			byProcess[p.Name] = j.longestDelays(p, math.MaxInt)
			most = max(most, len(byProcess[p.Name]))
		}
	}
	if most > maxRecordedDelays {
		files[runrecord.OwnDelaysFile], _ = json.Marshal(byProcess) // cannot fail: plain data
	}
}

func (j *job) sharesOfLatency(l *runrecord.Latency, delays []OwnDelay) (endToEnd, ackRTT []runrecord.OwnShare) {
	m, ofAcks := j.Merged, delays
	if !j.Case.Probe.Echo() {
		ofAcks = slices.DeleteFunc(slices.Clone(delays), func(d OwnDelay) bool { return d.Process == runplan.ProcessSubscriber })
	}
	if d := l.AckRTT; d != nil && len(ofAcks) > 0 {
		ackRTT = ownShares(d, ofAcks, measure.WithoutHeldAtAnyTime(m.AckRTT, j.heldBy(ofAcks, m, d, float64(d.N))))
	}
	switch d := cmp.Or(l.EndToEnd, l.OneWay); {
	case j.Case.Probe.Echo():
		endToEnd = ackRTT
	case d != nil && len(delays) > 0:
		endToEnd = ownShares(d, delays, m.WithoutHeld(j.heldBy(delays, m, d, float64(m.Delivered))))
	}
	return endToEnd, ackRTT
}

// heldBy describes the samples of a latency that each delay may have held up: those in flight, and those that come until
// the bench has caught up. A closed loop whose publishers are held up sends nothing new. samples are those of the whole run.
func (j *job) heldBy(delays []OwnDelay, m *measure.Merged, latency *runrecord.Distribution, samples float64) []measure.Held {
	perNs := samples / float64(max(1, m.Window.DurationNs()))
	perBatch := samples / float64(max(1, m.Published)) * float64(j.Case.Batch)
	usualNs := optional.OrZero(latency.P50Ns)
	closed := j.Case.Load == workload.LoadClosed
	inFlight := perBatch + perNs*float64(usualNs)
	if closed {
		inFlight += perBatch * float64(j.Case.Inflight*j.Case.AllPublishers())
	}
	held := make([]measure.Held, len(delays))
	for i, d := range delays {
		count := float64(d.Wakeups) * inFlight
		if !closed || d.Process == runplan.ProcessSubscriber {
			count += catchUp * float64(d.TotalNs) * perNs
		}
		reach := max(runrecord.GoodPart*d.LongestNs, d.LongestNs+int64(pause.WakeEvery))
		held[i] = measure.Held{
			From: d.From, To: d.To + reach, Count: uint64(math.Ceil(count)), MinExtra: int64(pause.MinDelay) / 2, MaxLatency: reach,
		}
	}
	return held
}

// ownShares returns the bench's share of each percentile that d has. None exceeds the longest delay.
func ownShares(d *runrecord.Distribution, delays []OwnDelay, unheld measure.Unheld) (shares []runrecord.OwnShare) {
	most := LongestDelay(delays).LongestNs + int64(pause.WakeEvery)
	for _, p := range []struct {
		perMille int64
		ns       *int64
	}{{500, d.P50Ns}, {900, d.P90Ns}, {990, d.P99Ns}, {999, d.P999Ns}, {1000, d.MaxNs}} {
		if p.ns != nil {
			ownNs := min(most, int64(unheld.ShareOf(p.perMille)*float64(*p.ns)))
			shares = append(shares, runrecord.OwnShare{Percentile: float64(p.perMille) / 10, Ns: *p.ns, OwnNs: ownNs})
		}
	}
	return shares
}

func LongestDelay(delays []OwnDelay) OwnDelay {
	return slices.MaxFunc(delays, func(a, b OwnDelay) int { return cmp.Compare(a.LongestNs, b.LongestNs) })
}
