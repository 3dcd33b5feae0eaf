package build

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
)

// benchPackages lists the packages that do the measuring, as opposed to the broker and client being measured. If two
// builds differ in these packages, a difference in their results may come from the benchmark itself.
var benchPackages = []string{
	"internal/alarm",
	"internal/host",
	"internal/optional",
	"internal/runrecord",
	"internal/stat",
	"internal/verdict",
	"internal/workload",
	"latencydemo",
	// Former locations of parts of latencydemo, needed for older commits.
	"internal/measure",
	"internal/trial",
}

// benchDigestOf returns a SHA-256, in hex, of the benchPackages under root. It covers the paths and contents of their
// non-test Go files and of their profiles for profile-guided optimisation (default.pgo).
func benchDigestOf(root fs.FS) (string, error) {
	var files []string
	for _, dir := range benchPackages {
		packageFiles, err := digestedFiles(root, dir)
		if err != nil {
			return "", fmt.Errorf("bench digest: %w", err)
		}
		files = append(files, packageFiles...)
	}
	if len(files) == 0 {
		return "", errors.New("bench digest: no measuring packages")
	}
	slices.Sort(files)
	h := sha256.New()
	for _, name := range files {
		b, err := fs.ReadFile(root, name)
		if err != nil {
			return "", fmt.Errorf("bench digest: %w", err)
		}
		fmt.Fprintf(h, "%s\x00%d\x00", name, len(b))
		h.Write(b)
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// digestedFiles returns the files in dir and below that benchDigestOf covers.
func digestedFiles(root fs.FS, dir string) (files []string, err error) {
	err = fs.WalkDir(root, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist) && name == dir:
			return nil // this commit does not have the package
		case err != nil:
			return err
		case d.IsDir() && name != dir && ignoredByGo(d.Name()):
			return fs.SkipDir
		case d.IsDir():
			return nil
		}
		if isSource(d.Name()) || d.Name() == "default.pgo" {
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

// binarySHA256 returns the SHA-256 of the running binary.
func binarySHA256() (string, error) {
	name, err := os.Executable()
	if err != nil {
		return "", err
	}
	if runtime.GOOS == "linux" {
		name = "/proc/self/exe" // still the running program if a rebuild has replaced the file
	}
	return FileSHA256(name)
}

// FileSHA256 returns the SHA-256 of a file, in hex.
func FileSHA256(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
