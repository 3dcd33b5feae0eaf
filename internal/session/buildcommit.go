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

// buildCommit builds commands, such as latencydemo, from s.Commit and writes them into dir. They are for one arm (side) of a
// comparison. All arms use the toolchain and the flags of this checkout, so that only the code differs.
func (s Source) buildCommit(ctx context.Context, arm, dir string, commands []string) (err error) {
	tmp, err := os.MkdirTemp("", "felix-ab-")
	if err != nil {
		return err
	}
	tree := filepath.Join(tmp, arm) // a second worktree of the repository, so that this checkout stays as it is
	defer func() {
		_, _ = git("worktree", "remove", "--force", tree) // fails if the worktree was not created
		err = errors.Join(err, os.RemoveAll(tmp))
		_, _ = git("worktree", "prune") // forgets the worktree if only its files could be removed
	}()
	if _, err := git("worktree", "add", "--quiet", "--detach", "--force", tree, s.Commit); err != nil {
		return doesNotBuild(arm, err)
	}
	for _, command := range commands {
		if _, err := os.Stat(filepath.Join(tree, commandDirs[command])); err == nil {
			continue
		}
		if command == BrokerFile { // added later than latencydemo
			return cli.Usagef("compare with a later commit, or use --bench own",
				"%s: commit %s has no brokerd, which --bench head needs", arm, phrase.ShortHash(s.Commit))
		}
		return cli.Usagef("compare with a later commit", "%s: commit %s has no %s", arm, phrase.ShortHash(s.Commit), command)
	}
	ldflags, err := build.LDFlags(tree)
	if err != nil {
		return doesNotBuild(arm, err)
	}
	env := append(os.Environ(), "GOWORK=off") // a workspace could replace code of the commit
	if version, err := exec.CommandContext(ctx, "go", "env", "GOVERSION").Output(); err == nil {
		env = append(env, "GOTOOLCHAIN="+strings.TrimSpace(string(version)))
	}
	return s.buildCommands(ctx, arm, tree, env, ldflags, dir, commands)
}
