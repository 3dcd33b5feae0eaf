package chart

import (
	"math"
	"slices"
	"strconv"

	"felix/internal/workload"
)

// sorter decides which benchmark results belong in the same picture, and which parameter goes on the x axis.
//
// Each cell holds the results for one combination of parameters. The parameters are called factors, and their values
// levels: in "payload=256 batch=64", the factor payload has the level 256. The cells of one picture differ only in the
// factor on the x axis and, optionally, in a second factor that gets one line per level.
type sorter struct {
	cells  []cell
	levels map[string][]string // distinct levels per factor; "" stands for cells that lack the factor
	varies []string            // factors with more than one level, in order of first appearance
	x      string              // factor on the x axis
}

// newSorter collects the factors and levels of the cells, and chooses the factor for the x axis.
func newSorter(cells []cell) *sorter {
	s := &sorter{cells: cells, levels: map[string][]string{}}
	var factors []string
	for _, c := range cells {
		for _, f := range c.factors {
			if !slices.Contains(factors, f.name) {
				factors = append(factors, f.name)
			}
		}
	}
	for _, name := range factors {
		for _, c := range cells {
			if level := c.level(name); !slices.Contains(s.levels[name], level) {
				s.levels[name] = append(s.levels[name], level)
			}
		}
		if len(s.levels[name]) > 1 {
			s.varies = append(s.varies, name)
		}
	}
	s.x = s.chooseX()
	if s.x == rateFactor {
		// The load description of a fixed-rate (open loop) cell includes its rate. With the rate on the x axis, one
		// picture shows several rates, so its cells need a description without the rate.
		s.cells = slices.Clone(cells)
		for i := range s.cells {
			if s.cells[i].Case.Load == workload.LoadOpen {
				s.cells[i].shape.Load = "open loops"
			}
		}
	}
	return s
}

// chooseX returns the factor for the x axis: payload if it varies, otherwise the varying numeric factor with the most
// levels. If there is no such factor, it falls back to payload.
func (s *sorter) chooseX() string {
	x := payloadFactor
	for _, name := range s.varies {
		if name == payloadFactor {
			return name
		}
		if len(s.levels[name]) > len(s.levels[x]) && s.numeric(name) {
			x = name
		}
	}
	return x
}

// numeric reports whether every level of the factor is a finite, non-negative number. It is false if any cell lacks the
// factor.
func (s *sorter) numeric(name string) bool {
	for _, level := range s.levels[name] {
		if v, err := strconv.ParseFloat(level, 64); err != nil || v < 0 || math.IsInf(v, 0) {
			return false
		}
	}
	return true
}

// xOf returns the cell's value on the x axis.
func (s *sorter) xOf(c cell) float64 {
	if s.x == payloadFactor {
		return float64(c.Case.Payload)
	}
	v, _ := strconv.ParseFloat(c.level(s.x), 64) // cannot fail: chooseX picks only numeric factors
	return v
}

func (s *sorter) xUnit() Unit {
	if s.x == payloadFactor {
		return Bytes
	}
	return Count
}

// group holds the cells of one picture.
type group struct {
	caption string // factors that the cells share, such as "batch=64 fanout=4"
	cells   []cell
}

// groups partitions the cells for which include returns true. Two cells are in the same group if they have the same source
// (session, commit and host), the same extraKey, and the same level of every factor except the ignored ones.
func (s *sorter) groups(include func(cell) bool, extraKey func(cell) string, ignored ...string) []*group {
	type groupKey struct{ caption, source, extra string }
	var out []*group
	byKey := map[groupKey]*group{}
	for _, c := range s.cells {
		if !include(c) {
			continue
		}
		k := groupKey{c.text(ignored...), c.source, extraKey(c)}
		g := byKey[k]
		if g == nil {
			g = &group{caption: k.caption}
			byKey[k] = g
			out = append(out, g)
		}
		g.cells = append(g.cells, c)
	}
	return out
}
