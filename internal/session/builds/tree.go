package builds

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"felix/internal/cli"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// sharedClone makes dir a clone of the local repository original, without copying its objects, and checks out every file of
// commit. The original may be partial, sparse or shallow.
func sharedClone(original, commit, dir string) error {
	fetchErr := fetchFiles(original, commit) // it matters only if a file is missing
	if err := cloneWithoutFiles(original, dir); err != nil {
		return fmt.Errorf("clone %s: %w", original, err)
	}
	_, err := git.Runner{Dir: dir}.Run("checkout", "--quiet", "--no-recurse-submodules", "--detach", commit)
	if err = cmp.Or(err, verifyTree(dir, commit)); err != nil {
		return cli.Usagef("a partial clone must be able to fetch from its origin; otherwise clone again, without --filter",
			"cannot check out all of commit %s: %s", phrase.ShortHash(commit), secret.Hide(cmp.Or(fetchErr, err).Error()))
	}
	return nil
}

// fetchFiles makes a partial clone get the files of commit, which a clone of it could not ask for. A diff fetches all that it
// must read in one request.
func fetchFiles(repo, commit string) error {
	r := git.Runner{Dir: repo}
	emptyTree, err := r.Run("hash-object", "-t", "tree", "--stdin")
	if err == nil {
		_, err = r.Run("diff-tree", "-r", "--shortstat", emptyTree, commit)
	}
	return err
}

func cloneWithoutFiles(original, dir string) error {
	from := git.Runner{Dir: original}
	if shallow, _ := from.Run("rev-parse", "--is-shallow-repository"); shallow != "true" {
		_, err := here.Run("clone", "--quiet", "--shared", "--no-checkout", original, dir)
		return err
	}
	// Of a shallow repository, git clone shares nothing, and copies only the commits that are on a branch.
	gitDir, dirErr := from.Run("rev-parse", "--path-format=absolute", "--git-common-dir")
	format, formatErr := from.Run("rev-parse", "--show-object-format")
	oldest, readErr := os.ReadFile(filepath.Join(gitDir, "shallow"))
	if err := cmp.Or(dirErr, formatErr, readErr); err != nil {
		return err
	}
	if _, err := here.Run("init", "--quiet", "--object-format="+format, dir); err != nil {
		return err
	}
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, ".git/shallow"), oldest, 0o644),
		os.WriteFile(filepath.Join(dir, ".git/objects/info/alternates"), []byte(gitDir+"/objects\n"), 0o644))
	if err == nil { // a build may take its version from the tags
		_, err = git.Runner{Dir: dir}.Run("remote", "add", "--fetch", "--tags", "origin", original)
	}
	return err
}

// verifyTree returns an error unless dir has every file of commit. git checkout succeeds even if it cannot read some.
func verifyTree(dir, commit string) error {
	files, err := listFiles(git.Runner{Dir: dir}, "ls-tree", "-r", "-z", "--name-only", commit)
	for _, file := range files {
		if !exists(dir, file) {
			return fmt.Errorf("%s is missing", file)
		}
	}
	return err
}

// refuseSparsePackages returns an error if a sparse checkout has only a part of a package, which may well compile.
func refuseSparsePackages(root string) error {
	entries, _ := listFiles(git.Runner{Dir: root}, "ls-files", "-z", "-t", "--", "*.go", ":!*_test.go") // none without git
	for _, entry := range entries {
		if file, skipped := strings.CutPrefix(entry, "S "); skipped && exists(root, filepath.Dir(file)) && !exists(root, file) {
			return cli.Usagef("run git sparse-checkout disable", "this sparse checkout lacks %s", file)
		}
	}
	return nil
}

func exists(dir, file string) bool {
	_, err := os.Lstat(filepath.Join(dir, file))
	return err == nil
}
