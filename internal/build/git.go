package build

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// checkout is a git working tree of this module. Its methods ask git which code the tree contains,
// so that a benchmark result can be traced to its source. They never modify the repository.
type checkout struct{ root string }

// Errors that LDFlags returns when the source cannot be identified.
var (
	ErrNoGit       = errors.New("git not found")
	ErrNotCheckout = errors.New("not a checkout of module " + modulePath)
	ErrNoCommit    = errors.New("no commit yet")
)

// openCheckout finds the working tree that contains dir ("" is the working directory). It fails if
// that tree is not a checkout of this module.
func openCheckout(dir string) (checkout, error) {
	if dir == "" {
		dir = "."
	}
	if _, err := exec.LookPath("git"); err != nil {
		return checkout{}, fmt.Errorf("%w: %w", ErrNoGit, err)
	}
	out, err := git(dir, "rev-parse", "--show-toplevel")
	if err != nil {
		return checkout{}, fmt.Errorf("%s: %w: %w", dir, ErrNotCheckout, err)
	}
	root := filepath.FromSlash(out)
	module, err := moduleOf(filepath.Join(root, "go.mod"))
	if err != nil {
		return checkout{}, fmt.Errorf("%s: %w: %w", root, ErrNotCheckout, err)
	}
	if module != modulePath {
		return checkout{}, fmt.Errorf("%s: %w: module %s", root, ErrNotCheckout, module)
	}
	return checkout{root: root}, nil
}

// moduleOf returns the module path in a go.mod file.
func moduleOf(file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == "module" {
			return strings.Trim(fields[1], `"`), nil
		}
	}
	return "", errors.New("no module line")
}

const (
	// resultsDir holds measurements rather than code, so it is no part of a build's identity.
	resultsDir = "results"
	// exceptResults is a git pathspec that excludes resultsDir.
	exceptResults = ":(exclude,top)" + resultsDir
)

// state returns the commit of HEAD, and whether there are uncommitted changes outside resultsDir.
func (c checkout) state() (commit string, dirty bool, err error) {
	commit, err = c.head()
	if err != nil {
		return "", false, fmt.Errorf("%w: %w", ErrNoCommit, err)
	}
	status, err := git(c.root, "status", "--porcelain", "--untracked-files=all", "--", ".", exceptResults)
	return commit, status != "", err
}

// head returns the commit that is checked out.
func (c checkout) head() (string, error) {
	return git(c.root, "rev-parse", "--verify", "HEAD^{commit}")
}

// gitTimeout is the timeout for each git command.
const gitTimeout = 10 * time.Second

// git runs a git command in dir and returns its output without trailing newlines.
func git(dir string, args ...string) (string, error) {
	return gitWithEnv(dir, nil, args...)
}

// gitWithEnv is like git, but adds env to the command's environment.
func gitWithEnv(dir string, env []string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()
	// Disable core.fsmonitor, which would start an arbitrary user-configured program.
	fullArgs := append([]string{"-c", "core.fsmonitor=false", "-c", "core.quotePath=true"}, args...)
	cmd := exec.CommandContext(ctx, "git", fullArgs...)
	cmd.Dir = dir
	cmd.Env = append(GitEnv(os.Environ()), env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if ctx.Err() != nil {
		err = ctx.Err() // report the timeout rather than the signal that killed git
	}
	if err != nil {
		firstLine, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n")
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, firstLine)
	}
	return strings.TrimRight(string(out), "\r\n"), nil
}

// GitEnv returns a copy of env that makes git behave predictably. It removes variables that select
// another repository or change how paths are matched. It also selects the C locale and disables
// optional locks and prompts.
func GitEnv(env []string) []string {
	var clean []string
	for _, entry := range env {
		name, _, _ := strings.Cut(entry, "=")
		if !slices.Contains(unwantedEnv, name) {
			clean = append(clean, entry)
		}
	}
	return append(clean, "LC_ALL=C", "GIT_OPTIONAL_LOCKS=0", "GIT_TERMINAL_PROMPT=0")
}

// unwantedEnv lists the variables that GitEnv removes.
var unwantedEnv = []string{
	// These select another repository, as happens inside a git hook.
	"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_NAMESPACE", "GIT_PREFIX",
	"GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES",
	// These change how paths are matched.
	"GIT_LITERAL_PATHSPECS", "GIT_GLOB_PATHSPECS", "GIT_NOGLOB_PATHSPECS", "GIT_ICASE_PATHSPECS",
	// GitEnv sets its own locale.
	"LC_ALL",
}
