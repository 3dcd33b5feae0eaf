package workload

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"

	"felix/internal/settings"
)

// PayloadMix lets a benchmark publish messages of several sizes. With `--payload-mix 100:95%,1MiB:5%`, 95 % of the batches
// hold 100-byte messages and 5 % hold 1 MiB messages. An empty mix means that all messages have the size Case.Payload.
type PayloadMix []MixPart

// MixPart is one message size of a mix, with its share of the batches.
type MixPart struct {
	Bytes   int // size of a message
	Percent float64
}

func parseMixPart(s string) (MixPart, error) {
	size, percent, ok := strings.Cut(s, ":")
	percent, isPercent := strings.CutSuffix(percent, "%")
	if !ok || !isPercent {
		return MixPart{}, errors.New("want SIZE:PERCENT%, as 100:95% or 1MiB:5%")
	}
	bytes, err := settings.ParseSize(size)
	if err != nil {
		return MixPart{}, err
	}
	if bytes < StampBytes || bytes > MaxPayload { // every message must have room for the benchmark's header
		return MixPart{}, fmt.Errorf("want messages of %d to %d bytes", StampBytes, MaxPayload)
	}
	share, err := strconv.ParseFloat(percent, 64)
	if err != nil || !(share > 0 && share < 100) { // negated so that NaN is rejected too
		return MixPart{}, errors.New("want a percentage between 0 and 100")
	}
	return MixPart{int(bytes), share}, nil
}

// String returns the text that Set can parse.
func (p MixPart) String() string {
	return shortSize(int64(p.Bytes)) + ":" + strconv.FormatFloat(p.Percent, 'g', -1, 64) + "%"
}

func (m PayloadMix) String() string { return joinList(m) }

// Set parses s and replaces the mix. It requires at least two distinct sizes, whose percentages add up to 100.
func (m *PayloadMix) Set(s string) error {
	parts, err := parseList(nil, s, parseMixPart)
	if err != nil {
		return err
	}
	sum := 0.0
	seen := map[int]bool{}
	for _, p := range parts {
		sum += p.Percent
		if seen[p.Bytes] {
			return fmt.Errorf("%q: the size of %d bytes is given twice", s, p.Bytes)
		}
		seen[p.Bytes] = true
	}
	const tolerance = 1e-9 // floating-point sums are not exact
	switch {
	case len(parts) < 2:
		return fmt.Errorf("%q: want at least two sizes; for one size, set the payload", s)
	case math.Abs(sum-100) > tolerance:
		return fmt.Errorf("%q: the percentages add up to %v %%, want 100 %%", s, sum)
	}
	*m = parts
	return nil
}

// Type returns the format, for the flag's help.
func (m PayloadMix) Type() string { return "SIZE:PERCENT%,…" }

func (m PayloadMix) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

func (m *PayloadMix) UnmarshalText(b []byte) error { return m.Set(string(b)) }

// Mean returns the mean size of a message in bytes, rounded.
func (m PayloadMix) Mean() int {
	sum := 0.0
	for _, p := range m {
		sum += float64(p.Bytes) * p.Percent / 100
	}
	return int(math.Round(sum))
}

// Largest returns the largest size in bytes, or 0 if the mix is empty.
func (m PayloadMix) Largest() int {
	largest := 0
	for _, p := range m {
		largest = max(largest, p.Bytes)
	}
	return largest
}

// PayloadSizes returns the sizes that messages of the resolved case can have, in bytes.
func (c Case) PayloadSizes() []int {
	if len(c.PayloadMix) == 0 {
		return []int{c.MessageBytes()}
	}
	sizes := make([]int, len(c.PayloadMix))
	for i, p := range c.PayloadMix {
		sizes[i] = p.Bytes
	}
	return sizes
}

// LargestMessage returns the size of the largest message of the resolved case, in bytes.
func (c Case) LargestMessage() int { return max(c.MessageBytes(), c.PayloadMix.Largest()) }

// MixDraw randomly picks the message size of each batch that one publisher sends.
type MixDraw struct {
	mix    PayloadMix
	random *rand.Rand // nil if the case has no mix
}

// NewMixDraw returns the MixDraw for one publisher. Its sequence of sizes depends only on the mix, publisher and seed.
func (c Case) NewMixDraw(publisher int, seed uint64) *MixDraw {
	d := &MixDraw{mix: c.PayloadMix}
	if len(d.mix) > 0 {
		// NewSchedule seeds the random send times with (seed, publisher). The extra bit keeps the two sequences independent.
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
	drawn := 100 * d.random.Float64()
	sum := 0.0
	for i, p := range d.mix {
		sum += p.Percent
		if drawn < sum {
			return i
		}
	}
	return len(d.mix) - 1 // the percentages may add up to slightly less than 100
}
