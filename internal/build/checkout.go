package build

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"felix/internal/git"
)

// checkout is a git working tree of this module. Its methods ask git which code the tree contains,
// so that a benchmark result can be traced to its source. They never modify the repository.
type checkout struct{ root string }

// Errors that LDFlags returns when the source cannot be identified.
var (
	ErrNoGit       = errors.New("git not found")
	ErrNotCheckout = errors.New("not a checkout of module " + modulePath)
	ErrNoCommit    = errors.New("no commit yet")
)

// openCheckout finds the working tree that contains dir ("" is the working directory). It fails if
// that tree is not a checkout of this module.
func openCheckout(dir string) (checkout, error) {
	if dir == "" {
		dir = "."
	}
	if _, err := exec.LookPath("git"); err != nil {
		return checkout{}, fmt.Errorf("%w: %w", ErrNoGit, err)
	}
	out, err := checkout{root: dir}.git().Run("rev-parse", "--show-toplevel")
	if err != nil {
		return checkout{}, fmt.Errorf("%s: %w: %w", dir, ErrNotCheckout, err)
	}
	root := filepath.FromSlash(out)
	module, err := moduleOf(filepath.Join(root, "go.mod"))
	if err != nil {
		return checkout{}, fmt.Errorf("%s: %w: %w", root, ErrNotCheckout, err)
	}
	if module != modulePath {
		return checkout{}, fmt.Errorf("%s: %w: module %s", root, ErrNotCheckout, module)
	}
	return checkout{root: root}, nil
}

// moduleOf returns the module path in a go.mod file.
func moduleOf(file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == "module" {
			return strings.Trim(fields[1], `"`), nil
		}
	}
	return "", errors.New("no module line")
}

const (
	// resultsDir holds measurements rather than code, so it is no part of a build's identity.
	resultsDir = "results"
	// exceptResults is a git pathspec that excludes resultsDir.
	exceptResults = ":(exclude,top)" + resultsDir
)

// state returns the commit of HEAD, and whether there are uncommitted changes outside resultsDir.
func (c checkout) state() (commit string, dirty bool, err error) {
	commit, err = c.head()
	if err != nil {
		return "", false, fmt.Errorf("%w: %w", ErrNoCommit, err)
	}
	status, err := c.git().Run("status", "--porcelain", "--untracked-files=all", "--", ".", exceptResults)
	return commit, status != "", err
}

// head returns the commit that is checked out.
func (c checkout) head() (string, error) {
	return c.git().Commit("HEAD")
}

// git returns a runner for the checkout, with env added to git's environment.
func (c checkout) git(env ...string) git.Runner {
	return git.Runner{Dir: c.root, Env: env, Timeout: git.QueryTimeout}
}
