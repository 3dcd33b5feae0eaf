package builds

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/small/git"
)

// Changes says which parts of latencydemo differ between two sources.
type Changes struct {
	Known  bool // the others are set. They are not for a binary, whose source is out of sight
	Bench  bool // the measuring code
	Client bool // the client library
}

// ChangesSince compares s with base, which must be a commit for the changes to be known.
func (s Source) ChangesSince(base Source) (Changes, error) {
	root := git.Runner{Dir: build.SourceRoot()}
	if base.Commit == "" || s.File != "" {
		return Changes{}, nil
	}
	diff := []string{"diff", "-z", "--name-only", "--no-renames", base.Commit}
	var untracked []string
	var err error
	if s.Commit != "" {
		diff = append(diff, s.Commit)
	} else if untracked, err = listFiles(root, "ls-files", "-z", "--others", "--exclude-standard"); err != nil {
		return Changes{}, err
	}
	files, err := listFiles(root, append(diff, "--")...)
	files = append(files, untracked...)
	return Changes{
		Known: true, Bench: slices.ContainsFunc(files, build.InBench), Client: slices.ContainsFunc(files, build.InClient),
	}, err
}

// listFiles runs a git command that prints names with -z.
func listFiles(r git.Runner, args ...string) ([]string, error) {
	out, err := r.Run(args...)
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}

// putBenchInto replaces the measuring code in a worktree by that of s, a commit or the checkout, and adds its modules.
func (s Source) putBenchInto(worktree string) error {
	return cmp.Or(s.copyBench(worktree), s.addModules(worktree))
}

// read returns a file of s, a commit or the checkout.
func (s Source) read(file string) ([]byte, error) {
	if s.Commit == "" {
		return os.ReadFile(filepath.Join(build.SourceRoot(), file))
	}
	text, err := git.Runner{Dir: build.SourceRoot()}.Run("show", s.Commit+":"+file)
	return []byte(text + "\n"), err
}

func (s Source) copyBench(worktree string) error {
	there, folders := git.Runner{Dir: worktree}, build.BenchFolders()
	const butThreads = ":(exclude)" + build.BrokerThreads
	if _, err := there.Run(append([]string{"rm", "-r", "-q", "--ignore-unmatch", "--", butThreads}, folders...)...); err != nil {
		return err
	}
	if s.Commit != "" {
		if err := fetchFiles(build.SourceRoot(), s.Commit); err != nil {
			return err
		}
		present, err := listFiles(there, append([]string{"ls-tree", "-z", "--name-only", s.Commit, "--"}, folders...)...)
		if err == nil {
			_, err = there.Run(append([]string{"checkout", "-q", s.Commit, "--", butThreads}, present...)...)
		}
		return err
	}
	root := build.SourceRoot()
	files, err := listFiles(git.Runner{Dir: root},
		append([]string{"ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", butThreads}, folders...)...)
	if err != nil {
		return err
	}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(root, file))
		if errors.Is(err, fs.ErrNotExist) { // deleted, but still in the index
			continue
		}
		to := filepath.Join(worktree, file)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, text, 0o644)); err != nil {
			return err
		}
	}
	return nil
}
