package display_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"felix/internal/show/display"
	"felix/internal/testkit/displaytest"
	_ "felix/internal/testkit/hermetic"
)

func TestWidthOfAPipe(t *testing.T) {
	for _, tt := range []struct {
		columns string
		want    int
	}{{"80", 80}, {"160", 160}, {"3", 60}, {"99999999", 1000}, {"0", 100}, {"-80", 100}, {"wide", 100}, {"", 100}} {
		t.Setenv("COLUMNS", tt.columns)
		if display.FitTo(io.Discard); display.Width() != tt.want {
			t.Errorf("COLUMNS=%s: %d columns, want %d", tt.columns, display.Width(), tt.want)
		}
	}
}

func TestWordWiderThanItsColumnStaysWhole(t *testing.T) {
	got := display.Wrap("label abcdefgh ij", 10, "      ")
	if want := []string{"label", "  abcdefgh", "      ij"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNarrowPageShowsNoLess(t *testing.T) {
	layOut := func() string {
		p := display.NewPage(io.Discard)
		for range 3 {
			p.Line("label", "%s", strings.Repeat("word ", 16))
		}
		p.Limit(3, "use -v")
		return p.String()
	}
	displaytest.WantFit(t, 80, layOut)
	if text := displaytest.At(t, 80, layOut); strings.Count(text, "word") != 3*16 {
		t.Errorf("words are missing:\n%s", text)
	}
}
