package build

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// benchPackages lists the packages that do the measuring, as opposed to the broker and client being
// measured. If two builds differ in these packages, a difference in their results may come from the
// benchmark itself. Each entry includes the packages below it. Together they cover all that
// latencydemo links, except the system under test.
var benchPackages = []string{
	"internal/build", "internal/cli", "internal/experiment", "internal/machine", "internal/plan", "internal/record", "internal/session", "internal/small",
	"latencydemo", "presets",
	"internal/judge/absolute", "internal/judge/bycase", "internal/judge/causes", "internal/judge/compare", "internal/judge/contrast",
	"internal/judge/effect", "internal/judge/evidence", "internal/judge/suspect", "internal/judge/unvaried",
	"internal/judge/pairing", "internal/judge/proviso", "internal/judge/speed", "internal/judge/stat",
	"internal/show/display", "internal/show/doc", "internal/show/explained/episodetext", "internal/show/markup", "internal/show/runkind",
}

// BrokerThreads lies among benchPackages, but belongs to the system under test: it chooses how many threads the broker has.
const BrokerThreads = "internal/machine/threads"

// benchDigestOf returns a SHA-256, in hex, of the benchPackages under root. It covers the paths and
// contents of their non-test Go files and of the profiles for PGO that older commits have.
func benchDigestOf(root fs.FS) (string, error) {
	files, err := benchFiles(root)
	if err != nil {
		return "", fmt.Errorf("bench digest: %w", err)
	}
	hash := sha256.New()
	for _, name := range files {
		content, err := fs.ReadFile(root, name)
		if err != nil {
			return "", fmt.Errorf("bench digest: %w", err)
		}
		// The name and the length mark where one file ends and the next begins.
		fmt.Fprintf(hash, "%s\x00%d\x00", name, len(content))
		hash.Write(content)
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// benchFiles returns the sorted paths of the files that benchDigestOf covers. It fails if there are
// none.
func benchFiles(root fs.FS) ([]string, error) {
	var files []string
	for _, dir := range benchPackages {
		packageFiles, err := compilerInputs(root, dir)
		if err != nil {
			return nil, err
		}
		files = append(files, packageFiles...)
	}
	if len(files) == 0 {
		return nil, errors.New("no measuring packages")
	}
	slices.Sort(files)
	return files, nil
}

// compilerInputs returns the non-test Go files and the profiles in dir and below.
func compilerInputs(root fs.FS, dir string) ([]string, error) {
	var files []string
	err := fs.WalkDir(root, dir, func(name string, entry fs.DirEntry, err error) error {
		isTop := name == dir
		if isTop && errors.Is(err, fs.ErrNotExist) {
			return nil // this commit does not have the package
		}
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if !isTop && ignoredByGo(entry.Name()) || name == BrokerThreads {
				return fs.SkipDir
			}
			return nil
		}
		if isSource(entry.Name()) || path.Ext(name) == ".pgo" {
			files = append(files, name)
		}
		return nil
	})
	return files, err
}

// isSource reports whether the go command compiles a file with this name into a program.
func isSource(name string) bool {
	return path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") && !ignoredByGo(name)
}

// ignoredByGo reports whether the go command ignores files and folders with this name.
func ignoredByGo(name string) bool {
	return name == "testdata" || strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}
