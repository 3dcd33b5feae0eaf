package build

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// digests identify the content of a checkout.
type digests struct {
	tree  string // git's tree id, without resultsDir
	bench string // SHA-256 of the packages that do the measuring
}

// currentDigests returns the digests of the working tree, including uncommitted changes.
func (c checkout) currentDigests() (d digests, err error) {
	d.bench, err = benchDigestOf(os.DirFS(c.root))
	if err != nil {
		return d, err
	}
	// Start from HEAD, so that a tracked file counts even if an ignore pattern matches it.
	err = c.withTempIndex("HEAD", func(index tempIndex) (err error) {
		if _, err := index.git("add", "-A", "--", ".", exceptResults); err != nil {
			return err
		}
		d.tree, err = index.git("write-tree")
		return err
	})
	return d, err
}

// digestsOfCommit returns the digests of a commit, regardless of what is checked out.
func (c checkout) digestsOfCommit(commit string) (d digests, err error) {
	err = c.withTempIndex(commit, func(index tempIndex) (err error) {
		d.tree, err = index.git("write-tree")
		if err != nil {
			return err
		}
		exportDir, err := index.export(benchPackages) // the bench digest is computed from files
		if err != nil {
			return err
		}
		d.bench, err = benchDigestOf(os.DirFS(exportDir))
		return err
	})
	return d, err
}

// tempIndex is a git index in a temporary directory. New objects are written to that directory too,
// so the repository itself is only read.
type tempIndex struct {
	root string   // of the checkout
	dir  string   // the temporary directory
	env  []string // makes git use dir
}

// withTempIndex calls use with an index that holds the files of commit except resultsDir, and
// removes the index afterwards.
func (c checkout) withTempIndex(commit string, use func(tempIndex) error) (err error) {
	dir, err := os.MkdirTemp("", "felix-tree-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	index, err := c.newTempIndex(dir)
	if err != nil {
		return err
	}
	if _, err := index.git("read-tree", commit); err != nil {
		return err
	}
	if _, err := index.git("rm", "-r", "-q", "--cached", "--ignore-unmatch", "--", resultsDir); err != nil {
		return err
	}
	return use(index)
}

// newTempIndex prepares an empty index in the empty directory dir.
func (c checkout) newTempIndex(dir string) (tempIndex, error) {
	existingObjects, err := c.git().Run("rev-parse", "--path-format=absolute", "--git-path", "objects")
	if err != nil {
		return tempIndex{}, err
	}
	if alternates := os.Getenv("GIT_ALTERNATE_OBJECT_DIRECTORIES"); alternates != "" {
		existingObjects += string(os.PathListSeparator) + alternates
	}
	newObjects := filepath.Join(dir, "objects")
	if err := os.Mkdir(newObjects, 0o700); err != nil {
		return tempIndex{}, err
	}
	env := []string{
		"GIT_INDEX_FILE=" + filepath.Join(dir, "index"),
		"GIT_OBJECT_DIRECTORY=" + newObjects,
		"GIT_ALTERNATE_OBJECT_DIRECTORIES=" + existingObjects,
	}
	return tempIndex{root: c.root, dir: dir, env: env}, nil
}

// git runs a git command on the index.
func (x tempIndex) git(args ...string) (string, error) {
	return checkout{root: x.root}.git(x.env...).Run(args...)
}

// export writes the files of the index that lie in or below paths to a new directory inside x.dir,
// and returns that directory.
func (x tempIndex) export(paths []string) (string, error) {
	listArgs := append([]string{"ls-files", "-z", "--"}, paths...)
	list, err := x.git(listArgs...)
	if err != nil {
		return "", err
	}
	files := splitAtNul(list)

	exportDir := filepath.Join(x.dir, "files")
	prefix := "--prefix=" + filepath.ToSlash(exportDir) + "/"
	exportArgs := append([]string{"checkout-index", prefix, "--"}, files...)
	_, err = x.git(exportArgs...)
	return exportDir, err
}

// splitAtNul returns the names in a list that git has printed with -z.
func splitAtNul(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}
