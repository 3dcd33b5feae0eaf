package phrase_test

import (
	"testing"

	"felix/internal/small/phrase"
)

func TestLowRatesKeepTheirDecimals(t *testing.T) {
	for v, want := range map[float64]string{1.66: "1.66", 0.25: "0.25", 2: "2", 0: "0", 16.6: "17"} {
		if got := phrase.Thousands(v); got != want {
			t.Errorf("%v: %q, want %q", v, got, want)
		}
	}
}
