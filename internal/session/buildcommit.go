package session

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/phrase"
)

// buildCommit builds the named commands, such as latencydemo, from s.Commit into dir, for one arm (side) of a comparison. It
// builds in a temporary git worktree, so the user's checkout is untouched. All arms use the toolchain and flags of the
// current checkout, so that only the code differs.
func (s Source) buildCommit(ctx context.Context, arm, dir string, commands []string) (err error) {
	tmp, err := os.MkdirTemp("", "felix-ab-")
	if err != nil {
		return err
	}
	worktree := filepath.Join(tmp, arm)
	defer func() {
		_, _ = git("worktree", "remove", "--force", worktree) // fails if the worktree was not created
		err = errors.Join(err, os.RemoveAll(tmp))
		_, _ = git("worktree", "prune") // unregisters the worktree if "worktree remove" failed
	}()
	if _, err := git("worktree", "add", "--quiet", "--detach", "--force", worktree, s.Commit); err != nil {
		return doesNotBuild(arm, err)
	}
	// An old commit may predate a command.
	for _, command := range commands {
		if _, err := os.Stat(filepath.Join(worktree, commandDirs[command])); err == nil {
			continue
		}
		if command == BrokerFile { // brokerd is newer than latencydemo, and --bench own works without it
			return cli.Usagef("compare with a later commit, or use --bench own",
				"%s: commit %s has no brokerd, which --bench head needs", arm, phrase.ShortHash(s.Commit))
		}
		return cli.Usagef("compare with a later commit", "%s: commit %s has no %s", arm, phrase.ShortHash(s.Commit), command)
	}
	ldflags, err := build.LDFlags(worktree)
	if err != nil {
		return doesNotBuild(arm, err)
	}
	env := append(os.Environ(), "GOWORK=off") // a go.work file could substitute code from outside the commit
	if version, err := exec.CommandContext(ctx, "go", "env", "GOVERSION").Output(); err == nil {
		env = append(env, "GOTOOLCHAIN="+strings.TrimSpace(string(version)))
	}
	return s.buildCommands(ctx, arm, worktree, env, ldflags, dir, commands)
}
