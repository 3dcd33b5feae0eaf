package session

import (
	"bytes"
	"strings"
	"testing"
)

func TestLastLine(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"", ""},
		{"\n\n", ""},
		{"a\nb\n", "b"},
		{"a\nb", "b"},
		{"a\nb\r\n\n  \n", "b"},
		{strings.Repeat("x", maxRecordLine+1) + "\nb\n", "b"},
		{"b\n" + strings.Repeat("x", maxRecordLine+1), "b"},
	} {
		var l lastLine
		_, _ = l.Write([]byte(tt.text))
		if got := string(l.Line()); got != tt.want {
			t.Errorf("last line of %.20q: %.20q, want %q", tt.text, got, tt.want)
		}
	}
}

// The last line does not depend on how the output is split into writes.
func FuzzLastLine(f *testing.F) {
	f.Add("a\nb\n", 1)
	f.Add("{}\r\n\nx", 3)
	f.Fuzz(func(t *testing.T, text string, step int) {
		var whole, cut lastLine
		_, _ = whole.Write([]byte(text))
		for rest := []byte(text); len(rest) > 0; {
			n := min(max(1, step), len(rest))
			_, _ = cut.Write(rest[:n])
			rest = rest[n:]
		}
		if a, b := whole.Line(), cut.Line(); !bytes.Equal(a, b) {
			t.Errorf("%q in one piece, %q in steps of %d", a, b, step)
		}
	})
}
