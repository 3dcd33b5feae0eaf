package display

import "slices"

// Weight tells how readily Limit cuts an entry of a Page.
type Weight int

const (
	Detail    Weight = iota - 1 // goes first
	Ordinary                    // the default
	Essential                   // decides the result
	Vital                       // the result itself, and what speaks against it
)

// entrySpan locates the lines into which one entry was wrapped.
type entrySpan struct {
	first, lines int
	weight       Weight
}

// Weigh calls the functions, and gives a weight to all that they add to p.
func (p *Page) Weigh(w Weight, adders ...func()) {
	outer := p.weight
	p.weight = w
	for _, add := range adders {
		add()
	}
	p.weight = outer
}

// Limit cuts whole entries until the page has n lines, the lightest and then the latest first, but never the first. The last line gives the number of
// missing lines, followed by hint, which should tell the user how to see them. A narrow terminal gets more lines, so that it
// shows no less.
func (p *Page) Limit(n int, hint string) {
	excess := len(p.lines) - n - p.extra
	if excess <= 0 {
		return
	}
	cut := map[int]bool{}
	for _, weight := range []Weight{Detail, Ordinary, Essential, Vital} {
		for _, e := range slices.Backward(p.entries) {
			if e.weight == weight && e.first > 0 && len(cut) <= excess { // the note takes a line too
				for i := range e.lines {
					cut[e.first+i] = true
				}
			}
		}
	}
	if len(cut) <= 1 {
		return
	}
	var kept []string
	for i, line := range p.lines {
		if !cut[i] {
			kept = append(kept, line)
		}
	}
	p.lines, p.entries = kept, nil
	p.Line("", "… and %d more lines: %s", len(cut), hint)
}
