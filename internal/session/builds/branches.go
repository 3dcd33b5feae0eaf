package builds

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cli"
	"felix/internal/small/phrase"
)

// find returns the full id of a commit of r, which may be the checkout of Felix Bench.
func (r Repo) find(ref string) (string, error) {
	if r.Dir == "" {
		return findCommit(ref)
	}
	return r.Commit(ref)
}

// BranchPoint returns the last commit that two branches have in common.
func (r Repo) BranchPoint(base, head string) (string, error) {
	var ids []string
	for _, ref := range []string{base, head} {
		id, err := r.find(ref)
		if err != nil {
			return "", fmt.Errorf("%s...%s: %w", base, head, err)
		}
		ids = append(ids, id)
	}
	point, err := r.git().Run("merge-base", ids[0], ids[1])
	switch {
	case err == nil && r.mayHideLaterPoint(point, ids):
		return "", cli.Usagef(r.fetchHint(), "this shallow clone lacks commits that may be the branch point of %s and %s", base, head)
	case err == nil:
		return point, nil
	case r.isShallow():
		return "", cli.Usagef(r.fetchHint(), "%s and %s have no common ancestor in this shallow clone", base, head)
	}
	return "", cli.Usagef("name two commits of one history", "%s and %s have no common ancestor", base, head)
}

// mayHideLaterPoint reports whether a line of the history of the tips is cut off before it reaches point, the last common commit
// that git sees. Past a merge, git finds an old common commit along one line, while the true one lies beyond the cut of another.
func (r Repo) mayHideLaterPoint(point string, tips []string) bool {
	if !r.isShallow() || slices.Contains(tips, point) {
		return false
	}
	cuts, err := r.git().Run(slices.Concat([]string{"rev-list", "--max-parents=0"}, tips, []string{"^" + point, "--"})...)
	return err != nil || cuts != ""
}

// Apart returns how many commits only base has, and how many only head. Both are 0 if git knows no common ancestor.
func (r Repo) Apart(baseID, headID string) (onlyBase, onlyHead int) {
	if _, err := r.git().Run("merge-base", baseID, headID); err != nil {
		return 0, 0
	}
	counts, _ := r.git().Run("rev-list", "--left-right", "--count", baseID+"..."+headID, "--")
	left, right, _ := strings.Cut(counts, "\t")
	onlyBase, _ = strconv.Atoi(left)
	onlyHead, _ = strconv.Atoi(right)
	return onlyBase, onlyHead
}

// resolve returns the full id of a commit. A branch that was fetched but never checked out, as in CI, is that of the remote.
func (r Repo) resolve(ref string) (string, error) {
	commit, err := r.git().Commit(ref)
	if err == nil {
		return commit, nil
	}
	name := ref[:strings.IndexAny(ref+"~", "~^@")]
	if _, unknown := r.git().Commit(name); unknown != nil && name != "" {
		return r.git().Commit("refs/remotes/" + r.remote() + "/" + ref)
	}
	return "", err
}

func (r Repo) isShallow() bool {
	shallow, _ := r.git().Run("rev-parse", "--is-shallow-repository")
	return shallow == "true"
}

// remote returns "origin", unless the repository has only other remotes.
func (r Repo) remote() string {
	list, _ := r.git().Run("remote")
	if remotes := strings.Fields(list); len(remotes) > 0 && !slices.Contains(remotes, "origin") {
		return remotes[0]
	}
	return "origin"
}

// fetchHint has the command that gets all branches and tags. A plain git fetch gets only the one branch that CI has cloned.
func (r Repo) fetchHint() string {
	words := []string{"git"}
	if r.Dir != "" && r.Dir != "." {
		words = append(words, "-C", r.Dir)
	}
	words = append(words, "fetch", "--tags")
	if r.isShallow() {
		words = append(words, "--unshallow")
	}
	remote := r.remote()
	return "to get missing commits: " + phrase.Shell(append(words, remote, "+refs/heads/*:refs/remotes/"+remote+"/*")...)
}
