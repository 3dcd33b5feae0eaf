package session

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/subprocess"
)

// Server is somebody else's server, built from a commit of its repository. A comparison has one for each commit. One
// latencydemo, which knows the protocol, starts and measures all of them.
type Server struct {
	Command string // starts the server; see latencydemo --serve
	Dir     string // where it was built: a clone of the repository, at the commit
}

// Repo is somebody else's repository, and the shell command that builds a server in it.
type Repo struct{ Dir, Command string }

// Commit returns the full id of the commit that ref names.
func (r Repo) Commit(ref string) (string, error) {
	commit, err := gitIn(r.Dir, "rev-parse", "--verify", "--quiet", "--end-of-options", ref+"^{commit}")
	if err == nil {
		return commit, nil
	}
	if _, err := gitIn(r.Dir, "rev-parse", "--git-dir"); err != nil { // it is no repository at all
		return "", cli.Usagef("give the directory of a checkout", "--repo %s: %w", r.Dir, err)
	}
	return "", cli.Usagef("give a branch, a tag or a commit of that repository; git fetch gets missing commits",
		"--repo %s: no such commit: %s", r.Dir, ref)
}

// Build clones the repository into dir, checks out a commit and builds it. The clone borrows its objects from the
// repository, which stays as it is.
func (r Repo) Build(ctx context.Context, commit, dir string) (runrecord.Build, error) {
	from, err := filepath.Abs(r.Dir)
	if err != nil {
		return runrecord.Build{}, err
	}
	if _, err := git("clone", "--quiet", "--shared", "--no-checkout", from, dir); err != nil {
		return runrecord.Build{}, fmt.Errorf("clone %s: %w", r.Dir, err)
	}
	if _, err := gitIn(dir, "checkout", "--quiet", "--detach", commit); err != nil {
		return runrecord.Build{}, fmt.Errorf("check out %s: %w", phrase.ShortHash(commit), err)
	}
	tree, err := gitIn(dir, "rev-parse", commit+"^{tree}")
	if err != nil {
		return runrecord.Build{}, err
	}
	// OwnGroup lets Cancel kill the compilers too. It also makes the kernel kill the command when this thread ends, so the
	// goroutine keeps the thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, "sh", "-c", r.Command)
	cmd.Dir, cmd.Env = dir, build.CleanEnv(os.Environ())
	cmd.SysProcAttr, cmd.WaitDelay = subprocess.OwnGroup(), subprocess.OutputGrace
	cmd.Cancel = func() error {
		subprocess.KillGroup(cmd.Process)
		return nil
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		if ctx.Err() != nil {
			return runrecord.Build{}, ctx.Err()
		}
		return runrecord.Build{}, cli.Usagef("choose a commit that builds, or correct --build",
			"commit %s does not build with %q: %w: %s", phrase.ShortHash(commit), r.Command, err, lastLines(string(out), 12))
	}
	return runrecord.Build{Commit: &commit, Dirty: new(false), TreeDigest: &tree, Source: "git", Optimized: true}, nil
}
