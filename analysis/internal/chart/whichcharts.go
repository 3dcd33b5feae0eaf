package chart

import (
	"fmt"
	"slices"
)

// Picture is a Figure with the name and title under which a session shows it.
type Picture struct {
	Name   string // name of its file without the extension, such as "latency-2"
	Kind   string // such as "latency"
	Title  string
	Figure Figure
}

// PicturesOf returns the pictures that WriteSession draws, the most important first, and those it skips. An
// overview shows every trial; other pictures are chosen only if they add information. A returned
// picture may still turn out to be empty when it is drawn.
func PicturesOf(in SessionData) ([]Picture, []Skipped) {
	g := &gallery{byKind: map[string]int{}}
	for _, f := range in.Comparisons {
		for _, page := range f.pages() {
			g.add("comparison", page)
		}
	}
	if len(in.Cells) > 0 {
		g.addCells(&in)
	}
	for _, r := range in.Runs {
		r.addTo(g)
	}
	for _, f := range in.Trends {
		g.add("trend", f)
	}
	return g.pictures, g.skipped
}

// gallery collects pictures and gives each a unique name.
type gallery struct {
	pictures []Picture
	skipped  []Skipped
	byKind   map[string]int // number of pictures offered so far, per kind
}

// maxPicturesPerKind limits similar pictures to what a reader will look at. Further ones are skipped.
const maxPicturesPerKind = 12

// add adds a picture and names it after its kind: "latency", "latency-2", "latency-3" and so on.
func (g *gallery) add(kind string, f Figure) {
	title := f.about().Title
	g.byKind[kind]++
	n := g.byKind[kind]
	if n > maxPicturesPerKind {
		reason := fmt.Sprintf("more than %d pictures of this kind", maxPicturesPerKind)
		g.skipped = append(g.skipped, Skipped{Name: title, Reason: reason})
		return
	}
	name := kind
	if n > 1 {
		name = fmt.Sprintf("%s-%d", kind, n)
	}
	g.pictures = append(g.pictures, Picture{
		Name:   name,
		Kind:   kind,
		Title:  title,
		Figure: f,
	})
}

// skip records that a picture is left out because its data cannot be read.
func (g *gallery) skip(name string, err error) {
	g.skipped = append(g.skipped, Skipped{Name: name, Reason: err.Error()})
}

// addCells adds the pictures of the session's cells, the most important ones first.
func (g *gallery) addCells(in *SessionData) {
	all := cellsOf(in, g.skip)
	var overloaded, others []cell // overloaded cells exceed the system's capacity on purpose
	for _, c := range all {
		if c.Case.Overload {
			overloaded = append(overloaded, c)
		} else {
			others = append(others, c)
		}
	}
	g.addOutcomesAndLoads(newCellSet(overloaded), newCellSet(all))

	regular := newCellSet(others)
	regular.overview(g)
	regular.distributions(g)
	g.stages(in.Stages)
	regular.againstFactor(g)
}

// addOutcomesAndLoads adds the outcomes picture, which shows the shares of delivered and dropped
// messages, and the loads pictures, which show the behaviour at several rates. For a single overload
// scenario at several rates the latter say more, so they come first.
func (g *gallery) addOutcomesAndLoads(overloaded, all *cellSet) {
	onlyRateVaries := slices.Equal(overloaded.varies, []string{rateFactor})
	if onlyRateVaries {
		all.loads(g)
		overloaded.outcomes(g)
	} else {
		overloaded.outcomes(g)
		all.loads(g)
	}
}

// pages splits a comparison with too many rows into several pictures.
func (f *Forest) pages() []*Forest {
	if len(f.Rows) <= MostRows {
		return []*Forest{f}
	}
	chunks := slices.Collect(slices.Chunk(f.Rows, MostRows))
	var pages []*Forest
	for i, rows := range chunks {
		page := *f
		page.Rows = rows
		page.Title = fmt.Sprintf("%s (%d of %d)", f.Title, i+1, len(chunks))
		pages = append(pages, &page)
	}
	return pages
}
