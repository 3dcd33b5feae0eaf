// Package git runs the git command, unaffected by the locale and by the variables of a git hook.
package git

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Runner says where and how git runs. The zero value runs it in the working directory, for as long as it takes.
type Runner struct {
	Dir     string
	Env     []string      // NAME=value entries added to git's environment
	Timeout time.Duration // for each command; 0 = none
}

// QueryTimeout is the Timeout for callers that can go on without git's answer.
const QueryTimeout = 10 * time.Second

// Run runs a git command and returns its output without trailing newlines. The error quotes git's stderr, if any.
func (r Runner) Run(args ...string) (string, error) {
	ctx := context.Background()
	if r.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	// Disable core.fsmonitor, which would start an arbitrary user-configured program.
	fullArgs := append([]string{"-c", "core.fsmonitor=false", "-c", "core.quotePath=true"}, args...)
	cmd := exec.CommandContext(ctx, "git", fullArgs...)
	cmd.Dir = r.Dir
	cmd.Env = append(Env(os.Environ()), r.Env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	complaint := strings.ReplaceAll(strings.TrimSpace(stderr.String()), "\n", ": ")
	switch {
	case err == nil:
		return strings.TrimRight(string(out), "\r\n"), nil
	case ctx.Err() != nil: // report the timeout rather than the signal that killed git
		return "", fmt.Errorf("git %s: %w", args[0], ctx.Err())
	case complaint != "":
		return "", fmt.Errorf("git %s: %s", args[0], complaint)
	}
	return "", fmt.Errorf("git %s: %w", args[0], err)
}

// Commit returns the full id of the commit that ref names.
func (r Runner) Commit(ref string) (string, error) {
	return r.Run("rev-parse", "--verify", "--end-of-options", ref+"^{commit}")
}

// Abbreviates reports whether ref is the id of the commit, whole or shortened. Git takes no id of fewer than four digits, so
// a shorter ref is a branch or a tag, even if the id begins with it.
func Abbreviates(ref, commit string) bool {
	const fewestDigits = 4
	return len(ref) >= fewestDigits && strings.HasPrefix(commit, ref)
}

// Env returns a copy of env that makes git behave predictably. It removes variables that select
// another repository or change how paths are matched. It also selects the C locale and disables
// optional locks and prompts.
func Env(env []string) []string {
	var clean []string
	for _, entry := range env {
		name, _, _ := strings.Cut(entry, "=")
		if !slices.Contains(unwantedEnv, name) {
			clean = append(clean, entry)
		}
	}
	return append(clean, "LC_ALL=C", "GIT_OPTIONAL_LOCKS=0", "GIT_TERMINAL_PROMPT=0")
}

// unwantedEnv lists the variables that Env removes.
var unwantedEnv = []string{
	// These select another repository, as happens inside a git hook.
	"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_NAMESPACE", "GIT_PREFIX",
	"GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES",
	// These change how paths are matched.
	"GIT_LITERAL_PATHSPECS", "GIT_GLOB_PATHSPECS", "GIT_NOGLOB_PATHSPECS", "GIT_ICASE_PATHSPECS",
	// Env sets its own locale.
	"LC_ALL",
}
