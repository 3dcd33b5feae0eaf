package chart

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/workload"
)

// cellSet is a set of benchmark results. It decides which of them belong in the same picture, and
// which parameter goes on the x axis.
//
// Each cell holds the results for one combination of parameters. The parameters are called factors,
// and their values levels: in "payload=256 batch=64", the factor payload has the level 256. The cells
// of one picture differ only in the factor on the x axis and, optionally, in a second factor that
// gets one line per level.
type cellSet struct {
	cells   []cell
	levels  map[string][]string // distinct levels per factor; "" stands for cells that lack the factor
	varies  []string            // factors with more than one level, in order of first appearance
	xFactor string              // factor on the x axis
}

// newCellSet collects the factors and levels of the cells, and chooses the factor for the x axis.
func newCellSet(list []cell) *cellSet {
	s := &cellSet{cells: list, levels: map[string][]string{}}
	for _, name := range factorNames(list) {
		s.levels[name] = levelsOfFactor(list, name)
		if len(s.levels[name]) > 1 {
			s.varies = append(s.varies, name)
		}
	}
	s.xFactor = s.chooseX()
	if s.xFactor == rateFactor {
		s.cells = withoutRateInShape(list)
	}
	return s
}

// factorNames returns the factors that any of the cells has, in order of first appearance.
func factorNames(list []cell) []string {
	var names []string
	for _, c := range list {
		for _, f := range c.factors {
			if !slices.Contains(names, f.name) {
				names = append(names, f.name)
			}
		}
	}
	return names
}

// levelsOfFactor returns the distinct levels of the named factor, in order of first appearance.
func levelsOfFactor(list []cell, name string) []string {
	var levels []string
	for _, c := range list {
		if level := c.level(name); !slices.Contains(levels, level) {
			levels = append(levels, level)
		}
	}
	return levels
}

// severalRatesLoad describes the load in a picture that shows several fixed rates.
const severalRatesLoad = "open loops"

// withoutRateInShape returns a copy of list for pictures that show several rates. The description of
// a fixed-rate (open loop) load normally names its rate; in the copy it does not.
func withoutRateInShape(list []cell) []cell {
	out := slices.Clone(list)
	for i := range out {
		if out[i].Case.Load == workload.LoadOpen {
			out[i].shape.Load = severalRatesLoad
		}
	}
	return out
}

// chooseX returns the factor for the x axis: payload if it varies, otherwise the varying numeric factor with the most
// levels. If there is no such factor, it falls back to payload.
func (s *cellSet) chooseX() string {
	if slices.Contains(s.varies, payloadFactor) {
		return payloadFactor
	}
	best := payloadFactor
	for _, name := range s.varies {
		if s.numeric(name) && len(s.levels[name]) > len(s.levels[best]) {
			best = name
		}
	}
	return best
}

// lineFactor returns the factor that gets one line per level, or "" if no factor is suitable. Among
// the varying factors other than s.xFactor, it picks the one with the most levels, up to MostLines.
func (s *cellSet) lineFactor() string {
	best := ""
	for _, name := range s.varies {
		n := len(s.levels[name])
		if name == s.xFactor || n > MostLines {
			continue
		}
		if best == "" || n > len(s.levels[best]) {
			best = name
		}
	}
	return best
}

// numeric reports whether every level of the factor is a finite, non-negative number. It is false if any cell lacks the
// factor.
func (s *cellSet) numeric(name string) bool {
	for _, level := range s.levels[name] {
		v, err := strconv.ParseFloat(level, 64)
		if err != nil || v < 0 || math.IsInf(v, 0) {
			return false
		}
	}
	return true
}

// xOf returns the cell's value on the x axis.
func (s *cellSet) xOf(c cell) float64 {
	if s.xFactor == payloadFactor {
		return float64(c.Case.Payload)
	}
	v, _ := strconv.ParseFloat(c.level(s.xFactor), 64) // cannot fail: chooseX picks only numeric factors
	return v
}

func (s *cellSet) xUnit() Unit {
	if s.xFactor == payloadFactor {
		return Bytes
	}
	return Count
}

// source returns the footer that names the session, commit and host. If the cells come from different commits or hosts, it
// names only the session.
func (s *cellSet) source() string {
	first := s.cells[0].source
	for _, c := range s.cells {
		if c.source != first {
			session, _, _ := strings.Cut(first, " · ") // the session comes first; see SourceOf
			return session + " · several builds or hosts"
		}
	}
	return first
}

// group holds the cells of one picture.
type group struct {
	caption string // factors that the cells share, such as "batch=64 fanout=4"
	cells   []cell
}

// groups divides the cells for which include returns true into one group per picture. The cells of a
// group may differ in the factors listed in mayDiffer. They agree in every other factor, in their
// source, and in the string that extraKey returns for them.
//
// For example, if mayDiffer is payload, then "payload=64 batch=1" and "payload=256 batch=1" form a
// group with the caption "batch=1", and "payload=64 batch=8" starts another.
func (s *cellSet) groups(include func(cell) bool, extraKey func(cell) string, mayDiffer ...string) []*group {
	type groupKey struct{ caption, source, extra string }
	var out []*group
	byKey := map[groupKey]*group{}
	for _, c := range s.cells {
		if !include(c) {
			continue
		}
		key := groupKey{caption: c.text(mayDiffer...), source: c.source, extra: extraKey(c)}
		grp := byKey[key]
		if grp == nil {
			grp = &group{caption: key.caption}
			byKey[key] = grp
			out = append(out, grp)
		}
		grp.cells = append(grp.cells, c)
	}
	return out
}
