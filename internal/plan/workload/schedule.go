package workload

import (
	"cmp"
	"math"
	"math/rand/v2"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/quantity"
)

// This file divides the work of a benchmark case among its publishers: which streams each publisher
// writes to, how many messages it sends, and when.
//
// A case can have several tenants, each with c.Publishers publishers and c.Streams streams. Both are
// numbered consecutively: with 3 publishers per tenant, publisher 4 has index 1 in tenant 1.

func (c Case) tenantOfPublisher(publisher int) int { return publisher / c.Publishers }
func (c Case) indexInTenant(publisher int) int     { return publisher % c.Publishers }

// StreamsOf returns the streams that a publisher writes to. A tenant's streams are dealt out to its
// publishers round robin:
//
//	3 publishers, 2 streams: [0] [1] [0]
//	2 publishers, 5 streams: [0 2 4] [1 3]
func (c Case) StreamsOf(publisher int) []int {
	firstStream := c.tenantOfPublisher(publisher) * c.Streams
	index := c.indexInTenant(publisher)

	if c.Publishers >= c.Streams { // one stream per publisher; publishers may share a stream
		return []int{firstStream + index%c.Streams}
	}
	var streams []int // there are more streams than publishers, so no stream is shared
	for s := index; s < c.Streams; s += c.Publishers {
		streams = append(streams, firstStream+s)
	}
	return streams
}

// Share returns how many of total messages a publisher sends. The shares of all publishers add up
// to total. Within a tenant, they differ by at most one message.
func (c Case) Share(total, publisher int) int {
	tenantTotal := c.tenantShare(total, c.tenantOfPublisher(publisher))
	share := tenantTotal / c.Publishers
	leftOver := tenantTotal % c.Publishers
	if c.indexInTenant(publisher) < leftOver {
		share++
	}
	return share
}

// tenantShare returns how many of total messages a tenant sends. The shares are proportional to the
// tenants' rates, so that all tenants finish at the same time.
func (c Case) tenantShare(total, tenant int) int {
	if len(c.Tenants) == 0 {
		return total
	}
	// Rounding each share separately could lose messages. Differences of running totals cannot.
	return c.shareOfFirstTenants(total, tenant+1) - c.shareOfFirstTenants(total, tenant)
}

// shareOfFirstTenants returns how many of total messages the first n tenants send together.
func (c Case) shareOfFirstTenants(total, n int) int {
	if n == len(c.Tenants) {
		return total
	}
	fraction := c.Tenants[:n].totalRate() / c.Rate // c.Rate is the rate of all tenants
	return int(float64(total) * fraction)
}

// PublisherPools returns among how many of Felix's publisher pools the connections of a tenant are divided. With a connection
// for each publisher, these are separate clients, as on every other system. Otherwise all share one pool.
func (c Case) PublisherPools() int {
	if c.PubConns == c.Publishers && c.Sharding == ShardingHashStream {
		return max(1, c.Publishers)
	}
	return 1
}

// QUICStreamsPerConn returns how many QUIC streams each publishing connection of a tenant uses, if logical streams are
// spread evenly over QUIC streams, and QUIC streams evenly over connections. An uneven spread makes the send window smaller.
func (c Case) QUICStreamsPerConn() []int {
	streamsInUse := c.PubConns * c.PubStreamsPerConn
	if c.Sharding == ShardingHashStream { // each logical stream stays on one QUIC stream of a pool
		streamsInUse = min(streamsInUse, max(c.Streams, c.PublisherPools()))
	}
	streamsPerConn := make([]int, c.PubConns)
	for i := range streamsInUse {
		streamsPerConn[i%len(streamsPerConn)]++
	}
	return streamsPerConn
}

// Schedule generates the send times of a publisher that must keep a given rate. Each send time, or
// slot, is for one batch of messages. A batch that is sent late does not delay the following slots.
type Schedule struct {
	start  int64      // in nanoseconds
	shape  Shape      // of the load of the publisher's tenant
	random *rand.Rand // source of Poisson arrivals; nil if the gaps are constant

	// These count the messages of all publishers of the tenant, which the shape turns into times.
	next     float64 // before the next slot
	interval float64 // the mean between two slots
	dither   float64 // the most by which Dither delays a slot
}

const nanoseconds = evenRate(time.Second) // the shape in which one unit is due each nanosecond

// NewSchedule returns the schedule of one publisher, beginning at start, in nanoseconds. Equal seeds
// give equal random times.
func (c Case) NewSchedule(publisher int, start int64, seed uint64) *Schedule {
	s := &Schedule{start: start, shape: c.Shape(), interval: float64(c.Batch * c.Publishers)}
	if len(c.Tenants) > 0 {
		s.shape = evenRate(c.Tenants[c.tenantOfPublisher(publisher)].Rate)
	}
	if rate, even := s.shape.(evenRate); even { // it can count in nanoseconds, which need no conversion
		s.shape, s.interval = nanoseconds, float64(time.Second)/(float64(rate)/float64(c.Publishers)/float64(c.Batch))
	}
	if c.Arrival == ArrivalPoisson {
		s.random = rand.New(rand.NewPCG(seed, uint64(publisher)))
		s.next = s.gap()
		return s
	}
	// Stagger a tenant's publishers over one interval, so that they do not all send at once.
	s.next = s.interval * float64(c.indexInTenant(publisher)) / float64(c.Publishers)
	return s
}

// Next returns the time of the next slot, in nanoseconds, and advances the schedule.
func (s *Schedule) Next() int64 {
	slot := s.next + s.delay()
	s.next += s.gap()
	if s.shape == nanoseconds {
		return s.start + int64(slot)
	}
	return s.start + int64(s.shape.dueTime(slot))
}

// Dither keeps a constant rate out of step with the kernel's tick, by making its gaps up to 2 % longer and shorter in turn.
// Go's CPU profiler samples only at a tick. At 5000 messages a second, each tick of 4 ms would find the server at the same
// point between two messages, so that a profile has all of its samples in one place, or none at all.
func Dither(s *Schedule) {
	const longestTick = 10 * time.Millisecond
	if s.random == nil {
		whole := cmp.Or(s.shape.Cycle(), longestTick)
		s.dither = min(s.interval, s.shape.offeredBy(whole)*longestTick.Seconds()/whole.Seconds())
	}
}

// delay returns by how much Dither delays the next slot. It sweeps evenly from 0 to s.dither and back.
func (s *Schedule) delay() float64 {
	const slotsPerSweep = 32 * math.Phi // irrational, so that the sweeps are in step with nothing
	if s.dither == 0 {
		return 0
	}
	return s.dither * math.Abs(math.Remainder(s.next/s.interval/slotsPerSweep, 2))
}

// gap returns the messages from one slot to the next.
func (s *Schedule) gap() float64 {
	if s.random == nil {
		return s.interval
	}
	// Poisson arrivals have exponentially distributed gaps. Float64 can return 0 but not 1, so
	// the logarithm of 1-Float64 is finite.
	return -math.Log(1-s.random.Float64()) * s.interval
}

// Ramp is the doubling time of an exponentially growing publish rate. With a Ramp of 1s, a rate of
// 1000 messages/s becomes 2000 after one second and 4000 after two. 0 means a constant rate.
//
// Publishers follow this schedule whether or not the system keeps up, so a run of a few seconds
// finds the highest rate that the system can sustain.
type Ramp time.Duration

// Case.Resolve checks these limits.
const (
	minRamp = 100 * time.Millisecond
	maxRamp = time.Minute
)

// String returns the doubling time, or "" for a constant rate.
func (r Ramp) String() string {
	if r == 0 {
		return ""
	}
	return levels.ShortDuration(time.Duration(r))
}

// Set parses a positive duration.
func (r *Ramp) Set(s string) error {
	d, err := quantity.ParseDuration(s)
	if err != nil || d <= 0 {
		return levels.Want(err, "the time in which the rate doubles, such as 1s")
	}
	*r = Ramp(d)
	return nil
}

// Type returns the format, for the flag's help.
func (r Ramp) Type() string { return "duration" }

func (r Ramp) MarshalText() ([]byte, error)     { return []byte(r.String()), nil }
func (r *Ramp) UnmarshalText(text []byte) error { return r.Set(string(text)) }

// NewMixDraw returns the MixDraw for one publisher. Its sequence of sizes depends only on the mix,
// publisher and seed.
func (c Case) NewMixDraw(publisher int, seed uint64) *MixDraw {
	d := &MixDraw{mix: c.PayloadMix}
	if len(d.mix) > 0 {
		// The publisher's random send times are seeded with (seed, publisher). The extra bit keeps
		// the sizes independent of those times.
		const mixSeedBit = 1 << 32
		d.random = rand.New(rand.NewPCG(seed, mixSeedBit|uint64(publisher)))
	}
	return d
}
