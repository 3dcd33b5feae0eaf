package workload

import (
	"math/rand/v2"
)

// MixDraw randomly picks the message size of each batch that one publisher sends, in the
// proportions of a PayloadMix. It is not safe for concurrent use.
type MixDraw struct {
	mix    PayloadMix
	random *rand.Rand // nil if the case has no mix
}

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

// Next returns the index of the MixPart to use for the next batch, or 0 if there is no mix.
func (d *MixDraw) Next() int {
	if d.random == nil {
		return 0
	}
	// The parts divide 0 to 100 into ranges: with 95 % and 5 %, a draw below 95 picks the first.
	drawn := 100 * d.random.Float64()
	rangeEnd := 0.0
	for i, part := range d.mix {
		rangeEnd += part.Percent
		if drawn < rangeEnd {
			return i
		}
	}
	return len(d.mix) - 1 // the percentages may add up to slightly less than 100
}
