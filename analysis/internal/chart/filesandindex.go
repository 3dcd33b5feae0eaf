package chart

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sync/errgroup"

	"felix/internal/cells"
)

// SessionData is the input of WriteSession: the results of a series of benchmark runs that were recorded
// together. All fields are optional.
type SessionData struct {
	Name        string            // name of the session
	Cells       []cells.Cell      // one summary per benchmark case; distributions need cells.Grouper.KeepHistograms
	Names       map[string]string // display names by Cell.Key; the default is the key itself
	Stages      []RunStages       // latency breakdown of a typical run of each cell
	Runs        []Run             // single runs to draw over time
	Comparisons []*Forest         // ratios between two sets of results
	Trends      []*Trend          // histories over several sessions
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
// File names depend only on the kinds of the pictures, so a second call overwrites the earlier
// pictures. Other files in dir are left alone.
//
// WriteSession returns the files it wrote, in the order of the pictures, and the pictures it skipped. On
// error, the list of files ends before the picture that failed.
func WriteSession(dir string, in SessionData, formats ...Format) ([]File, []Skipped, error) {
	if len(formats) == 0 {
		formats = []Format{SVG}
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
	if err := os.WriteFile(filepath.Join(dir, IndexFile), page, 0o666); err != nil {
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

// indexPage returns the contents of IndexFile: each picture in its first format, then the skipped ones.
func indexPage(session string, files []File, skipped []Skipped) []byte {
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
