package causes

import (
	"iter"
	"math"

	"felix/internal/judge/stat"
	"felix/internal/machine/waitfor"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// A field is a figure of the samples that adds up over time. It returns nil where the figure is unknown.
type field func(*store.Sample) *int64

func serverCPUNs(s *store.Sample) *int64  { return s.ServerCPUNs }
func clientsCPUNs(s *store.Sample) *int64 { return s.ClientsCPUNs }
func serverWaitNs(s *store.Sample) *int64 { return s.ServerLongestWaitNs }
func throttledNs(s *store.Sample) *int64  { return s.ThrottledNs }
func othersCPUNs(s *store.Sample) *int64  { return s.OthersCPUNs }
func stealNs(s *store.Sample) *int64      { return s.LongestStealNs }
func stoppedNs(s *store.Sample) *int64    { return &s.ServerStoppedNs }

var waitedNs = map[waitfor.Kind]field{
	waitfor.Disk:  func(s *store.Sample) *int64 { return &s.ServerDiskNs },
	waitfor.Sleep: func(s *store.Sample) *int64 { return &s.ServerSleepNs },
	waitfor.Lock:  func(s *store.Sample) *int64 { return &s.ServerLockNs },
}

// lostPackets returns what the link has dropped or what the senders have missed, whichever is more.
func lostPackets(s *store.Sample) *int64 {
	if s.LostPackets == nil || optional.OrZero(s.LinkDropped) > *s.LostPackets {
		return s.LinkDropped
	}
	return s.LostPackets
}

// sum adds up a field over a span. A sample at its edge counts in part.
func (o *Observed) sum(f field, span Span) (amount float64) {
	samples := o.During(span)
	for i := range samples {
		s := &samples[i]
		amount += float64(optional.OrZero(f(s))) * ratio(span.Overlap(SpanOf(s)), s.Ns)
	}
	return amount
}

// always is longer than any run, and leaves room for arithmetic.
var always = Span{math.MinInt64 / 4, math.MaxInt64 / 4}

// counter is a field with its usual amount per ns.
type counter struct {
	field       field
	known       bool // there are calm samples that have the field
	usual, mean float64
	noise       float64 // by how much one sample in ten exceeds usual
}

func newCounter(f field, calm iter.Seq[*store.Sample]) counter {
	c := counter{field: f}
	var rates []float64
	for s := range calm {
		if amount := f(s); amount != nil {
			rates = append(rates, ratio(*amount, s.Ns))
			c.mean += rates[len(rates)-1]
		}
	}
	if c.known = len(rates) > 0; c.known {
		c.mean /= float64(len(rates))
		c.usual = stat.Median(rates)
		c.noise = stat.Percentile(rates, 90) - c.usual
	}
	return c
}

// reading is what a counter has counted in a stretch. Only a stall is compared with the usual: for any other stretch, that is 0.
type reading struct {
	known            bool // the samples cover the stretch, and the usual is known
	amount           float64
	length           float64 // of the samples
	usual, usualMean float64 // per ns
	excess           float64 // beyond the usual; it is negative if the amount is lower
	noise            float64 // of excess
	// rate is the amount per ns within the stretch. It comes from the samples that lie inside if there are any. Otherwise it is an
	// estimate, which takes the time around the stretch for usual.
	rate   float64
	inside bool
}

// blurs reports whether a sample joins so much time that its figures say little of a stretch.
func blurs(sample *store.Sample, s Span) bool {
	const alwaysSharp = 500 * ms
	return sample.Joined && sample.Ns > max(alwaysSharp, s.Length()/2)
}

func (c *counter) read(o *Observed, s Span) (r reading) {
	samples := o.During(s)
	var covered, blurred, amountInside, lengthInside int64
	for i := range samples {
		sample := &samples[i]
		amount := c.field(sample)
		if amount == nil {
			return reading{}
		}
		overlap := s.Overlap(SpanOf(sample))
		if covered += overlap; blurs(sample, s) {
			if *amount != 0 { // otherwise it was 0 at every moment
				blurred += overlap
			}
			r.amount, r.length = r.amount+float64(*amount)*ratio(overlap, sample.Ns), r.length+float64(overlap)
			continue
		}
		r.amount, r.length = r.amount+float64(*amount), r.length+float64(sample.Ns)
		if s.Contains(SpanOf(sample)) {
			amountInside, lengthInside = amountInside+*amount, lengthInside+sample.Ns
		}
	}
	if !c.known || covered == 0 || covered < s.Length()*3/4 || blurred > s.Length()/2 {
		return reading{}
	}
	r.known, r.usual, r.usualMean = true, c.usual, c.mean
	r.excess = r.amount - c.usual*r.length
	r.noise = c.noise * r.length / math.Sqrt(float64(len(samples)))
	r.rate = max(0, c.usual+r.excess/float64(s.Length()))
	if r.inside = lengthInside > 0; r.inside {
		r.rate = ratio(amountInside, lengthInside)
	}
	return r
}

// meanRate returns the amount per ns of all the samples.
func (r reading) meanRate() float64 { return r.amount / max(1, r.length) }

// excessNs returns the excess for a record, or nil if it is unknown.
func (r reading) excessNs() *int64 {
	if !r.known {
		return nil
	}
	return new(int64(max(0, r.excess)))
}
