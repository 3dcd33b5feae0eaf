package measure

import (
	"cmp"
	"slices"

	"felix/latencydemo/internal/measure/hist"
)

// Held describes the messages that a delay of the bench may have held up. Times are in ns.
type Held struct {
	From, To   int64  // when they arrived
	Count      uint64 // how many they are, at most
	MinExtra   int64  // they took at least this much longer than the fastest message of the run
	MaxLatency int64  // and at most this long
}

// Unheld compares the latencies of a run with those that it would have if the Held messages had taken the median time of
// the others. Which messages were held is unknown, so it takes the slowest that fit the description.
type Unheld struct{ all, rest *latencyBins }

// WithoutHeld returns the Unheld of the end-to-end latencies.
func (m *Merged) WithoutHeld(held []Held) Unheld {
	t := &m.timeline
	timed := 0 // the intervals before Receiver.EndLatencies
	for n := uint64(0); timed < len(t.latencies) && n < uint64(m.EndToEnd.N()); timed++ {
		n += t.latencies[timed].sampleCount()
	}
	return withoutHeld(t.latencies[:timed], held, func(at int64) int { return t.indexOf(at / intervalNs) })
}

// WithoutHeldAtAnyTime returns the Unheld of latencies whose times are unknown.
func WithoutHeldAtAnyTime(h *hist.Histogram, held []Held) Unheld {
	bins := noBinCounts
	for ns, n := range h.All() {
		bins.addN(binOf(ns), uint64(n))
	}
	var all packedIntervals
	bins.flushTo(&all)
	return withoutHeld([]packedSum{all.packed}, held, func(int64) int { return 0 })
}

func withoutHeld(intervals []packedSum, held []Held, indexAt func(int64) int) Unheld {
	all := latencyBins{}
	for _, bins := range intervals {
		all.add(bins)
	}
	const medianPerMille = 500
	type place struct{ interval, bin int32 }
	type samples struct {
		place
		count uint64
	}
	rest, fastest, taken := all, all.valueAt(0), map[place]uint64{}
	var fitting []samples
	for _, h := range held {
		fitting = fitting[:0]
		above, upTo := binOf(fastest+h.MinExtra), binOf(h.MaxLatency)
		for i := max(0, indexAt(h.From)); i <= min(len(intervals)-1, indexAt(h.To)); i++ {
			var bins latencyBins
			bins.add(intervals[i])
			for bin := above + 1; bin <= upTo; bin++ {
				if bins[bin] > 0 {
					fitting = append(fitting, samples{place{int32(i), int32(bin)}, bins[bin]})
				}
			}
		}
		slices.SortFunc(fitting, func(a, b samples) int { return int(cmp.Or(b.bin-a.bin, a.interval-b.interval)) })
		for _, s := range fitting {
			if n := min(h.Count, s.count-taken[s.place]); n > 0 {
				taken[s.place] += n
				rest[s.bin] -= n
				h.Count -= n
			}
		}
	}
	rest[binOf(rest.valueAt(medianPerMille))] += all.sampleCount() - rest.sampleCount()
	return Unheld{all: &all, rest: &rest}
}

// ShareOf returns the fraction by which the p/1000 quantile would be lower if no message had been held.
func (u Unheld) ShareOf(p int64) float64 {
	with, without := u.all.valueAt(p), u.rest.valueAt(p)
	if without >= with {
		return 0
	}
	return float64(with-without) / float64(with)
}

// valueAt is perMille for any number of samples: 0 gives the minimum and 1000 the maximum. It returns 0 without samples.
func (b *latencyBins) valueAt(p int64) int64 {
	const scale = 1000
	rank := max(1, (b.sampleCount()*uint64(p)+scale-1)/scale)
	var seen uint64
	for bin := range binCount {
		if seen += b[bin]; seen >= rank {
			return binValue(bin)
		}
	}
	return 0
}
