package causes

import (
	"fmt"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Common is the bottleneck of several trials of one case.
type Common struct {
	// Bottleneck is that of the middle one of the trials that have its code.
	runrecord.Bottleneck
	Trials int `json:"trials"` // that have this code
	Of     int `json:"of"`
}

// Among returns what most of some trials name. Each has an entry, which may be nil. The result is unknown if they disagree, and nil
// unless most have a bottleneck at all.
func Among(trials []*runrecord.Bottleneck) *Common {
	byCode, counts, named := map[runrecord.BottleneckCode][]*runrecord.Bottleneck{}, map[runrecord.BottleneckCode]int{}, 0
	for _, b := range trials {
		if b != nil {
			byCode[b.Code], counts[b.Code], named = append(byCode[b.Code], b), counts[b.Code]+1, named+1
		}
	}
	if 2*named <= len(trials) {
		return nil
	}
	codes := phrase.MostFrequentFirst(counts)
	if same := byCode[codes[0]]; 2*len(same) > len(trials) {
		return &Common{Bottleneck: *same[len(same)/2], Trials: len(same), Of: len(trials)}
	}
	parts := phrase.Each(codes, func(code runrecord.BottleneckCode) string { return fmt.Sprintf("%s in %d", code.Name(), counts[code]) })
	return &Common{Of: len(trials), Bottleneck: runrecord.Bottleneck{
		Code: runrecord.BottleneckUnknown, Evidence: fmt.Sprintf("it was %s of %d trials", phrase.List(parts), len(trials)),
	}}
}

// OfAll is Among for records.
func OfAll(records []*runrecord.Record) *Common {
	trials := make([]*runrecord.Bottleneck, len(records))
	for i, r := range records {
		trials[i] = r.Bottleneck
	}
	return Among(trials)
}

// Name returns the cause in words, and in how many trials it was named unless in all. It is "" if c is nil.
func (c *Common) Name() string {
	switch {
	case c == nil:
		return ""
	case c.Trials == c.Of || c.Trials == 0:
		return c.Code.Name()
	}
	return fmt.Sprintf("%s (%d of %d trials)", c.Code.Name(), c.Trials, c.Of)
}

// Lines is like that of a single trial. c may be nil.
func (c *Common) Lines() []string {
	if c == nil {
		return nil
	}
	lines := c.Bottleneck.Lines()
	if c.Of > 1 && c.Trials > 0 {
		lines[0] += fmt.Sprintf(" (%d of %d trials)", c.Trials, c.Of)
	}
	return lines
}
