package builds

import (
	"errors"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
)

// CommitRange resolves the two ends of a bisection to full commit ids. It fails unless good is an
// ancestor of bad, because otherwise the first bad commit need not lie between them.
func (r Repo) CommitRange(good, bad string) (goodID, badID string, err error) {
	return r.ends(good, bad, "write the good commit first: matrix bisect "+bad+" "+good)
}

// ends is CommitRange with the hint for ends in the wrong order.
func (r Repo) ends(good, bad, reversedHint string) (goodID, badID string, err error) {
	if goodID, err = r.find(good); err != nil {
		return "", "", err
	}
	if badID, err = r.find(bad); err != nil {
		return "", "", err
	}
	mergeBase, err := r.git().Run("merge-base", goodID, badID)
	switch {
	case err != nil:
		return "", "", cli.Usagef("name two commits of one history", "%s and %s have no common ancestor", good, bad)
	case goodID == badID:
		return "", "", cli.Usagef("name an older commit first", "%s and %s are the same commit", good, bad)
	case mergeBase == badID:
		return "", "", cli.Usagef(reversedHint, "%s is older than %s", bad, good)
	case mergeBase != goodID:
		return "", "", cli.Usagef("begin at the last common commit, "+phrase.ShortHash(mergeBase),
			"%s is not an ancestor of %s", good, bad)
	}
	return goodID, badID, nil
}

// FirstParents returns first and then the first parents of last that descend from it, oldest first and with last itself.
func (r Repo) FirstParents(first, last string) ([]string, error) {
	firstID, lastID, err := r.ends(first, last, "write the older commit first: "+last+".."+first)
	if err != nil {
		return nil, err
	}
	descendants, err := r.SuspectsInOrder(lastID, []string{firstID})
	if err != nil {
		return nil, err
	}
	out, err := r.git().Run("rev-list", "--first-parent", "--reverse", lastID, "--not", firstID)
	line := strings.Fields(out)
	// If first lies on a branch that was merged, the line begins with commits that lack it.
	from := slices.IndexFunc(line, func(id string) bool { return slices.Contains(descendants, id) })
	return append([]string{firstID}, line[max(0, from):]...), err
}

// Suspects returns the commits that may have caused the regression: the commits reachable from bad
// but not from any good commit. The first element is the best bisection point and should be tested
// next. The last element is bad itself.
//
// Commits that do not descend from a good commit, such as the commits of an older branch, are
// omitted, because they cannot be compared with a good commit. The branch's merge commit represents
// them.
func (r Repo) Suspects(bad string, good []string) ([]string, error) {
	return r.listSuspects(bad, good, "--bisect-all")
}

// SuspectsInOrder returns the same commits as Suspects in topological order, parents first.
func (r Repo) SuspectsInOrder(bad string, good []string) ([]string, error) {
	return r.listSuspects(bad, good, "--topo-order", "--reverse")
}

// listSuspects lists the suspects in the order that orderFlags select for git rev-list, and moves
// bad to the end.
func (r Repo) listSuspects(bad string, good []string, orderFlags ...string) ([]string, error) {
	args := slices.Concat([]string{"rev-list", "--ancestry-path"}, orderFlags, []string{bad, "--not"}, good)
	out, err := r.git().Run(args...)
	if err != nil {
		return nil, err
	}
	var suspects []string
	for line := range strings.Lines(out) {
		id, _, _ := strings.Cut(strings.TrimSpace(line), " ") // --bisect-all prints "<id> (dist=3)"
		if id != bad {
			suspects = append(suspects, id)
		}
	}
	return append(suspects, bad), nil
}

// CommitTitle returns the short id and the subject of a commit, or only the id if git cannot show
// the commit.
func (r Repo) CommitTitle(id string) string {
	title, err := r.git().Run("show", "--no-patch", "--format=%s", id)
	if err != nil {
		return phrase.ShortHash(id)
	}
	return phrase.ShortHash(id) + " " + title
}

// Parent returns the first parent of a commit, or "" if it has none.
func (r Repo) Parent(id string) string {
	parent, _ := r.git().Commit(id + "^1") // "" if it fails
	return parent
}

func (r Repo) git() git.Runner { return git.Runner{Dir: r.Dir} }

// findCommit resolves a branch, a tag or a commit to a full commit id. If ref cannot be resolved,
// the error carries a hint for the most likely cause.
func findCommit(ref string) (string, error) {
	if strings.HasPrefix(ref, "-") {
		return "", cli.Usagef("give a branch, a tag or a commit", "%q is not a commit", ref)
	}
	if err := build.InCheckout(); errors.Is(err, build.ErrNoGit) {
		return "", cli.Usagef("install git, or give the path of a latencydemo", "comparing commits needs git on the PATH")
	} else if root := build.SourceRoot(); err != nil && root != "" && exists(root, ".git") {
		return "", cli.Usagef("make git status work here, or give the path of a latencydemo", "%w", err)
	} else if err != nil {
		return "", cli.Usagef("run it in a clone; for the commits of your own broker: matrix ab --repo DIR",
			"comparing commits of Felix Bench needs its checkout, and this directory is in none")
	}
	if _, err := here.Commit("HEAD"); err != nil {
		return "", cli.Usagef("commit your work first: comparing needs two commits", "this repository has no commit")
	}
	commit, err := Repo{}.resolve(ref)
	if err != nil {
		return "", noSuchCommit()
	}
	return commit, nil
}

// InHistory reports whether the commit with this full id is HEAD of the checkout, or one of its ancestors.
func InHistory(id string) bool {
	_, err := here.Run("merge-base", "--is-ancestor", id, "HEAD")
	return err == nil
}

// ErrNoSuchCommit is wrapped by the errors for a branch, tag or commit that git does not know.
var ErrNoSuchCommit = errors.New("no such commit")

// noSuchCommit returns the error for a ref that git cannot resolve. Its git queries only select the
// hint, so their errors are ignored.
func noSuchCommit() error {
	var checkout Repo
	if checkout.isShallow() {
		return cli.Usagef(checkout.fetchHint(), "%w in this shallow clone", ErrNoSuchCommit)
	}
	if commitCount, _ := here.Run("rev-list", "--count", "HEAD"); commitCount == "1" {
		return cli.Usagef("commit a change first: comparing needs two commits",
			"%w: this repository has only its first one", ErrNoSuchCommit)
	}
	return cli.Usagef("give a branch, a tag, a commit or the path of a latencydemo; "+checkout.fetchHint(),
		"%w", ErrNoSuchCommit)
}

// here runs git in the working directory.
var here git.Runner
