package chart

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"felix/internal/cells"
)

// SessionData holds the results of a benchmark session, as Session draws them. All fields may be empty.
type SessionData struct {
	Name        string            // of the session
	Cells       []cells.Cell      // each sums up the trials of one case; distributions need cells.Grouper.KeepHistograms
	Names       map[string]string // names of the cells by Cell.Key; a cell without a name gets its key
	Stages      []RunStages       // of a typical run of each cell
	Runs        []Run             // single runs to draw over time
	Comparisons []*Forest
	Trends      []*Trend
}

// IndexFile is the Markdown page that shows all pictures.
const IndexFile = "index.md"

// Session draws the pictures of a session into dir, which it creates if needed. Without formats, it draws SVG files. An
// overview shows every trial. All other pictures are drawn only if they tell something more. IndexFile shows them all.
//
// File names depend only on the kinds of the pictures, so drawing again replaces the old ones. Other files in dir stay.
//
// Session returns the files in the order of the pictures, and the pictures that it could not draw or left out. After an
// error, it returns only the files before the one that failed.
func Session(dir string, in SessionData, formats ...Format) ([]File, []Skipped, error) {
	if len(formats) == 0 {
		formats = []Format{SVG}
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, nil, fmt.Errorf("pictures: %w", err)
	}
	pictures, skipped := PicturesOf(in)
	type result struct {
		files []File
		err   error
	}
	results := make([]result, len(pictures))
	var drawing errgroup.Group
	drawing.SetLimit(runtime.GOMAXPROCS(0))
	for i := range pictures {
		drawing.Go(func() error {
			results[i].files, results[i].err = pictures[i].write(dir, formats)
			return nil
		})
	}
	_ = drawing.Wait() // the errors are in results
	var files []File
	for i, r := range results {
		var empty *EmptyError
		switch {
		case errors.As(r.err, &empty): // nothing to show
			skipped = append(skipped, Skipped{pictures[i].Name, empty.Reason})
		case r.err != nil:
			return files, skipped, r.err
		}
		files = append(files, r.files...)
	}
	if len(files) == 0 { // a page would show nothing
		return nil, skipped, nil
	}
	if err := os.WriteFile(filepath.Join(dir, IndexFile), index(in.Name, files, skipped), 0o666); err != nil {
		return files, skipped, fmt.Errorf("pictures: %w", err)
	}
	return files, skipped, nil
}

// File is a picture that was written. A picture in two formats has two files.
type File struct {
	Name    string // in the output directory
	Title   string
	Bytes   int
	picture string // Picture.Name
}

// Skipped is a picture that was not drawn, with the reason.
type Skipped struct{ Name, Reason string }

// index returns the page that shows the pictures, each in its first format.
func index(session string, files []File, skipped []Skipped) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n", cells.Escape(cmp.Or(session, "Pictures")))
	for i, f := range files {
		if i > 0 && files[i-1].picture == f.picture {
			continue // another format of the same picture
		}
		title := cells.Escape(f.Title)
		fmt.Fprintf(&b, "\n## %s\n\n![%s](%s)\n", title, title, f.Name)
	}
	if len(skipped) > 0 {
		b.WriteString("\n## Not drawn\n\n")
		for _, s := range skipped {
			fmt.Fprintf(&b, "- %s: %s\n", cells.Escape(s.Name), cells.Escape(s.Reason))
		}
	}
	return []byte(b.String())
}

// Picture is a figure of a session.
type Picture struct {
	Name   string // name of its file without the extension, such as "latency-2"
	Kind   string // such as "latency"
	Title  string
	Figure Figure
}

// write draws the picture, and writes a file for each format.
func (p Picture) write(dir string, formats []Format) ([]File, error) {
	drawn, err := Render(p.Figure, formats...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.Name, err)
	}
	var files []File
	for i, format := range formats {
		name := p.Name + "." + string(format)
		if err := os.WriteFile(filepath.Join(dir, name), drawn[i], 0o666); err != nil {
			return nil, fmt.Errorf("picture: %w", err)
		}
		files = append(files, File{name, p.Title, len(drawn[i]), p.Name})
	}
	return files, nil
}

// PicturesOf returns the pictures that Session draws, the most important ones first. Some may have nothing to show, which
// only drawing them tells.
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
	byKind   map[string]int // number of pictures
}

// mostOfKind is the most pictures of one kind. Nobody looks at more.
const mostOfKind = 12

// add adds a picture. Its name is its kind, with a number from the second one on.
func (g *gallery) add(kind string, f Figure) {
	title := f.about().Title
	g.byKind[kind]++
	n := g.byKind[kind]
	if n > mostOfKind {
		g.skipped = append(g.skipped, Skipped{title, fmt.Sprintf("more than %d pictures of this kind", mostOfKind)})
		return
	}
	name := kind
	if n > 1 {
		name = fmt.Sprintf("%s-%d", kind, n)
	}
	g.pictures = append(g.pictures, Picture{name, kind, title, f})
}

// skip notes that the data of a picture cannot be read.
func (g *gallery) skip(name string, err error) {
	g.skipped = append(g.skipped, Skipped{name, err.Error()})
}

// addCells adds the pictures of the session's cells, the most important ones first.
func (g *gallery) addCells(in *SessionData) {
	all := cellsOf(in, g.skip)
	var overloaded, others []cell // overloaded ones are offered more than the system can take, on purpose
	for _, c := range all {
		if c.Case.Overload {
			overloaded = append(overloaded, c)
		} else {
			others = append(others, c)
		}
	}
	// The method outcomes shows what became of the messages, and loads shows how the system behaves at several rates.
	scenarios := newSorter(overloaded)
	if slices.Equal(scenarios.varies, []string{rateFactor}) { // one scenario at several rates, so loads tells more
		newSorter(all).loads(g)
		scenarios.outcomes(g)
	} else {
		scenarios.outcomes(g)
		newSorter(all).loads(g)
	}
	s := newSorter(others)
	s.overview(g)
	s.distributions(g)
	g.stages(in.Stages)
	s.againstFactor(g)
}

// pages splits a comparison with too many rows into several pictures.
func (f *Forest) pages() []*Forest {
	if len(f.Rows) <= MostRows {
		return []*Forest{f}
	}
	var pages []*Forest
	n := (len(f.Rows) + MostRows - 1) / MostRows
	for rows := range slices.Chunk(f.Rows, MostRows) {
		page := *f
		page.Rows = rows
		page.Title = fmt.Sprintf("%s (%d of %d)", f.Title, len(pages)+1, n)
		pages = append(pages, &page)
	}
	return pages
}
