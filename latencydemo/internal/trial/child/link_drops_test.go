package child

import (
	"slices"
	"testing"
	"time"

	"felix/latencydemo/internal/trial/role"
)

func TestDropLog(t *testing.T) {
	const ms = int64(time.Millisecond)
	var l dropLog
	for i, total := range []uint64{70, 0, 0, 2, 5, 5, 6} { // the warm-up has dropped 70
		l.note(1000*ms+int64(i)*20*ms, total)
	}
	if want := []role.Drops{{From: 1040 * ms, To: 1080 * ms, Packets: 5}, {From: 1100 * ms, To: 1120 * ms, Packets: 1}}; !slices.Equal(l.list, want) {
		t.Errorf("%v, want %v", l.list, want)
	}

	const more = 5 * maxDrops
	for range more {
		l.note(l.notedAt+100*ms, l.total+1)
	}
	var sum int64
	for _, d := range l.list {
		sum += d.Packets
	}
	if len(l.list) >= maxDrops || sum != 6+more {
		t.Errorf("%d elements with %d packets, want fewer than %d with %d", len(l.list), sum, maxDrops, 6+more)
	}
}
