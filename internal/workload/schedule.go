package workload

import (
	"math"
	"math/rand/v2"
)

// This file divides the work of a benchmark case among its publishers: which streams each publisher writes to, how many
// messages it sends, and when. A case can have several tenants, each with c.Publishers publishers and c.Streams streams.
// Publishers and streams are numbered consecutively: first all of tenant 0, then all of tenant 1, and so on.

// StreamsOf returns the streams that a publisher writes to, round robin. They all belong to the publisher's tenant.
func (c Case) StreamsOf(publisher int) []int {
	tenant := publisher / c.Publishers
	publisher %= c.Publishers // index within the tenant
	firstStream := tenant * c.Streams

	if c.Publishers >= c.Streams { // one stream per publisher; publishers may share a stream
		return []int{firstStream + publisher%c.Streams}
	}
	var streams []int // there are more streams than publishers, so no stream is shared
	for s := publisher; s < c.Streams; s += c.Publishers {
		streams = append(streams, firstStream+s)
	}
	return streams
}

// Share returns how many of total messages a publisher sends. The shares of all publishers add up to total.
//
// Within a tenant, shares differ by at most one message. Across tenants, shares are proportional to the tenants' rates, so
// that all tenants finish at the same time.
func (c Case) Share(total, publisher int) int {
	if len(c.Tenants) > 0 {
		tenant := publisher / c.Publishers
		total = c.cumulativeShare(tenant+1, total) - c.cumulativeShare(tenant, total)
		publisher %= c.Publishers // index within the tenant
	}
	share := total / c.Publishers
	if publisher < total%c.Publishers {
		share++
	}
	return share
}

// cumulativeShare returns how many of total messages the first n tenants send together. Share takes differences of these
// sums, because rounding each tenant's share separately could lose messages.
func (c Case) cumulativeShare(n, total int) int {
	if n == len(c.Tenants) {
		return total
	}
	rate := c.Tenants[:n].rate()
	return int(float64(total) * (rate / c.Rate)) // c.Rate is the rate of all tenants
}

// Schedule generates the send times of a publisher that must keep a given rate. Each send time, or slot, is for one batch
// of messages. A batch that is sent late does not delay the following slots.
type Schedule struct {
	start    int64      // in nanoseconds
	next     float64    // nanoseconds from start to the next slot, before the ramp is applied
	interval float64    // mean nanoseconds between slots, before the ramp is applied
	ramp     Ramp       // doubling time of the rate; 0 = constant rate
	random   *rand.Rand // source of Poisson arrivals; nil if the gaps are constant
}

// NewSchedule returns the schedule of one publisher, beginning at start (in nanoseconds). Equal seeds give equal random
// times.
func (c Case) NewSchedule(publisher int, start int64, seed uint64) *Schedule {
	slotsPerSecond := c.rateOf(publisher) / float64(c.Batch)
	s := &Schedule{start: start, interval: 1e9 / slotsPerSecond, ramp: c.Ramp}
	if c.Arrival == ArrivalPoisson {
		s.random = rand.New(rand.NewPCG(seed, uint64(publisher)))
		s.next = s.gap()
		return s
	}
	// Stagger a tenant's publishers over one interval, so that they do not all send at the same moment.
	s.next = s.interval * float64(publisher%c.Publishers) / float64(c.Publishers)
	return s
}

// Next returns the time of the next slot, in nanoseconds, and advances the schedule.
func (s *Schedule) Next() int64 {
	at := s.start + int64(s.ramp.dueTime(s.next))
	s.next += s.gap()
	return at
}

// gap returns the time from one slot to the next, in nanoseconds.
func (s *Schedule) gap() float64 {
	if s.random == nil {
		return s.interval
	}
	// Poisson arrivals have exponentially distributed gaps. Float64 can return 0 but not 1, so the logarithm of
	// 1-Float64 is finite.
	return -math.Log(1-s.random.Float64()) * s.interval
}
