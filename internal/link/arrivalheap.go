package link

import "time"

// byArrival is a min-heap of datagrams, ordered by arrival time and then by sequence number. It
// implements heap.Interface for a delayQueue.
type byArrival []datagram

// earliest returns when the next datagram arrives, or the zero time if there is none.
func (h byArrival) earliest() time.Time {
	if len(h) == 0 {
		return time.Time{}
	}
	return h[0].arrives
}

func (h byArrival) Len() int { return len(h) }

func (h byArrival) Less(i, j int) bool {
	if h[i].arrives.Equal(h[j].arrives) {
		return h[i].seq < h[j].seq
	}
	return h[i].arrives.Before(h[j].arrives)
}

func (h byArrival) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *byArrival) Push(x any) { *h = append(*h, x.(datagram)) }

func (h *byArrival) Pop() any {
	old := *h
	last := len(old) - 1
	d := old[last]
	old[last] = datagram{} // let the payload be garbage collected
	*h = old[:last]
	return d
}
