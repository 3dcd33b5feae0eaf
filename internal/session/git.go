package session

import (
	"errors"
	"strings"

	"felix/internal/cli"
	"felix/internal/git"
)

// findCommit resolves a branch, a tag or a commit to a full commit id. If ref cannot be resolved,
// the error carries a hint for the most likely cause.
func findCommit(ref string) (string, error) {
	if strings.HasPrefix(ref, "-") {
		return "", cli.Usagef("give a branch, a tag or a commit", "%q is not a commit", ref)
	}
	if _, err := here.Run("rev-parse", "--show-toplevel"); err != nil {
		return "", cli.Usagef("run the command inside the checkout, or give the path of a latencydemo",
			"cannot look for a commit: no checkout here: %w", err)
	}
	if _, err := here.Commit("HEAD"); err != nil {
		return "", cli.Usagef("commit your work first: comparing needs two commits", "this repository has no commit")
	}
	commit, err := here.Commit(ref)
	if err != nil {
		return "", noSuchCommit()
	}
	return commit, nil
}

// ErrNoSuchCommit is wrapped by the errors for a branch, tag or commit that git does not know.
var ErrNoSuchCommit = errors.New("no such commit")

// noSuchCommit returns the error for a ref that git cannot resolve. Its git queries only select the
// hint, so their errors are ignored.
func noSuchCommit() error {
	if shallow, _ := here.Run("rev-parse", "--is-shallow-repository"); shallow == "true" {
		return cli.Usagef("fetch all commits with git fetch --unshallow (in CI: fetch-depth: 0)",
			"%w in this shallow clone", ErrNoSuchCommit)
	}
	if commitCount, _ := here.Run("rev-list", "--count", "HEAD"); commitCount == "1" {
		return cli.Usagef("commit a change first: comparing needs two commits",
			"%w: this repository has only its first one", ErrNoSuchCommit)
	}
	return cli.Usagef("give a branch, a tag, a commit or the path of a latencydemo; git fetch gets missing commits",
		"%w", ErrNoSuchCommit)
}

// here runs git in the working directory.
var here git.Runner
