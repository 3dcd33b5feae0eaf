package verdict_test

import (
	"testing"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

func TestMarginAndPValueText(t *testing.T) {
	for _, tt := range []struct{ got, want string }{
		{verdict.MarginText(runrecord.P50, 0.05), "5.0 % higher"},
		{verdict.MarginText(runrecord.DeliveredBytesPerSec, 0.547), "35.4 % lower"},
		{verdict.PValueText(9.5e-7), "<0.0001"},
		{verdict.PValueText(0.00098), "0.00098"},
	} {
		if tt.got != tt.want {
			t.Errorf("got %q, want %q", tt.got, tt.want)
		}
	}
}
