package causes

import (
	"math"
	"strings"
	"time"

	"felix/internal/plan/advice"
	"felix/internal/plan/levels"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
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

// boundedRates are in messages/s. Each is 0 if the load has asked for no more.
type boundedRates struct{ published, delivered float64 }

func boundedRatesOf(r *runrecord.Record) (b boundedRates) {
	bounded := func(rate *float64, copies float64) float64 {
		if offered := r.Rates.OfferedMsgsPerSec; offered != nil && optional.OrZero(rate) >= (1-negligible)**offered*copies {
			return 0
		}
		if capacity := r.Rates.CapacityMsgsPerSec; capacity != nil {
			return *capacity * copies
		}
		return optional.OrZero(rate)
	}
	if !r.Case.RunKind().OnlyDrain {
		b.published = bounded(r.Rates.PublishedMsgsPerSec, 1)
	}
	b.delivered = bounded(r.Rates.DeliveredMsgsPerSec, float64(r.Case.Fanout))
	if drain := optional.OrZero(r.Backlog).DrainBytesPerSec; drain != nil {
		b.delivered = *drain / float64(r.Case.MessageBytes())
	}
	return b
}

// onlySubscribersLag reports whether the publishers have kept up with a load whose result is no rate.
func (b boundedRates) onlySubscribersLag(c *workload.Case) bool {
	return !c.MeasuresRate() && b.published == 0
}

// fills reports whether the load would keep more messages under way than a window holds.
func fills(c *workload.Case, messages float64, ofDeliveries bool) bool {
	inFlight := c.AllPublishers() * c.Inflight * c.Batch
	if ofDeliveries {
		inFlight *= c.Fanout
	}
	return messages > 0 && (c.Load != workload.LoadClosed || float64(inFlight) > messages)
}

func clientWindow(c *workload.Case, windows []runrecord.Window, rates boundedRates, computing bool) *evidence {
	for _, w := range windows {
		each, size := float64(w.Messages), phrase.Count(w.Messages, "message")
		if w.Messages == 0 {
			each, size = float64(w.Bytes)/float64(c.MessageBytes()), quantity.FormatSize(w.Bytes)
		}
		all := each * float64(w.Count)
		if computing || w.RoundTripNs <= 0 || !fills(c, all, w.Receiving) {
			continue
		}
		rate, leastShare, cycle := rates.published, leastSendingShare, time.Duration(w.RoundTripNs)
		if w.Receiving { // a message keeps its place while the subscriber works on it
			rate, leastShare, cycle = rates.delivered, leastReceivingShare, cycle+c.Slow.LongestTime()
		}
		carries := all / cycle.Seconds()
		if share := rate / carries; share >= leastShare && share <= mostWindowShare {
			faster := max(1, share) // the result shows that it was refilled sooner than in any round trip that was timed
			return seen("%d x %s can carry %s msg/s at a round trip of %s",
				w.Count, size, phrase.Thousands(faster*carries), duration(float64(cycle)/faster)).advising(largerWindow(c, w, windows))
		}
	}
	return nil
}

// largerWindow returns the way to raise w. A window in bytes takes those along that it would outgrow, as a stream's does that of its
// connection.
func largerWindow(c *workload.Case, w runrecord.Window, all []runrecord.Window) (way advice.Way) {
	const mostMessages = math.MaxUint16 // in MQTT and in AMQP
	section, key := settingIn(w.Setting)
	// The windows of Kafka are products of several settings, so their size is not the level of any.
	if section == "" || c.System.String() == "kafka" || w.Messages > mostMessages/2 {
		return advice.Say("a larger " + w.Setting)
	}
	if w.Messages > 0 {
		return advice.Set(section+"."+key, min(ample*w.Messages, mostMessages))
	}
	for _, other := range all {
		if section, key := settingIn(other.Setting); other.Receiving == w.Receiving && other.Bytes >= w.Bytes && other.Bytes < ample*w.Bytes {
			way = way.Set(section+"."+key, levels.ShortSize(ample*w.Bytes))
		}
	}
	return way
}

// settingIn splits a setting as records have it, such as "--system-set prefetch". The section is "" if no flag sets it.
func settingIn(setting string) (section, key string) {
	flag, key, _ := strings.Cut(setting, "-set ")
	if section, isFlag := strings.CutPrefix(flag, "--"); isFlag {
		return section, key
	}
	return "", ""
}

// serverWindow names a window that passes within two round trips. It goes by those of the network, since the time to an ack includes
// whatever else makes the server slow.
func serverWindow(c *workload.Case, limits runrecord.ServerLimits, rate float64, rttNs int64, computing bool) *evidence {
	const few = 4 // so many messages cannot keep both sides busy even over loopback
	all, longestNs := float64(limits.Inflight*min(c.PubConns, c.Publishers)), 2*rttNs
	if all <= few {
		longestNs += int64(handover)
	}
	cycleNs := all / rate * float64(time.Second)
	if computing || rate == 0 || !fills(c, all, false) || cycleNs > float64(longestNs) {
		return nil
	}
	return seen("its %s allows %s in each round trip of %s", limits.InflightName, phrase.Count(limits.Inflight, "message"), duration(cycleNs)).
		advising(largerWindow(c, runrecord.Window{Setting: limits.InflightSetting, Messages: int64(limits.Inflight)}, nil))
}

// lead names a lead that passes once in a round trip. One that does not bind is at least twice of what passes in the shortest.
func lead(c *workload.Case, rates *runrecord.Rates, conns senders, rttNs int64, computing bool) *evidence {
	l := optional.OrZero(rates.Lead)
	passes := optional.OrZero(rates.PublishedBytesPerSec) * time.Duration(l.RoundTripNs).Seconds()
	binds := l.WaitShare >= most && passes >= spare*float64(l.MeanBytes) && l.RoundTripNs <= 2*rttNs
	if computing || !l.Limited && !binds {
		return nil
	}
	return heldByLead(c, l, conns)
}

// thinLead names a lead that leaves each client so little that the CPUs are busy with small sends and with waking each other. Server
// and clients pay alike for those, unlike for a server that is slow by itself. With 600 B for each of 80 streams, Felix had a tenth
// of its rate, and with 12 kB six tenths.
func thinLead(c *workload.Case, rates *runrecord.Rates, conns senders, cpu loads, otherPrograms bool) *evidence {
	const thinBytes, packetBytes = 16 << 10, 1200
	l := optional.OrZero(rates.Lead)
	payAlike := cpu.machine.full() && cpu.anyServer().cpus < 2*cpu.clients.cpus && !otherPrograms
	if l.WaitShare < most || !payAlike {
		return nil
	}
	each := l.MeanBytes / int64(runsize.LeadShares(c))
	belowAutomatic := float64(l.MeanBytes) < spare*optional.OrZero(rates.PublishedBytesPerSec)*runsize.LeadSlack(c).Seconds()
	singleMessages := c.Batch == 1 && each < int64(2*c.MessageBytes()) && c.MessageBytes() < packetBytes
	if max(each, int64(c.Batch*c.MessageBytes())) >= thinBytes || !belowAutomatic && !singleMessages {
		return nil
	}
	return heldByLead(c, l, conns)
}

// heldByLead returns the evidence of both rules, unless a slow server or lost packets are why the publishers wait.
func heldByLead(c *workload.Case, l runrecord.Lead, conns senders) *evidence {
	if conns.unreadByServer() >= most || conns.lose() {
		return nil
	}
	const kib = 1 << 10
	size := (l.MeanBytes + kib - 1) / kib * kib
	e := seen("%s hold them for %s of the time (round trip %s)", quantity.FormatSize(size), percent(l.WaitShare), phrase.Duration(l.RoundTripNs))
	larger := ample * size
	switch nearMost := l.MeanBytes > l.MostBytes/2; {
	case c.Lead > 0:
	case c.Load == workload.LoadFlood: // see runsize.FloodLead
		return e.advising(advice.Set("duration", "10s").Without("total").Noting("with which nothing holds the flood back"))
	case nearMost && l.MostAssumed:
		return e.saying("--broker-admin, so that the bench can see whether the broker would drop more")
	case nearMost && l.MostBytes > 0:
		return e.saying("a higher limit for slow subscribers in the server, or --lead")
	case l.MostBytes > 0:
		larger = min(larger, l.MostBytes)
	}
	return e.advising(advice.Set("lead", workload.Lead(larger)))
}
