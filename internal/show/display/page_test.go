package display

import (
	"math"
	"strings"
	"testing"
	"unicode/utf8"
)

// Lines break at Columns and go on beside the label. A page that is no terminal has no colours.
func TestPage(t *testing.T) {
	p := NewPage(&strings.Builder{})
	p.Verdict(Good, "valid", "115 us", "median latency of %d messages", 10000)
	p.Toned(Bad, "INVALID RUN", "%s", strings.Repeat("word ", 30))
	p.Line("file", "%s", strings.Repeat("x", 120)+" and more")
	want := "valid       115 us   median latency of 10000 messages\n" +
		"INVALID RUN " + strings.TrimSpace(strings.Repeat("word ", 17)) + "\n" +
		"            " + strings.TrimSpace(strings.Repeat("word ", 13)) + "\n" +
		"file        " + strings.Repeat("x", 120) + "\n            and more\n"
	if got := p.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	p.Limit(6, "-v shows all")
	if p.String() != want {
		t.Error("a page of 6 lines was shortened to 6")
	}
	p.Limit(3, "-v shows all")
	if got := p.String(); strings.Count(got, "\n") != 2 || !strings.HasSuffix(got, "\n            … and 4 more lines: -v shows all\n") {
		t.Errorf("want no part of the wrapped entry:\n%s", got)
	}
}

// A line of 100 characters fits, even if its characters take several bytes.
func TestPageCountsCharacters(t *testing.T) {
	p := NewPage(nil)
	p.Line("latency", "%s", strings.Repeat("█", Columns-labelWidth-3)+" x")
	if got := p.String(); utf8.RuneCountInString(got) != Columns+1 {
		t.Errorf("%d characters:\n%s", utf8.RuneCountInString(got), got)
	}
}

func TestBlocks(t *testing.T) {
	for _, tt := range []struct {
		values []float64
		want   string
	}{
		{[]float64{0, 1, 4, 8}, " ▁▄█"},
		{[]float64{1000, 1, math.NaN()}, "█▁ "}, // a rare value stays visible
		{[]float64{4, math.Inf(1), 8}, "▄██"},   // this once panicked
		{[]float64{0, 0}, "  "},
		{nil, ""},
	} {
		if got := Blocks(tt.values); got != tt.want {
			t.Errorf("Blocks(%v) = %q, want %q", tt.values, got, tt.want)
		}
	}
}

func TestBar(t *testing.T) {
	for share, want := range map[float64]string{-1: "────", 0: "────", 0.5: "━━──", 1: "━━━━", 7: "━━━━"} {
		if got := Bar(share, 4); got != want {
			t.Errorf("Bar(%v, 4) = %q, want %q", share, got, want)
		}
	}
}

// Without a terminal, only lasting lines are written.
