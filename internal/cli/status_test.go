package cli

import (
	"strings"
	"testing"
)

func TestLiveWithoutTerminal(t *testing.T) {
	var b strings.Builder
	l := NewLive(&b)
	l.Show("measure")
	l.Println("trial 1")
	l.Show("")
	if b.String() != "trial 1\n" || l.Shown() {
		t.Errorf("%q, shown %v", b.String(), l.Shown())
	}
}
