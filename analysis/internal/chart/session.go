package chart

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/show/markup"
)

// SessionData is the input of WriteSession: the results of a series of benchmark runs that were recorded
// together. All fields are optional.
type SessionData struct {
	Name        string                // name of the session
	Cells       []bycase.MeasuredCase // one summary per benchmark case; distributions need bycase.Grouper.KeepHistograms
	Names       map[string]string     // display names by Cell.Key; the default is the key itself
	Questions   []Question            // that the grid asks
	Stages      []RunStages           // latency breakdown of a typical run of each cell
	Runs        []Run                 // single runs to draw over time
	Comparisons []*Forest             // ratios between two sets of results
	Sweeps      []Picture             // commits against the first, a ranking, or suspects; only Kind and Figure are set
	Writes      []*Writes             // of runs with --trace-writes
	Trends      []*Trend              // histories over several sessions
}

// File describes a picture file that WriteSession wrote. Each format of a picture is a separate File.
type File struct {
	Name    string // file name within the output directory
	Title   string
	Bytes   int    // file size
	picture string // Name of the Picture in this file
}

// Skipped is a picture that was not drawn, with the reason.
type Skipped struct {
	Name   string
	Reason string
}

// IndexFile is the Markdown page that shows all pictures.
const IndexFile = "index.md"

// WriteSession draws the pictures that PicturesOf chooses into dir, which it creates if needed, and writes an
// IndexFile that shows them. The default format is SVG.
//
// File names depend only on what the pictures show, so a second call overwrites the earlier
// pictures. Other files in dir are left alone, and an IndexFile that somebody else wrote is an error.
//
// WriteSession returns the files it wrote, in the order of the pictures, and the pictures it skipped. On
// error, the list of files ends before the picture that failed.
func WriteSession(dir string, in SessionData, formats ...Format) ([]File, []Skipped, error) {
	if len(formats) == 0 {
		formats = []Format{SVG}
	}
	index := filepath.Join(dir, IndexFile)
	if text, _ := os.ReadFile(index); len(text) > 0 && !indexStart.Match(text) { // it need not exist
		return nil, nil, cli.Usagef("draw into another directory", "%s is no index of charts, and would be replaced by one", index)
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, nil, fmt.Errorf("pictures: %w", err)
	}

	pictures, skipped := PicturesOf(in)
	var files []File
	for i, result := range writePictures(dir, pictures, formats) {
		var empty *EmptyError
		switch {
		case errors.As(result.err, &empty):
			skipped = append(skipped, Skipped{Name: pictures[i].Name, Reason: empty.Reason})
		case result.err != nil:
			return files, skipped, result.err
		default:
			files = append(files, result.files...)
		}
	}
	if len(files) == 0 { // do not write an empty index
		return nil, skipped, nil
	}

	page := indexPage(in.Name, files, skipped)
	if err := os.WriteFile(index, page, 0o666); err != nil {
		return files, skipped, fmt.Errorf("pictures: %w", err)
	}
	return files, skipped, nil
}

// writeResult is the outcome of writing one picture.
type writeResult struct {
	files []File
	err   error
}

// writePictures writes the pictures in parallel, and returns one result for each, in the same order. A
// picture that fails does not stop the others.
func writePictures(dir string, pictures []Picture, formats []Format) []writeResult {
	results := make([]writeResult, len(pictures))
	var workers errgroup.Group
	workers.SetLimit(runtime.GOMAXPROCS(0))
	for i, picture := range pictures {
		workers.Go(func() error {
			files, err := picture.write(dir, formats)
			results[i] = writeResult{files: files, err: err}
			return nil
		})
	}
	_ = workers.Wait() // always nil; the errors are in results
	return results
}

// write draws the picture, and writes a file for each format.
func (p Picture) write(dir string, formats []Format) ([]File, error) {
	contents, err := Render(p.Figure, formats...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.Name, err)
	}
	var files []File
	for i, format := range formats {
		name := p.Name + "." + string(format)
		if err := os.WriteFile(filepath.Join(dir, name), contents[i], 0o666); err != nil {
			return nil, fmt.Errorf("picture: %w", err)
		}
		files = append(files, File{
			Name:    name,
			Title:   p.Title,
			Bytes:   len(contents[i]),
			picture: p.Name,
		})
	}
	return files, nil
}

// indexStart matches the start of what indexPage returns.
var indexStart = regexp.MustCompile(`^# .*\s+## .*\s+!\[`)

// indexPage returns the contents of IndexFile: each picture in its first format, then the skipped ones.
func indexPage(session string, files []File, skipped []Skipped) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n", markup.Block(markup.Escape(cmp.Or(session, "Pictures"))))
	for i, f := range files {
		if i > 0 && files[i-1].picture == f.picture {
			continue // another format of the same picture
		}
		title := markup.Escape(f.Title)
		fmt.Fprintf(&b, "\n## %s\n\n![%s](%s)\n", markup.Block(title), title, f.Name)
	}
	if len(skipped) > 0 {
		b.WriteString("\n## Not drawn\n\n")
		for _, s := range skipped {
			fmt.Fprintf(&b, "- %s: %s\n", markup.Escape(s.Name), markup.Escape(s.Reason))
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

// PicturesOf returns the pictures that WriteSession draws, the most important first, and those it skips. An
// overview shows every trial; other pictures are chosen only if they add information. A returned
// picture may still turn out to be empty when it is drawn.
func PicturesOf(in SessionData) ([]Picture, []Skipped) {
	g := &gallery{byKind: map[string]int{}}
	for _, p := range in.Sweeps {
		g.add(p.Kind, p.Figure)
	}
	for _, f := range in.Comparisons {
		for _, page := range f.pages() {
			g.add("comparison", page)
		}
	}
	runs := in.Runs
	for ; len(runs) > 0 && runs[0].Leads; runs = runs[1:] {
		runs[0].addTo(g)
	}
	for _, f := range in.Writes {
		g.add("writes", f)
	}
	if len(in.Cells) > 0 {
		g.addCells(&in)
	}
	for _, r := range runs {
		r.addTo(g)
	}
	for _, f := range in.Trends { // all of them, because any may be the one that changed
		g.pictures = append(g.pictures, Picture{Name: f.Name, Kind: "trend", Title: f.Caption + ": " + f.Title, Figure: f})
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
		if c.Case.Overload && !hasOutage(c) {
			overloaded = append(overloaded, c)
		} else {
			others = append(others, c)
		}
	}
	g.addOutcomesAndLoads(newCellSet(overloaded), newCellSet(slices.DeleteFunc(all, hasOutage)))

	newCellSet(others).overview(g)
	regular := newCellSet(slices.DeleteFunc(others, hasOutage))
	regular.distributions(g)
	g.stages(in.Stages)
	newCellSet(regular.questions(g, in.Questions)).againstFactor(g)
}

// hasOutage reports whether the latencies of c mostly show how long its messages stopped.
func hasOutage(c cell) bool { return c.Case.RunKind().Outage }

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
	if len(f.Rows) <= mostForestRows {
		return []*Forest{f}
	}
	chunks := slices.Collect(slices.Chunk(f.Rows, mostForestRows))
	var pages []*Forest
	for i, rows := range chunks {
		page := *f
		page.Rows = rows
		page.Title = fmt.Sprintf("%s (%d of %d)", f.Title, i+1, len(chunks))
		pages = append(pages, &page)
	}
	return pages
}
