package session

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/phrase"
)

// CommitRange resolves the two ends of a bisection, the search for the commit that introduced a performance regression, to
// full commit ids. It fails unless good is an ancestor of bad, because otherwise the first bad commit need not lie between
// them.
func CommitRange(good, bad string) (goodID, badID string, err error) {
	if goodID, err = findCommit(good); err != nil {
		return "", "", err
	}
	if badID, err = findCommit(bad); err != nil {
		return "", "", err
	}
	mergeBase, err := git("merge-base", goodID, badID)
	switch {
	case err != nil:
		return "", "", cli.Usagef("name two commits of one history", "%s and %s have no common ancestor", good, bad)
	case goodID == badID:
		return "", "", cli.Usagef("name an older commit first", "%s and %s are the same commit", good, bad)
	case mergeBase == badID:
		return "", "", cli.Usagef("write the good commit first: matrix bisect "+bad+" "+good, "%s is older than %s", bad, good)
	case mergeBase != goodID:
		return "", "", cli.Usagef("begin at the last common commit, "+phrase.ShortHash(mergeBase),
			"%s is not an ancestor of %s", good, bad)
	}
	return goodID, badID, nil
}

// Suspects returns the commits that may have caused the regression: the commits reachable from bad but not from any good
// commit. The first element is the best bisection point and should be tested next. The last element is bad itself.
//
// Commits that do not descend from a good commit, such as the commits of an older branch, are omitted, because they cannot
// be compared with a good commit. The branch's merge commit represents them.
func Suspects(bad string, good []string) ([]string, error) {
	return listSuspects(bad, good, "--bisect-all")
}

// SuspectsInOrder returns the same commits as Suspects in topological order, parents first.
func SuspectsInOrder(bad string, good []string) ([]string, error) {
	return listSuspects(bad, good, "--topo-order", "--reverse")
}

// listSuspects lists the suspects in the order that orderFlags select for git rev-list, and moves bad to the end.
func listSuspects(bad string, good []string, orderFlags ...string) ([]string, error) {
	out, err := git(slices.Concat([]string{"rev-list", "--ancestry-path"}, orderFlags, []string{bad, "--not"}, good)...)
	if err != nil {
		return nil, err
	}
	var suspects []string
	for line := range strings.Lines(out) { // such as "<id> (dist=3)"
		if id, _, _ := strings.Cut(strings.TrimSpace(line), " "); id != bad {
			suspects = append(suspects, id)
		}
	}
	return append(suspects, bad), nil
}

// CommitTitle returns the short id and the subject of a commit.
func CommitTitle(id string) string {
	title, err := git("show", "--no-patch", "--format=%s", id)
	if err != nil {
		return phrase.ShortHash(id)
	}
	return phrase.ShortHash(id) + " " + title
}

// Parent returns the first parent of a commit, or "" if it has none.
func Parent(id string) string {
	parent, _ := git("rev-parse", "--verify", "--quiet", id+"^1") // prints nothing if it fails
	return parent
}

// findCommit resolves a branch, a tag or a commit to a full commit id. If ref cannot be resolved, the error carries a hint
// for the most likely cause.
func findCommit(ref string) (string, error) {
	if strings.HasPrefix(ref, "-") {
		return "", cli.Usagef("give a branch, a tag or a commit", "%q is not a commit", ref)
	}
	if _, err := git("rev-parse", "--show-toplevel"); err != nil {
		return "", cli.Usagef("run the command inside the checkout, or give the path of a latencydemo",
			"cannot look for a commit: no checkout here: %w", err)
	}
	if _, err := git("rev-parse", "--verify", "--quiet", "HEAD^{commit}"); err != nil {
		return "", cli.Usagef("commit your work first: comparing needs two commits", "this repository has no commit")
	}
	commit, err := git("rev-parse", "--verify", "--quiet", "--end-of-options", ref+"^{commit}")
	if err == nil {
		return commit, nil
	}
	if shallow, _ := git("rev-parse", "--is-shallow-repository"); shallow == "true" {
		return "", cli.Usagef("fetch all commits with git fetch --unshallow (in CI: fetch-depth: 0)",
			"no such commit in this shallow clone")
	}
	if commitCount, _ := git("rev-list", "--count", "HEAD"); commitCount == "1" {
		return "", cli.Usagef("commit a change first: comparing needs two commits",
			"no such commit: this repository has only its first one")
	}
	return "", cli.Usagef("give a branch, a tag, a commit or the path of a latencydemo; git fetch gets missing commits",
		"no such commit")
}

// git runs git in the working directory and returns its trimmed stdout. On failure, the error text is git's stderr, if any.
func git(args ...string) (string, error) { return gitIn("", args...) }

// gitIn is like git, but runs in dir.
func gitIn(dir string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Stderr, cmd.Env = dir, &stderr, build.CleanEnv(os.Environ())
	out, err := cmd.Output()
	if text := strings.TrimSpace(stderr.String()); err != nil && text != "" {
		return "", errors.New(strings.ReplaceAll(text, "\n", ": "))
	}
	return strings.TrimSpace(string(out)), err
}
