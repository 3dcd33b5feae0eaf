package summary

import (
	"felix/internal/machine/cputime"
	"felix/internal/show/markup"
	"felix/internal/small/phrase"
)

// topFunctions adds the functions that take most of the server's CPU time.
func (s *summary) topFunctions() {
	const nameWidth = 76
	top := s.run.TopFunctions
	if top == nil {
		return
	}
	s.Line("profile", "top functions of the server, by CPU time; %s", cputime.Size(top.Samples))
	for _, f := range top.Functions {
		s.Line("", "%-6s  %s", cputime.Percent(f.Share, top.Samples), phrase.Cut(markup.Clean(phrase.Function(f.Name)), nameWidth))
	}
	switch {
	case len(top.Functions) == 0:
		s.Line("", "%s; raise --duration or the load", cputime.Unranked)
	case top.Samples < cputime.EnoughSamples:
		s.Line("", "functions with fewer than %d samples get no rank; raise --duration or the load", cputime.RankedSamples)
	}
}
