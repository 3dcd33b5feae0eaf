package control

import (
	"slices"
	"time"

	"felix/internal/plan/levels"
	"felix/latencydemo/internal/trial/role"
)

// WindowWatch follows the congestion windows of one side's senders during a warm-up, until none that limits the rate is still on
// its way.
//
// quic-go's NewReno often leaves slow start early, and then adds one packet in each round trip. The rate of a long path thus
// climbs for many seconds, and too gently to be told from noise. Under random losses, the window starts far too large instead.
type WindowWatch struct {
	Link levels.Link // the emulated network; zero for a real one

	// Moving is the change of a window that limited its sender at the latest update. It is nil if there was none.
	Moving *WindowChange

	ends        map[string]*windowHistory
	unsettledAt time.Duration
}

// WindowChange has the sizes of a window, in bytes, at the start and at the end of a time.
type WindowChange struct {
	From, To int64
	Within   time.Duration
}

// Settled takes the present windows, and reports whether the warm-up may end as far as they are concerned.
func (w *WindowWatch) Settled(elapsed time.Duration, windows []role.Window) bool {
	ends := make(map[string]*windowHistory, len(windows))
	var span time.Duration
	var bytesPerSec float64
	for _, now := range windows {
		h := w.ends[now.ID]
		if h == nil {
			h = &windowHistory{}
		}
		h.add(now)
		ends[now.ID], span, bytesPerSec = h, max(span, spanFor(now)), bytesPerSec+h.bytesPerSec()
	}
	w.ends, w.Moving = ends, nil
	if elapsed < span {
		return false
	}
	const full = 0.93 // the other hop takes the rest, with its acks and the packets that it sends again
	linkIsFull := w.Link.Rate > 0 && bytesPerSec >= full*float64(w.Link.BytesPerSec())
	for _, now := range windows {
		if h := ends[now.ID]; !linkIsFull && !w.fillsLink(now) && h.moves() && h.limits(w.roomyWindow()) {
			first := h.recent[0]
			w.Moving, w.unsettledAt = &WindowChange{From: first.Bytes, To: now.Bytes, Within: now.At.Sub(first.At)}, elapsed
		}
	}
	return w.Moving == nil && elapsed >= w.unsettledAt+span/2
}

// fillsLink reports whether a window is ample for the emulated link, and no random loss will take that away. If the link is not
// full then, the window is not the reason, although it grows a little whenever the machine has held up the acks.
func (w *WindowWatch) fillsLink(now role.Window) bool {
	const ample = 1.25
	onFullLink := float64(w.Link.BytesPerSec()) * now.RTTMin.Seconds()
	return w.Link.Rate > 0 && w.Link.Loss == 0 && float64(now.Bytes) >= ample*onFullLink
}

// Follows reports whether the latest update had any window.
func (w *WindowWatch) Follows() bool { return len(w.ends) > 0 }

// roomyWindow returns from how many times the bytes on the path a window only fills a queue. A busy machine lengthens the round trip
// too, so that is assumed later on an emulated link, whose rate tells whether it is full.
func (w *WindowWatch) roomyWindow() float64 {
	if w.Link != (levels.Link{}) {
		return 3
	}
	return 1.5
}

// spanFor returns the time in which a window that is in use must be seen to move.
func spanFor(w role.Window) time.Duration {
	const roundTrips, least, most = 10, 500 * time.Millisecond, 3 * time.Second
	return min(max(roundTrips*w.RTTMin, least), most)
}

// windowHistory is what is known of one window.
type windowHistory struct {
	recent []role.Window // oldest first; they cover spanFor, or the whole life

	cuts     int   // times that the window was seen to shrink
	lastPeak int64 // its size before the latest of them
	cycles   bool  // it wins back what a loss takes, so it moves around its lasting size
}

func (h *windowHistory) add(now role.Window) {
	const regained = 0.85 // half of what a loss takes
	if n := len(h.recent); n > 0 && now.Bytes < h.recent[n-1].Bytes {
		peak := h.recent[n-1].Bytes
		afterSlowStart := h.cuts > 1 // whose peak lies between two looks
		h.cycles = h.cycles || afterSlowStart && float64(peak) >= regained*float64(h.lastPeak)
		h.cuts, h.lastPeak = h.cuts+1, peak
	}
	h.recent = append(h.recent, now)
	for len(h.recent) > 2 && now.At.Sub(h.recent[1].At) >= spanFor(now) {
		h.recent = h.recent[1:]
	}
}

func (h *windowHistory) bytesPerSec() float64 {
	first, last := h.recent[0], h.recent[len(h.recent)-1]
	return float64(last.Sent-first.Sent) / max(last.At.Sub(first.At), time.Nanosecond).Seconds()
}

// moves reports whether the window has changed lately, other than around its lasting size. One that is not used up does not grow.
func (h *windowHistory) moves() bool {
	return !h.cycles && slices.ContainsFunc(h.recent, func(w role.Window) bool { return w.Bytes != h.recent[0].Bytes })
}

// limits reports whether the window was lately less than roomy times what passed in the shortest round trip.
func (h *windowHistory) limits(roomy float64) bool {
	var sum float64
	for _, w := range h.recent {
		sum += float64(w.Bytes)
	}
	onPath := h.bytesPerSec() * h.recent[len(h.recent)-1].RTTMin.Seconds()
	return sum/float64(len(h.recent)) < roomy*onPath
}
