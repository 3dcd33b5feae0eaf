package build

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// change is the modification time of a file or directory. The zero value is older than any other.
type change struct {
	path string
	at   time.Time
}

// moduleFiles are the files in the root of a checkout that decide which dependencies are compiled.
var moduleFiles = []string{"go.mod", "go.sum", "go.work", "go.work.sum"}

// latestChange returns the most recently modified input of a build. The inputs are:
//
//   - the moduleFiles;
//   - all files of a package except tests, including embedded files and profiles;
//   - the directories that contain packages, whose times reveal that a file was added or removed.
func (c checkout) latestChange() (change, error) {
	var latest change
	for _, name := range moduleFiles {
		path := filepath.Join(c.root, name)
		if st, err := os.Stat(path); err == nil { // not all of them need exist
			latest = later(latest, change{path: path, at: st.ModTime()})
		}
	}
	inPackages, err := c.latestBelow(c.root, false)
	return later(latest, inPackages), err
}

// latestBelow returns the most recently modified build input in or below dir, or the zero change if
// there is none. belowPackage says whether an ancestor of dir is a package. In that case every file
// counts, because it may be embedded.
func (c checkout) latestBelow(dir string, belowPackage bool) (change, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return change{}, err
	}
	inPackage := belowPackage || containsSource(entries)
	var latest change
	for _, entry := range entries {
		entryChange, err := c.latestOfEntry(dir, entry, inPackage)
		if err != nil {
			return change{}, err
		}
		latest = later(latest, entryChange)
	}

	hasPackage := inPackage || latest.path != ""
	if !hasPackage || dir == c.root { // in the root, binaries and profiles come and go
		return latest, nil
	}
	st, err := os.Stat(dir)
	if err != nil {
		return change{}, err
	}
	return later(latest, change{path: dir, at: st.ModTime()}), nil
}

// latestOfEntry is latestBelow for one entry of dir, which may be a file or a directory.
func (c checkout) latestOfEntry(dir string, entry fs.DirEntry, inPackage bool) (change, error) {
	path := filepath.Join(dir, entry.Name())
	isTest := strings.HasSuffix(entry.Name(), "_test.go")
	isResults := path == filepath.Join(c.root, resultsDir)
	switch {
	case ignoredByGo(entry.Name()), isTest, isResults:
		return change{}, nil
	case entry.IsDir():
		return c.latestBelow(path, inPackage)
	case !inPackage:
		return change{}, nil
	}
	st, err := entry.Info()
	if err != nil {
		return change{}, err
	}
	return change{path: path, at: st.ModTime()}, nil
}

func containsSource(entries []fs.DirEntry) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isSource(e.Name()) })
}

// later returns the later of two changes, or a if both happened at the same time.
func later(a, b change) change {
	if b.at.After(a.at) {
		return b
	}
	return a
}
