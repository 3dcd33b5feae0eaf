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

// SessionData is the input of Session: the results of one benchmark session, which is a series of runs recorded together.
// All fields are optional.
type SessionData struct {
	Name        string            // name of the session
	Cells       []cells.Cell      // one summary per benchmark case; distributions need cells.Grouper.KeepHistograms
	Names       map[string]string // display names by Cell.Key; the default is the key itself
	Stages      []RunStages       // latency breakdown of a typical run of each cell
	Runs        []Run             // single runs to draw over time
	Comparisons []*Forest
	Trends      []*Trend
}

// IndexFile is the Markdown page that shows all pictures.
const IndexFile = "index.md"

// Session draws the pictures of a session into dir, which it creates if needed, and writes an IndexFile that shows them.
// The default format is SVG. An overview shows every trial; other pictures are drawn only if they add information.
//
// File names depend only on the kinds of the pictures, so a second call overwrites the earlier pictures. Other files in
// dir are left alone.
//
// Session returns the files it wrote, in the order of the pictures, and the pictures it skipped. On error, the list of
// files ends before the picture that failed.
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
	if len(files) == 0 { // do not write an empty index
		return nil, skipped, nil
	}
	if err := os.WriteFile(filepath.Join(dir, IndexFile), index(in.Name, files, skipped), 0o666); err != nil {
		return files, skipped, fmt.Errorf("pictures: %w", err)
	}
	return files, skipped, nil
}

// File describes a picture file that Session wrote. Each format of a picture is a separate File.
type File struct {
	Name    string // file name within the output directory
	Title   string
	Bytes   int    // file size
	picture string // Name of the Picture in this file
}

// Skipped is a picture that was not drawn, with the reason.
type Skipped struct{ Name, Reason string }

// index returns the contents of IndexFile. It shows each picture in its first format, and lists the skipped pictures.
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

// Picture is a Figure with the name and title under which a session shows it.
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

// PicturesOf returns the pictures that Session draws, the most important first, and those it skips. A returned picture may
// still turn out to be empty when it is drawn.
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

// maxPicturesPerKind limits the number of similar pictures to what a reader will look at. Further ones are skipped.
const maxPicturesPerKind = 12

// add adds a picture and names it after its kind: "latency", "latency-2", "latency-3" and so on.
func (g *gallery) add(kind string, f Figure) {
	title := f.about().Title
	g.byKind[kind]++
	n := g.byKind[kind]
	if n > maxPicturesPerKind {
		g.skipped = append(g.skipped, Skipped{title, fmt.Sprintf("more than %d pictures of this kind", maxPicturesPerKind)})
		return
	}
	name := kind
	if n > 1 {
		name = fmt.Sprintf("%s-%d", kind, n)
	}
	g.pictures = append(g.pictures, Picture{name, kind, title, f})
}

// skip records that a picture is left out because its data cannot be read.
func (g *gallery) skip(name string, err error) {
	g.skipped = append(g.skipped, Skipped{name, err.Error()})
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
	// The outcomes picture shows the shares of delivered and dropped messages, and the loads pictures show the behaviour
	// at several rates. For a single overload scenario at several rates the latter are more informative, so they come
	// first.
	scenarios := newSorter(overloaded)
	if slices.Equal(scenarios.varies, []string{rateFactor}) {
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
	pageCount := (len(f.Rows) + MostRows - 1) / MostRows
	for rows := range slices.Chunk(f.Rows, MostRows) {
		page := *f
		page.Rows = rows
		page.Title = fmt.Sprintf("%s (%d of %d)", f.Title, len(pages)+1, pageCount)
		pages = append(pages, &page)
	}
	return pages
}
