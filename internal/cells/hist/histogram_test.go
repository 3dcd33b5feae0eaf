package hist

import (
	"math"
	"math/rand/v2"
	"testing"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"felix/internal/runrecord"
)

// BenchmarkMerge merges the five trials of a cell, as analysis aggregate does for every cell: with Merge, and with the
// hdrhistogram library.
func BenchmarkMerge(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	var texts []string
	for range 5 {
		h := hdr.New(hdrLowest, hdrHighest, hdrDigits)
		for range 10_000 { // latencies around 200 us
			if err := h.RecordValue(int64(200e3 * math.Exp(0.4*rng.NormFloat64()))); err != nil {
				b.Fatal(err)
			}
		}
		texts = append(texts, libraryText(b, h))
	}
	b.Run("ours", func(b *testing.B) {
		for b.Loop() {
			var all []*Histogram
			for _, text := range texts {
				all = append(all, Of("run", &runrecord.Distribution{HDR: &text}))
			}
			if _, err := Merge(all); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("library", func(b *testing.B) {
		sum := hdr.New(hdrLowest, hdrHighest, hdrDigits)
		for b.Loop() {
			sum.Reset()
			for _, text := range texts {
				h, err := hdr.Decode([]byte(text))
				if err != nil {
					b.Fatal(err)
				}
				sum.Merge(h)
			}
			sum.ValueAtPercentiles([]float64{50, 90, 99, 99.9})
			libraryText(b, sum)
		}
	})
}
