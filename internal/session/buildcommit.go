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

// buildCommit builds the named commands, such as latencydemo, from s.Commit into dir. It builds in
// a temporary git worktree, so the user's checkout is untouched. arm names the side of the
// comparison that the binaries are for.
func (s Source) buildCommit(ctx context.Context, arm, dir string, commands []string) (err error) {
	tmp, err := os.MkdirTemp("", "felix-ab-")
	if err != nil {
		return err
	}
	worktree := filepath.Join(tmp, arm)
	defer func() { err = errors.Join(err, removeWorktree(worktree, tmp)) }()
	if _, err := here.Run("worktree", "add", "--quiet", "--detach", "--force", worktree, s.Commit); err != nil {
		return doesNotBuild(arm, err)
	}
	if err := s.checkHasCommands(arm, worktree, commands); err != nil {
		return err
	}
	ldflags, err := build.LDFlags(worktree)
	if err != nil {
		return doesNotBuild(arm, err)
	}
	builder := goBuilder{
		arm:     arm,
		root:    worktree,
		outDir:  dir,
		env:     pinnedGoEnv(ctx),
		ldflags: ldflags,
		systems: s.Systems,
	}
	return builder.buildAll(ctx, commands)
}

// checkHasCommands returns an error if the commit in worktree predates one of the commands.
func (s Source) checkHasCommands(arm, worktree string, commands []string) error {
	commit := phrase.ShortHash(s.Commit)
	for _, command := range commands {
		if _, err := os.Stat(filepath.Join(worktree, commandDirs[command])); err == nil {
			continue
		}
		if command == BrokerFile { // brokerd is newer than latencydemo, and --bench own works without it
			return cli.Usagef("compare with a later commit, or use --bench own",
				"%s: commit %s has no brokerd, which --bench head needs", arm, commit)
		}
		return cli.Usagef("compare with a later commit", "%s: commit %s has no %s", arm, commit, command)
	}
	return nil
}

// pinnedGoEnv returns an environment that selects the toolchain of the current checkout, so that
// the sides of a comparison differ only in their code. If the toolchain's version cannot be
// determined, the choice is left to the go command.
func pinnedGoEnv(ctx context.Context) []string {
	env := append(os.Environ(), "GOWORK=off") // a go.work file could substitute code from outside the commit
	version, err := exec.CommandContext(ctx, "go", "env", "GOVERSION").Output()
	if err != nil {
		return env
	}
	return append(env, "GOTOOLCHAIN="+strings.TrimSpace(string(version)))
}

// removeWorktree removes a worktree and the temporary directory that contains it.
func removeWorktree(worktree, tmp string) error {
	_, _ = here.Run("worktree", "remove", "--force", worktree) // fails if the worktree was not created
	err := os.RemoveAll(tmp)
	_, _ = here.Run("worktree", "prune") // unregisters the worktree if "worktree remove" failed
	return err
}
