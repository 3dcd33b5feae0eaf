package builds

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"felix/internal/build"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
)

// Work is what a working tree has beyond the commit that is checked out. Stored sessions and ignored files are no part of it.
type Work struct {
	root    string
	Changed []string // paths that git tracks, relative to root; a submodule is one path
	New     []string // paths that it does not track
}

// Work returns the uncommitted changes of the repository. A bare one has none.
func (r Repo) Work() (Work, error) {
	repo := git.Runner{Dir: r.Dir}
	if inside, err := repo.Run("rev-parse", "--is-inside-work-tree"); inside != "true" {
		return Work{}, err
	}
	root, err := repo.Run("rev-parse", "--show-toplevel")
	if err != nil {
		return Work{}, err
	}
	status := []string{"--no-optional-locks", "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all",
		"--ignore-submodules=none", "--"}
	entries, err := listFiles(git.Runner{Dir: root}, append(status, build.WithoutSessions()...)...)
	if err != nil {
		return Work{}, err
	}
	w := Work{root: root}
	for _, entry := range entries {
		if state, path := entry[:2], strings.TrimSuffix(entry[3:], "/"); state == "??" {
			w.New = append(w.New, path)
		} else {
			w.Changed = append(w.Changed, path)
		}
	}
	return w, nil
}

// IsZero reports whether the working tree is just its commit.
func (w Work) IsZero() bool { return w.Equal(Work{}) }

// Equal reports whether w and other have the same paths.
func (w Work) Equal(other Work) bool {
	return slices.Equal(w.Changed, other.Changed) && slices.Equal(w.New, other.New)
}

// Clause returns the words that follow the name of the commit, or "".
func (w Work) Clause() string {
	if w.IsZero() {
		return ""
	}
	return " with " + phrase.Count(len(w.Changed)+len(w.New), "uncommitted file")
}

// copyTo makes a clone at the checked-out commit equal to the working tree, and returns git's id of its files.
func (w Work) copyTo(clone string) (treeID string, err error) {
	// The root keeps a symbolic link of the commit from leading a write out of the clone.
	to, err := os.OpenRoot(clone)
	if err != nil {
		return "", err
	}
	defer to.Close()
	for _, path := range w.Changed {
		if err := to.RemoveAll(path); err != nil && exists(clone, path) {
			return "", err
		}
	}
	for _, path := range slices.Concat(w.Changed, w.New) {
		if err := w.copyPath(path, to); err != nil {
			return "", fmt.Errorf("copy the uncommitted changes: %w", err)
		}
	}
	in := git.Runner{Dir: clone}
	for _, args := range [][]string{{"read-tree", "--empty"}, {"add", "--all", "--force"}} {
		if _, err := in.Run(args...); err != nil {
			return "", err
		}
	}
	return in.Run("write-tree")
}

// copyPath copies a file or a symbolic link, or all files of a submodule. A path that was deleted stays away.
func (w Work) copyPath(path string, to *os.Root) error {
	from := filepath.Join(w.root, path)
	info, err := os.Lstat(from)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return nil
	case err != nil:
		return err
	case info.IsDir() && exists(from, ".git"):
		files, err := listFiles(git.Runner{Dir: from}, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
		for _, file := range files {
			err = errors.Join(err, w.copyPath(filepath.Join(path, file), to))
		}
		return err
	case info.IsDir(): // it has replaced a file, and its own files are listed
		return nil
	}
	if err := errors.Join(to.MkdirAll(filepath.Dir(path), 0o755), to.RemoveAll(path)); err != nil {
		return err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return to.Symlink(target, path)
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return to.WriteFile(path, content, info.Mode().Perm())
}
