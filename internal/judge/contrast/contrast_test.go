package contrast_test

import (
	"math"
	"testing"

	"felix/internal/judge/contrast"
)

func TestTexts(t *testing.T) {
	lower := contrast.Within(0.646, 0.608, 0.69)
	for _, tt := range [][2]string{
		{lower.String(), "35.4 % lower [31.0, 39.2]"},
		{lower.Percent() + " " + lower.Interval(), "-35.4 % [-39.2, -31.0]"},
		{lower.Span(), "-39.2 % to -31.0 %"},
		{contrast.Within(1.009, 0.96, 1.07).String(), "0.9 % higher [4.0 lower, 7.0 higher]"},
		{contrast.Within(1, 0.99999, 1).String(), "0.0 % higher [0.0, 0.0]"},
		{contrast.By(124.0).String(), "12300 % higher"},
		{contrast.By(math.NaN()).String(), "not known"},
	} {
		if tt[0] != tt[1] {
			t.Errorf("got %q, want %q", tt[0], tt[1])
		}
	}
}

func TestDirection(t *testing.T) {
	for change, want := range map[contrast.Change]contrast.Finding{
		{Ratio: 0.98, Low: 0.97, High: 0.99}:                                  contrast.Unclear,
		{Ratio: 0.8, Significant: true}:                                       contrast.Better,
		{Ratio: 1.2, Significant: true}:                                       contrast.Worse,
		{Ratio: 0.8, Significant: true, HigherIsBetter: true}:                 contrast.Worse,
		{Ratio: 1.2, Significant: true, HigherIsBetter: true}:                 contrast.Better,
		{Ratio: math.NaN(), Significant: true}:                                contrast.Unclear,
		{Ratio: 0.98, Low: 0.96, High: 1.01, Margin: 0.05}:                    contrast.Same,
		{Ratio: 0.98, Low: 0.95, High: 1.01, Margin: 0.05}:                    contrast.Unclear,
		{Ratio: 1.02, Low: 1.01, High: 1.03, Margin: 0.05, Significant: true}: contrast.Worse,
	} {
		if got := change.Finding(); got != want {
			t.Errorf("%#v is %s, want %s", change, got, want)
		}
	}
}
