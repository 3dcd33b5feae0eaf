package causes

import (
	"slices"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// A window lets its size pass once in a round trip. That it is full proves nothing, since a slow server fills any window. But then
// the messages wait in the server, and the rate is far below what the window carries at the shortest round trip.

const (
	// A window is named if the rate was at least this share of what it carries. Subscribers often refill theirs by halves.
	leastSendingShare, leastReceivingShare = 1.0 / 2, 1.0 / 3
	// A rate beyond this share shows that the window has a shorter round trip than the one that is known.
	mostWindowShare = 1.5
)

// boundedRate returns the rate of the deliveries or of the publishes, or 0 if the load has asked for no more.
func (t *Signals) boundedRate(ofDeliveries bool) float64 {
	const reached = 0.9
	rate, copies := optional.OrZero(t.Rates.PublishedMsgsPerSec), 1.0
	if ofDeliveries {
		rate, copies = optional.OrZero(t.Rates.DeliveredMsgsPerSec), float64(t.Case.Fanout)
	}
	switch drain, offered := optional.OrZero(t.Backlog).DrainBytesPerSec, t.Rates.OfferedMsgsPerSec; {
	case ofDeliveries && drain != nil:
		return *drain / float64(t.Case.MessageBytes())
	case !ofDeliveries && t.Case.RunKind().OnlyDrain, offered != nil && rate >= reached**offered*copies:
		return 0
	case t.Rates.CapacityMsgsPerSec != nil:
		return *t.Rates.CapacityMsgsPerSec * copies
	}
	return rate
}

// fills reports whether the load would keep more messages under way than a window holds.
func (t *Signals) fills(messages float64, ofDeliveries bool) bool {
	c := &t.Case
	inFlight := c.AllPublishers() * c.Inflight * c.Batch
	if ofDeliveries {
		inFlight *= c.Fanout
	}
	return messages > 0 && (c.Load != workload.LoadClosed || float64(inFlight) > messages)
}

// computing reports whether work, or the wait for a CPU, takes most of each round trip, so that a larger window would only queue.
func (t *Signals) computing() bool {
	near := t.longestRoundTripNs() < int64(handover)
	return t.scope == loaded && (t.starved() || near && (t.serverLoad().cpus >= max(spare, 2*t.clients.cpus) || t.machineFull()))
}

func clientWindow(t *Signals) *evidence {
	for _, w := range t.Windows {
		each, size := float64(w.Messages), phrase.Count(w.Messages, "message")
		if w.Messages == 0 {
			each, size = float64(w.Bytes)/float64(t.Case.MessageBytes()), quantity.FormatSize(w.Bytes)
		}
		all, leastShare := each*float64(w.Count), leastSendingShare
		if w.Receiving {
			leastShare = leastReceivingShare
		}
		if w.RoundTripNs <= 0 || !t.fills(all, w.Receiving) || t.computing() {
			continue
		}
		if w.Receiving { // a message keeps its place while the subscriber works on it
			w.RoundTripNs += int64(t.Case.Slow.LongestTime())
		}
		carries := all / time.Duration(w.RoundTripNs).Seconds()
		if share := t.boundedRate(w.Receiving) / carries; share >= leastShare && share <= mostWindowShare {
			faster := max(1, share) // the result shows that it was refilled sooner than in any round trip that was timed
			return seen("a larger "+w.Setting, "%d x %s can carry %s msg/s at a round trip of %s",
				w.Count, size, phrase.Thousands(faster*carries), duration(float64(w.RoundTripNs)/faster))
		}
	}
	return nil
}

// serverWindow goes by the network's round trip, since the time to an ack includes whatever else makes the server slow.
func serverWindow(t *Signals) *evidence {
	limits, rate := optional.OrZero(t.ServerLimits), t.boundedRate(false)
	all := float64(limits.Inflight * min(t.Case.PubConns, t.Case.Publishers))
	if rate == 0 || !t.fills(all, false) || t.computing() {
		return nil
	}
	const few = 4 // so many messages cannot keep both sides busy even over loopback
	cycleNs, longestNs := all/rate*float64(time.Second), 2*t.longestRoundTripNs()
	if all <= few {
		longestNs += int64(handover)
	}
	if cycleNs > float64(longestNs) {
		return nil
	}
	return seen("a larger "+limits.InflightSetting, "its %s allows %s in each round trip of %s",
		limits.InflightName, phrase.Count(limits.Inflight, "message"), duration(cycleNs))
}

func lead(t *Signals) *evidence {
	l := t.Rates.Lead
	if l == nil {
		return nil
	}
	// A lead that does not bind is at least twice of what passes in the shortest round trip.
	passes := optional.OrZero(t.Rates.PublishedBytesPerSec) * time.Duration(l.RoundTripNs).Seconds()
	binds := l.Limited || l.WaitShare >= most && passes >= spare*float64(l.MeanBytes) && l.RoundTripNs <= 2*t.longestRoundTripNs()
	binds = binds && !t.computing() || t.leadIsThin()
	if !binds || t.unreadByServer() >= most || slices.ContainsFunc(t.senders, func(s sender) bool { return s.loses() }) {
		return nil
	}
	try := "a larger --lead"
	switch {
	case t.Case.Lead > 0:
	case t.Case.Load == workload.LoadFlood: // see runsize.FloodLead
		try = "a --duration, with which nothing holds the flood back"
	case l.MostAssumed && l.MeanBytes > l.MostBytes/2:
		try = "--broker-admin, so that the bench can see whether the broker would drop more"
	case l.MostBytes > 0 && l.MeanBytes > l.MostBytes/2:
		try = "a higher limit for slow subscribers in the server, or --lead"
	case t.leadIsThin(): // see runsize.LongestLeadSlack
		try += ", or a longer --duration"
	default:
		try += ", or a longer --warmup"
	}
	const kib = 1 << 10
	return seen(try, "%s hold them for %s of the time (round trip %s)",
		quantity.FormatSize((l.MeanBytes+kib-1)/kib*kib), percent(l.WaitShare), phrase.Duration(l.RoundTripNs))
}

// leadIsThin reports whether the lead leaves each client so little that the CPUs are busy with small sends and with waking each
// other. Server and clients pay alike for those, unlike for a server that is slow by itself. With 600 B for each of 80 streams,
// Felix had a tenth of its rate, and with 12 kB six tenths.
func (t *Signals) leadIsThin() bool {
	const thinBytes, packetBytes = 16 << 10, 1200
	l, c := t.Rates.Lead, &t.Case.Case
	each := l.MeanBytes / int64(runsize.LeadShares(c))
	smallSends := max(each, int64(c.Batch*c.MessageBytes())) < thinBytes
	belowAutomatic := float64(l.MeanBytes) < spare*optional.OrZero(t.Rates.PublishedBytesPerSec)*runsize.LeadSlack(c).Seconds()
	singleMessages := c.Batch == 1 && each < int64(2*c.MessageBytes()) && c.MessageBytes() < packetBytes
	payAlike := t.scope == loaded && t.machineFull() && t.serverLoad().cpus < 2*t.clients.cpus && otherPrograms(t) == nil
	return l.WaitShare >= most && smallSends && (belowAutomatic || singleMessages) && payAlike
}
