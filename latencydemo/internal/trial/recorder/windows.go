package recorder

import (
	"cmp"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// measuredWindows lists the windows of our clients, each with its shortest round trip. It reads the latencies and the connections in r.
func (j *job) measuredWindows(r *runrecord.Record) []runrecord.Window {
	m := j.Merged
	if m == nil {
		return nil
	}
	sendingNs, receivingNs := m.AckRTT.Least(), optional.OrZero(j.Results.Subs).RoundTripNs
	if r.Latency.Network != nil { // the way to a subscriber is half of its round trip, and a part of each latency
		latency := m.Network.Least()
		receivingNs = min(cmp.Or(receivingNs, latency), 2*latency)
	}
	if j.Traits.QUIC {
		sendingNs, receivingNs = r.ShortestRTTNs("publisher"), r.ShortestRTTNs("subscriber")
	}
	return j.windows(sendingNs, receivingNs)
}

// windows returns the windows with the given round trips, which are 0 if unknown.
func (j *job) windows(sendingNs, receivingNs int64) (all []runrecord.Window) {
	for _, w := range j.Description.Windows {
		if w.FullAt == 1 { // no message of the load waits
			continue
		}
		window := runrecord.Window{
			Setting: w.Flag + " " + w.Setting, Receiving: w.Receiving, Messages: w.Messages, Bytes: w.Bytes, Count: w.Count,
			LingerNs: int64(w.Linger), FullAt: w.FullAt, RoundTripNs: sendingNs,
		}
		if w.Receiving {
			window.RoundTripNs = receivingNs
		}
		all = append(all, window)
	}
	return all
}
