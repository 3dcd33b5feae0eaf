package chart

import (
	"math"
	"slices"
	"strconv"

	"felix/internal/workload"
)

// sorter sorts the cells of a benchmark, each with the results of one case, into pictures. Cells differ in factors, such as
// payload. The levels of a factor are the values that it has. The cells of one picture differ only in the factor on the x axis
// and, in some pictures, in the one that separates the lines.
type sorter struct {
	cells  []cell
	levels map[string][]string // of each factor; "" is the level of cells without the factor
	varies []string            // factors with more than one level, in order of first appearance
	x      string              // factor on the x axis
}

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
		// A picture shows shape.Load as the description of its load. That of an open loop has the rate. Here the rates in a
		// picture differ, so its cells need a text that fits them all.
		s.cells = slices.Clone(cells)
		for i := range s.cells {
			if s.cells[i].Case.Load == workload.LoadOpen {
				s.cells[i].shape.Load = "open loops"
			}
		}
	}
	return s
}

// chooseX returns payload if it varies, or else the numeric factor with the most levels. Without one, payload has to do.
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

// numeric reports whether an axis can show all levels of the factor. It cannot show "", the level of cells without the factor.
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
	v, _ := strconv.ParseFloat(c.level(s.x), 64) // no error, because chooseX takes only numeric factors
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
	caption string // what the cells share: "batch=64 fanout=4"
	cells   []cell
}

// groups groups the cells that pick accepts. The cells of a group agree in all factors except for those in without, in
// their source (session, commit and host), and in what key returns, such as how they were loaded.
func (s *sorter) groups(pick func(cell) bool, key func(cell) string, without ...string) []*group {
	type shared struct{ caption, source, key string }
	var out []*group
	byShared := map[shared]*group{}
	for _, c := range s.cells {
		if !pick(c) {
			continue
		}
		k := shared{c.text(without...), c.source, key(c)}
		g := byShared[k]
		if g == nil {
			g = &group{caption: k.caption}
			byShared[k] = g
			out = append(out, g)
		}
		g.cells = append(g.cells, c)
	}
	return out
}
