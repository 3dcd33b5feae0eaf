package table

import (
	"slices"

	"felix/internal/judge/bycase"
)

const bottleneckHead = "bottleneck"

func (s *section) bottleneckText(c *bycase.MeasuredCase) string {
	if b := c.Bottleneck(); b != nil && !s.unexplained[c.ID] {
		return string(b.Code)
	}
	return noLevel
}

// bottleneckColumns returns a column if the cases differ in their bottleneck.
func (s *section) bottleneckColumns() []column {
	first := s.bottleneckText(&s.cases[0])
	if !slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return s.bottleneckText(&c) != first }) {
		return nil
	}
	return []column{{head: bottleneckHead, left: true, text: s.bottleneckText}}
}

// bottleneckNotes returns a note if all cases have the same bottleneck.
func (s *section) bottleneckNotes() []string {
	switch b := s.cases[0].Bottleneck(); {
	case b == nil || s.unexplained[s.cases[0].ID] || s.bottleneckColumns() != nil:
		return nil
	case len(s.cases) == 1:
		return []string{bottleneckHead + ": " + b.Lines()[0]}
	default:
		return []string{bottleneckHead + " of every case: " + b.Code.Name()}
	}
}
