package cli

import (
	"math"
	"strings"
)

// Blocks draws values as a sparkline: a one-line bar chart with one Unicode block character per value. The bars are scaled so
// that the largest value has the full height. Zero, negative and unknown (NaN) values are drawn as spaces.
func Blocks(values []float64) string {
	const heights = "▁▂▃▄▅▆▇█"
	blocks := []rune(heights)
	maxValue := 0.0
	for _, v := range values {
		if v > maxValue && !math.IsInf(v, 0) {
			maxValue = v
		}
	}
	var b strings.Builder
	for _, v := range values {
		if v <= 0 || math.IsNaN(v) {
			b.WriteByte(' ')
			continue
		}
		share := min(v/maxValue, 1)                            // v may be infinite
		height := int(math.Ceil(share * float64(len(blocks)))) // at least 1, so that small values stay visible
		b.WriteRune(blocks[height-1])
	}
	return b.String()
}

// Bar draws a progress bar of length characters. The share is the completed fraction, and is clamped to [0, 1].
func Bar(share float64, length int) string {
	filled := int(min(max(share, 0), 1) * float64(length))
	return strings.Repeat("━", filled) + strings.Repeat("─", length-filled)
}
