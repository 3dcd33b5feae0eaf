package build

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// checkSourceOf guards against attributing a stale binary to the current commit. It returns nil only if b was compiled in
// the git working tree c, and no input of the build has been modified since.
func (c checkout) checkSourceOf(b binary) error {
	if !filepath.IsAbs(b.compiledFrom) {
		return errors.New("built with -trimpath, which hides the checkout; scripts/task build stores the commit in the binary")
	}
	// compiledFrom is ROOT/internal/build/checkout.go. Adjust the relative path if this file moves.
	buildRoot := filepath.Join(b.compiledFrom, "../../..")
	if !sameDir(buildRoot, c.root) {
		return fmt.Errorf("built from %s, but this checkout is %s; scripts/task build stores the commit in the binary",
			buildRoot, c.root)
	}
	upToDate, err := b.upToDateAt()
	if err != nil {
		return err
	}
	latest, err := c.latestChange()
	if err != nil {
		return err
	}
	// Some file systems store times only to a few milliseconds, so equal times count as changed.
	if !latest.at.Before(upToDate) {
		return fmt.Errorf("%s was changed after the binary was built; build again, into a folder without source files",
			latest.path)
	}
	return nil
}

// binary locates an executable and the source tree in which it was compiled.
type binary struct {
	compiledFrom string // path of this source file at compile time; see sourceFile
	exe          string // path of the binary
}

// sourceFile returns the path of this file at compile time. With -trimpath the path is not absolute.
func sourceFile() string {
	_, file, _, _ := runtime.Caller(0)
	return file
}

func sameDir(a, b string) bool {
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

// upToDateAt returns a time at which b is known to have matched its source: normally the binary's modification time.
//
// For go run and go test it is the start of this process. They may reuse an older cached binary, but they verify just
// before starting it that the content of the source is unchanged.
func (b binary) upToDateAt() (time.Time, error) {
	if startedByGoCommand(b.exe) {
		return processStart, nil
	}
	st, err := os.Stat(b.exe)
	if err != nil {
		return time.Time{}, err
	}
	return st.ModTime(), nil
}

// processStart approximates the start time of this process.
var processStart = time.Now()

// goBuildDir matches the temporary folder of go run and go test.
var goBuildDir = regexp.MustCompile(`/go-build[0-9]+/`)

// startedByGoCommand reports whether exe is in a directory that go run or go test use for their binaries.
func startedByGoCommand(exe string) bool {
	if goBuildDir.MatchString(filepath.ToSlash(exe)) {
		return true
	}
	cache := os.Getenv("GOCACHE") // go run may keep binaries there
	if cache == "" {
		if dir, err := os.UserCacheDir(); err == nil {
			cache = filepath.Join(dir, "go-build")
		}
	}
	return cache != "" && strings.HasPrefix(exe, cache+string(filepath.Separator))
}

// change is the modification time of a file or directory.
type change struct {
	path string
	at   time.Time
}

// later returns the later of two changes, or a if both happened at the same time.
func later(a, b change) change {
	if b.at.After(a.at) {
		return b
	}
	return a
}

// latestChange returns the most recently modified input of a build. The inputs are the module files, all files of a package
// except tests (including embedded files and profiles), and the directories that contain packages. A directory's time
// reveals that a file was added or removed.
func (c checkout) latestChange() (change, error) {
	var latest change
	for _, name := range []string{"go.mod", "go.sum", "go.work", "go.work.sum"} {
		path := filepath.Join(c.root, name)
		if st, err := os.Stat(path); err == nil {
			latest = later(latest, change{path, st.ModTime()})
		}
	}
	inPackages, err := c.latestBelow(c.root, false)
	return later(latest, inPackages), err
}

// latestBelow returns the most recently modified build input in or below dir, or the zero change if there is none.
// inPackage reports whether an ancestor of dir is a package, in which case every file counts, because it may be embedded.
func (c checkout) latestBelow(dir string, inPackage bool) (latest change, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return change{}, err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isSource(e.Name()) }) {
		inPackage = true
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		isTest := strings.HasSuffix(e.Name(), "_test.go")
		isResults := path == filepath.Join(c.root, "results") // measurements, not code
		if ignoredByGo(e.Name()) || isTest || isResults {
			continue
		}
		switch {
		case e.IsDir():
			below, err := c.latestBelow(path, inPackage)
			if err != nil {
				return change{}, err
			}
			latest = later(latest, below)
		case inPackage:
			st, err := e.Info()
			if err != nil {
				return change{}, err
			}
			latest = later(latest, change{path, st.ModTime()})
		}
	}
	hasPackage := inPackage || latest.path != ""
	if hasPackage && dir != c.root { // skip the root, where binaries and profiles come and go
		st, err := os.Stat(dir)
		if err != nil {
			return change{}, err
		}
		latest = later(latest, change{dir, st.ModTime()})
	}
	return latest, nil
}
