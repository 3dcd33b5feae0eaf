package child

import (
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/usage"
)

// maxDrops bounds the length of a dropLog.
const maxDrops = 8192

// dropLog notes when a link drops packets. It has at most one element for each sample of the trial, or for several samples
// if it has become full.
type dropLog struct {
	list      []role.Drops
	doublings int // of the time that an element may cover
	notedAt   int64
	total     uint64
}

// note takes the link's count, which may have been reset since the previous call.
func (l *dropLog) note(now int64, total uint64) {
	if l.notedAt != 0 && total > l.total {
		l.add(role.Drops{From: l.notedAt, To: now, Packets: int64(total - l.total)})
	}
	l.notedAt, l.total = now, total
	for len(l.list) == maxDrops {
		full := l.list
		l.list = full[:0]
		l.doublings++
		for _, d := range full {
			l.add(d)
		}
	}
}

func (l *dropLog) add(d role.Drops) {
	span := int64(usage.SampleEvery) << l.doublings
	if n := len(l.list); n > 0 && l.list[n-1].To/span == d.To/span {
		l.list[n-1].To = d.To
		l.list[n-1].Packets += d.Packets
		return
	}
	l.list = append(l.list, d)
}
