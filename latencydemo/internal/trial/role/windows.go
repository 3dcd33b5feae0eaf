package role

import (
	"cmp"
	"context"
	"slices"
	"time"

	"felix/internal/felix/transport"
)

// WordWindows asks a broker or a relay for its Windows. It has no argument.
const WordWindows = "windows"

// WindowsEvery is the time between two looks at the congestion windows during a warm-up.
const WindowsEvery = 200 * time.Millisecond

// Window is the congestion window of one end of a QUIC connection at one moment.
type Window struct {
	ID     string        `json:"id"`
	At     time.Time     `json:"at"` // on the clock of that end
	Bytes  int64         `json:"bytes"`
	RTTMin time.Duration `json:"rtt_min_ns"`
	Sent   int64         `json:"sent"` // bytes so far
}

// A WindowSource is a BrokerSide that can tell its congestion windows.
type WindowSource interface {
	Windows(ctx context.Context) ([]Window, error)
}

// WindowsOf returns the windows of the busiest open connections over a long path. On a shorter one, a window opens within the
// shortest warm-up.
func WindowsOf(conns []transport.Timeline) (windows []Window) {
	const longPath, most = 2 * time.Millisecond, 256
	for i := range conns {
		if c := &conns[i].Final; !c.Closed && c.RTTMin >= longPath {
			windows = append(windows, Window{ID: c.ID, At: c.At, Bytes: c.CwndBytes, RTTMin: c.RTTMin, Sent: int64(c.BytesSent)})
		}
	}
	slices.SortStableFunc(windows, func(a, b Window) int { return cmp.Compare(b.Sent, a.Sent) })
	return windows[:min(len(windows), most)]
}
