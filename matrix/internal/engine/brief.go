package engine

import (
	"strings"
	"unicode/utf8"

	"felix/internal/small/phrase"
)

// keepingDifference shortens what two texts begin with, so that the words in which they differ fit into width.
func keepingDifference(a, b string, width int) (shortA, shortB string) {
	const leastStart = 20
	x, y := strings.Fields(a), strings.Fields(b)
	same, sameEnd := 0, 0
	for same < min(len(x), len(y)) && x[same] == y[same] {
		same++
	}
	for same+sameEnd < min(len(x), len(y)) && x[len(x)-1-sameEnd] == y[len(y)-1-sameEnd] {
		sameEnd++
	}
	if same > 0 && strings.HasPrefix(x[same-1], "-") { // a value needs its flag
		same--
	}
	own := func(words []string) int {
		return utf8.RuneCountInString(" " + strings.Join(words[same:len(words)-sameEnd], " "))
	}
	room := width - max(own(x), own(y)) - min(sameEnd, 1) // the last is for the sign that the rest is cut
	start := phrase.Cut(strings.Join(x[:same], " "), max(leastStart, room))
	join := func(words []string) string { return strings.TrimSpace(start + " " + strings.Join(words[same:], " ")) }
	return join(x), join(y)
}
