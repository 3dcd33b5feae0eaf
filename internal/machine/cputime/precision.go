package cputime

import (
	"fmt"
	"math"
)

const (
	// EnoughSamples is the size of a profile that tells each share to 3 percentage points, with 95 % confidence.
	EnoughSamples = 1000
	// RankedSamples is the least with which a function gets a rank. Chance alone moves such a count by a quarter.
	RankedSamples = 16
)

// Percent formats a share of a profile with so many samples, in steps of about its standard error: "35 %", "<1 %", "12.4 %".
func Percent(share float64, samples int64) string {
	step, decimals := 1.0, 0
	switch {
	case samples < 250:
		step = 5
	case samples >= 100_000:
		step, decimals = 0.1, 1
	}
	rounded := step * math.Round(100*share/step)
	if rounded == 0 && share > 0 {
		return fmt.Sprintf("<%.*f %%", decimals, step)
	}
	return fmt.Sprintf("%.*f %%", decimals, rounded)
}

// Size describes the size of a profile, with the most by which sampling moves a share in 95 % of all profiles:
// "n=1104 samples, shares within 3 points".
func Size(samples int64) string {
	if samples < RankedSamples {
		return fmt.Sprintf("n=%d samples", samples)
	}
	const worstCase = 1.96 * 50 // for a share of one half
	points := worstCase / math.Sqrt(float64(samples))
	if points < 1.5 {
		return fmt.Sprintf("n=%d samples, shares within %.1f points", samples, max(0.1, points))
	}
	return fmt.Sprintf("n=%d samples, shares within %.0f points", samples, points)
}

// Ranks reports whether a function with this share of a profile gets a rank. Older records also list those that do not.
func Ranks(share float64, samples int64) bool {
	return math.Round(share*float64(samples)) >= RankedSamples
}

// Unranked says why a profile has no top functions.
var Unranked = fmt.Sprintf("no function has the %d samples that a rank needs", RankedSamples)
