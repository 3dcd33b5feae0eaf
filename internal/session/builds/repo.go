package builds

import (
	"context"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/record/runrecord"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Repo is the git repository of a third-party server. The zero value is the checkout of Felix Bench that contains the working
// directory.
type Repo struct {
	Dir     string // path of a local checkout
	Command string // shell command that builds the server
	Subdir  string // where in the repository Command runs; "" = at its root
}

// Commit returns the full id of the commit that ref names.
func (r Repo) Commit(ref string) (string, error) {
	repo := git.Runner{Dir: r.Dir}
	commit, err := r.resolve(ref)
	if err == nil {
		return commit, nil
	}
	if _, err := repo.Run("rev-parse", "--git-dir"); err != nil { // r.Dir is not a repository
		return "", cli.Usagef("give the directory of a checkout", "--repo %s: %w", r.Dir, err)
	}
	return "", cli.Usagef("give a branch, a tag or a commit of that repository; "+r.fetchHint(),
		"--repo %s: %w: %s", r.Dir, ErrNoSuchCommit, ref)
}

// Build clones the repository into dir, checks out commit, adds work and runs r.Command in the clone. The
// clone shares its git objects with the original repository, which is not modified.
func (r Repo) Build(ctx context.Context, commit string, work Work, dir string) (runrecord.Build, error) {
	treeID, err := r.cloneAt(commit, dir)
	if err == nil && !work.IsZero() {
		treeID, err = work.copyTo(dir)
	}
	if err != nil {
		return runrecord.Build{}, err
	}
	if out, err := deployment.Shell(ctx, r.Command, filepath.Join(dir, r.Subdir), git.Env(os.Environ())); err != nil {
		if ctx.Err() != nil {
			return runrecord.Build{}, ctx.Err()
		}
		return runrecord.Build{}, cli.Usagef("choose a commit that builds, or correct --build",
			"commit %s%s does not build with %q: %w: %s",
			phrase.ShortHash(commit), work.Clause(), secret.Command(r.Command), err,
			lastLines(secret.HideOutput(string(out), "--build", r.Command), maxBuildErrorLines))
	}
	return runrecord.Build{
		Commit:     &commit,
		Dirty:      new(len(work.Changed) > 0),
		TreeDigest: &treeID,
		Source:     "git",
		Optimized:  true,
	}, nil
}

// cloneAt clones the repository into dir, checks out commit with its submodules, and returns the id of the commit's tree.
func (r Repo) cloneAt(commit, dir string) (treeID string, err error) {
	repoDir, err := filepath.Abs(r.Dir)
	if err != nil {
		return "", err
	}
	if err := sharedClone(repoDir, commit, dir); err != nil {
		return "", err
	}
	if err := checkOutSubmodules(dir, repoDir); err != nil {
		return "", err
	}
	return git.Runner{Dir: dir}.Run("rev-parse", commit+"^{tree}")
}
