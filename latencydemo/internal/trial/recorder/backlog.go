package recorder

import (
	"time"

	"felix/internal/machine/meters"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// backlog returns how the subscribers have read what was stored for them, or nil if they have not paused.
func (j *job) backlog() *runrecord.Backlog {
	switch {
	case j.Merged == nil:
		return nil
	case j.has(workload.PreparatoryLoad):
		return j.consumedBacklog()
	case j.Backlog == nil:
		return nil
	}
	b := j.Backlog.Result
	if b.MissingBytes > 0 && j.Plan.Promise().SlowReader == runrecord.SlowDrops {
		b.Limits = j.Description.ReaderLimits[runrecord.SlowDrops]
	}
	if pubs := j.Results.Pubs; pubs != nil && len(pubs.PublishLatencies) == int(role.BacklogPhases) {
		b.PublishBefore = distribution(pubs.PublishLatencies[role.BeforePause])
		b.PublishFill = distribution(pubs.PublishLatencies[role.Filling])
		b.PublishDrain = distribution(pubs.PublishLatencies[role.Draining])
	}
	return &b
}

// consumedBacklog is backlog for subscribers that have read only after the last publish.
func (j *job) consumedBacklog() *runrecord.Backlog {
	resumed := optional.OrZero(j.Results.Subs).Resumption
	if resumed.At == 0 {
		return nil
	}
	read := &runrecord.BacklogRead{
		FillNs: j.Fill.To - j.Fill.From, EarlyDeliveries: resumed.Deliveries, Deliveries: int64(j.Merged.Delivered) - resumed.Deliveries,
	}
	fanout := int64(j.Case.Fanout)
	b := &runrecord.Backlog{
		PausedAtNs: new(int64(0)), ResumedAtNs: new(resumed.At - j.MeasureStart), Read: read,
		StoredBytes: max(0, j.Merged.Rates.RunBytes-resumed.Bytes/fanout), LeftBytes: max(0, j.Merged.Rates.RunBytes-int64(j.Merged.DeliveredBytes)/fanout),
	}
	if lastAt := j.Merged.Window.LastDeliveryAt; read.Deliveries > 0 && resumed.FirstAt != 0 && lastAt > resumed.At {
		read.Ns, read.FirstMessageNs = lastAt-resumed.At, new(resumed.FirstAt-resumed.At)
		b.DrainBytesPerSec = new(float64(int64(j.Merged.DeliveredBytes)-resumed.Bytes) / time.Duration(read.Ns).Seconds())
		if b.LeftBytes == 0 {
			b.CatchUpNs = new(read.Ns)
		}
		if read.ServerCPUNs = serverCPUOfDrain(j.Readings, j.Fill.To, resumed.At, lastAt); read.ServerCPUNs != nil {
			read.CacheBytes = j.Facts.MemoryBytes // the server runs here
		}
	}
	return b
}

// serverCPUOfDrain returns the CPU time of the server between from and to, or nil if that is unknown. The server has had no
// clients to serve since idleSince and has none after to, so the readings at both ends count in full.
func serverCPUOfDrain(readings []meters.Reading, idleSince, from, to int64) *int64 {
	var ns float64
	for _, r := range readings {
		if r.End <= from {
			continue
		}
		if r.ServerCPUNs == meters.Unknown {
			return nil
		}
		shareAfterFill := min(1, float64(r.End-idleSince)/float64(max(1, r.Ns))) // a late reading can reach back into the fill
		if ns += shareAfterFill * float64(r.ServerCPUNs); r.End >= to {
			return new(int64(ns))
		}
	}
	return nil
}
