// Package releasetest unpacks the source of the last release, and the examples of the formats that scripts/release has stored.
package releasetest

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// Last is the last release, whether it has an archive or not. scripts/last-release reads this line.
const Last = "2864f536"

// LastSource returns a temporary directory with the files of the last release. It needs the git history.
func LastSource(t testing.TB) string {
	t.Helper()
	root, dir := filepath.Join(archives(), "../../../.."), t.TempDir()
	if exec.CommandContext(t.Context(), "git", "-C", root, "cat-file", "-e", Last).Run() != nil {
		racetest.Missing(t, "the git history, with the release "+Last)
	}
	archive := filepath.Join(t.TempDir(), Last+suffix)
	if out, err := exec.CommandContext(t.Context(), "git", "-C", root, "archive", "-1", "-o", archive, Last).CombinedOutput(); err != nil {
		t.Fatalf("git archive: %v\n%s", err, out)
	}
	if err := extract(archive, dir, "*"); err != nil {
		t.Fatal(err)
	}
	return dir
}

const suffix = ".tar.gz"

// archives returns the directory that has an archive for each release that brought a format.
func archives() string {
	_, self, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(self), "../../repo/testdata/releases")
}

// Commits returns the short hashes of the stored releases, in alphabetical order.
func Commits(t testing.TB) (commits []string) {
	t.Helper()
	stored, err := os.ReadDir(archives())
	if err != nil || len(stored) == 0 {
		t.Fatalf("no stored releases: %v", err)
	}
	for _, archive := range stored {
		commits = append(commits, strings.TrimSuffix(archive.Name(), suffix))
	}
	return commits
}

// Unpack returns a temporary directory with the files of a release. The test may change them.
func Unpack(t testing.TB, commit string) string {
	t.Helper()
	return unpack(t, commit, "*")
}

// Glob unpacks the files and directories of all releases that match pattern, and returns their paths. It fails if there are none.
func Glob(t testing.TB, pattern string) (paths []string) {
	t.Helper()
	top, _, _ := strings.Cut(pattern, "/")
	for _, commit := range Commits(t) {
		found, err := filepath.Glob(filepath.Join(unpack(t, commit, top), pattern))
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, found...)
	}
	if len(paths) == 0 {
		t.Fatalf("no release has %s", pattern)
	}
	return paths
}

// unpack writes the files whose path begins with a name that matches topPattern. The directory is named after the commit.
func unpack(t testing.TB, commit, topPattern string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), commit)
	if err := extract(filepath.Join(archives(), commit+suffix), dir, topPattern); err != nil {
		t.Fatalf("release %s: %v", commit, err)
	}
	return dir
}

func extract(archive, dir, topPattern string) error {
	file, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer file.Close()
	plain, err := gzip.NewReader(file)
	if err != nil {
		return err
	}
	entries := tar.NewReader(plain)
	for {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, plain) // gzip checks its checksum only at its own end
			return err
		}
		if err != nil {
			return err
		}
		name := filepath.Clean(entry.Name)
		top, _, _ := strings.Cut(name, "/")
		if wanted, _ := filepath.Match(topPattern, top); wanted && entry.Typeflag == tar.TypeReg {
			if err := writeFile(filepath.Join(dir, name), entries); err != nil {
				return err
			}
		}
	}
}

func writeFile(path string, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
