package recorder

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/machine/meters"
	"felix/internal/machine/pause"
	"felix/internal/machine/sentinel"
	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
)

// timeZero returns t=0 on the shared clock and as a clock time. It is the first measured publish, from which the intervals count.
// Without one it is the end of the warm-up, from which the own delays and the gaps of a record count in any case. m may be nil.
func (j *job) timeZero(m *measure.Merged) (zero int64, at time.Time) {
	zero = cmp.Or(optional.OrZero(m).Window.FirstPublishAt, j.MeasureStart)
	if j.ReachedMeasuring() && !j.MeasureStartTime.IsZero() {
		at = j.MeasureStartTime.Add(time.Duration(zero - j.MeasureStart)).UTC()
	}
	return zero, at
}

// speed sums up the sentinel's readings, or returns nil if there are none.
func (j *job) speed() *runrecord.Speed {
	var all sentinel.Readings
	for i := range j.Readings {
		all = all.Plus(j.Readings[i].Sentinel)
	}
	if all.N == 0 {
		return nil
	}
	return &runrecord.Speed{Version: sentinel.Version, PerSec: all.Speed(), Readings: all.N}
}

var serverStates = map[meters.ServerState]store.ServerState{
	meters.StateRunning: store.ServerRunning,
	meters.StateAsleep:  store.ServerAsleep,
	meters.StateOnDisk:  store.ServerOnDisk,
	meters.StateFrozen:  store.ServerFrozen,
	meters.StateGone:    store.ServerGone,
}

// samples joins the readings of the sampler with what the other processes have reported.
func (j *job) samples() []store.Sample {
	known := serverstats.Known
	samples := slices.Grow([]store.Sample(nil), len(j.Readings))
	mostOfOthersNs, diskWork := j.mostOfOthersNs(), j.diskWorkPerNs()
	for i, r := range j.Readings {
		if r.OthersCPUNs > 0 {
			r.OthersCPUNs = min(max(0, r.OthersCPUNs-int64(diskWork*float64(r.Ns))), mostOfOthersNs)
		}
		if i > 0 && r.State == meters.StateGone && j.Readings[i-1].State == meters.StateGone {
			r.State = meters.StateUnknown // a successor may be at work long before it is found
		}
		samples = append(samples, store.Sample{
			AtNs: r.End - j.zero, Ns: r.Ns, Joined: r.Thinned, ServerRSSRangeBytes: r.ServerRSSRangeBytes,
			ServerCPUNs: known(r.ServerCPUNs), ServerIdleNs: known(r.ServerIdleNs), ServerWaitNs: known(r.ServerWaitNs),
			ServerRSSBytes: known(r.ServerRSSBytes), ServerState: serverStates[r.State], ThrottledNs: known(r.ThrottledNs),
			OthersCPUNs: known(r.OthersCPUNs), StealNs: known(r.StealNs), LostPackets: known(r.Retransmitted),
			CPUs: r.CPUs, LongestStealNs: known(r.LongestStealNs), ServerLongestWaitNs: known(r.ServerLongestWaitNs),
			SpeedPerSec: optional.NonZero(r.Sentinel.Speed()), ClientsCPUNs: optional.NonZero(r.ClientsCPUNs),
			ServerDiskNs: r.Waited.DiskNs, ServerSleepNs: r.Waited.SleepNs, ServerLockNs: r.Waited.LockNs, ServerStoppedNs: r.Waited.StoppedNs,
			ServerFileBytes: optional.NonZero(r.ServerFileBytes),
		})
	}
	for _, p := range j.Processes {
		if p.Delays != nil && !onlyLeads(p.Name) {
			j.addOwnDelays(samples, p)
		}
	}
	j.addRanks(samples)
	j.addConnections(samples)
	if link := j.Results.Link; link != nil {
		dropped := make([]int64, len(samples))
		for _, d := range link.LinkDrops {
			j.spread(dropped, d.From, d.To, d.Packets)
			j.noteUntimedLoss(samples, d.From, d.To)
		}
		for i := range samples {
			samples[i].LinkDropped = &dropped[i]
		}
	}
	return samples
}

// overlaps calls do with the index of each reading that overlaps the period, and with the end and the length of their overlap.
func (j *job) overlaps(from, to int64, do func(i int, end, ns int64)) {
	first := sort.Search(len(j.Readings), func(i int) bool { return j.Readings[i].End > from })
	for i := first; i < len(j.Readings); i++ {
		r := &j.Readings[i]
		start, end := max(from, r.End-r.Ns), min(to, r.End)
		if end <= start {
			return
		}
		do(i, end, end-start)
	}
}

// spread adds n to the counts of the readings, evenly over the period.
func (j *job) spread(counts []int64, from, to, n int64) {
	until := func(at int64) int64 { return int64(math.Round(float64(n) * float64(at-from) / float64(to-from))) }
	j.overlaps(from, to, func(i int, end, ns int64) { counts[i] += until(end) - until(end-ns) })
}

// noteUntimedLoss marks the samples of a period in which packets were lost, if it is too long to tell which wait they have caused.
func (j *job) noteUntimedLoss(samples []store.Sample, from, to int64) {
	const longest = 2 * time.Second
	if time.Duration(to-from) > longest {
		j.overlaps(from, to, func(i int, _, _ int64) { samples[i].LossUntimed = true })
	}
}

// addOwnDelays enters the delays of p where they are longer than those of the processes before.
func (j *job) addOwnDelays(samples []store.Sample, p role.ProcessResult) {
	causes := []pause.Cause{pause.Stopped, pause.Waiting, pause.Collecting, pause.Busy}
	byCause := make([][4]int64, len(samples))
	for _, d := range p.Delays.Listed {
		if cause := slices.Index(causes, d.Cause); cause >= 0 {
			j.overlaps(d.From, d.To, func(i int, _, ns int64) { byCause[i][cause] += ns })
		}
	}
	for i, ns := range byCause {
		s, total := &samples[i], ns[0]+ns[1]+ns[2]+ns[3]
		if s.OwnDelayNs != nil && *s.OwnDelayNs >= total {
			continue
		}
		if s.OwnDelayNs = &total; total > 0 {
			s.OwnProcess, s.OwnDelayCause = p.Name, string(causes[slices.Index(ns[:], slices.Max(ns[:]))])
		}
	}
}

// addConnections enters the losses and the windows of the QUIC connections. The losses stay unknown if an end has lost packets
// and does not tell when.
func (j *job) addConnections(samples []store.Sample) {
	ends := j.ConnEnds
	lost, timed := make([]int64, len(samples)), len(ends) > 0
	for _, e := range ends {
		if len(e.Samples) > 0 {
			j.addConnection(samples, lost, e)
		} else if e.Final.PacketsLost > e.atMark().PacketsLost {
			timed = false
		}
	}
	for i := range samples {
		if timed {
			samples[i].LostPackets = &lost[i]
		}
	}
}

func (j *job) addConnection(samples []store.Sample, lost []int64, e *ConnEnd) {
	marked, markTime := e.atMark(), j.MeasureStartTime
	if !e.here && e.Marked != nil { // the clock of another machine may be wrong
		markTime = marked.At
	}
	stats := append(slices.DeleteFunc(slices.Clone(e.Samples), func(s transport.ConnStats) bool { return !s.At.After(marked.At) }), e.Final)
	var windows []int64
	for i := range stats {
		windows = append(windows, stats[i].CwndBytes)
	}
	slices.Sort(windows)
	usualWindow := float64(windows[len(windows)/2])

	from, counted := j.MeasureStart, marked.PacketsLost
	for _, s := range stats {
		to := j.MeasureStart + int64(s.At.Sub(markTime))
		if s.PacketsLost > counted { // it falls if a packet arrives after all
			j.spread(lost, from, to, int64(s.PacketsLost-counted))
			j.noteUntimedLoss(samples, from, to)
			counted = s.PacketsLost
		}
		if s.CwndBytes > 0 && usualWindow > 0 {
			share := math.Round(100*float64(s.CwndBytes)/usualWindow) / 100
			j.overlaps(from, to, func(i int, _, _ int64) {
				if lowest := samples[i].WindowShare; lowest == nil || share < *lowest {
					samples[i].WindowShare = &share
				}
			})
		}
		from = to
	}
}
