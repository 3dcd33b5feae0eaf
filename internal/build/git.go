package build

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// checkout is a git working tree of this module. Its methods ask git which code the tree contains, so that a benchmark
// result can be traced to its source. They never modify the repository.
type checkout struct{ root string }

// Errors that LDFlags returns when the source cannot be identified.
var (
	ErrNoGit       = errors.New("git not found")
	ErrNotCheckout = errors.New("not a checkout of module " + modulePath)
	ErrNoCommit    = errors.New("no commit yet")
)

// openCheckout finds the working tree that contains dir. It fails if that tree is not a checkout of this module.
func openCheckout(dir string) (checkout, error) {
	if dir == "" {
		dir = "."
	}
	if _, err := exec.LookPath("git"); err != nil {
		return checkout{}, fmt.Errorf("%w: %w", ErrNoGit, err)
	}
	out, err := git(dir, nil, "rev-parse", "--show-toplevel")
	if err != nil {
		return checkout{}, fmt.Errorf("%s: %w: %w", dir, ErrNotCheckout, err)
	}
	root := filepath.FromSlash(out)
	if module, err := moduleOf(filepath.Join(root, "go.mod")); err != nil {
		return checkout{}, fmt.Errorf("%s: %w: %w", root, ErrNotCheckout, err)
	} else if module != modulePath {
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

// excludeResults is a git pathspec for everything except results/, which holds measurements rather than code.
var excludeResults = []string{"--", ".", ":(exclude,top)results"}

// state returns the commit of HEAD, and whether there are uncommitted changes outside results/.
func (c checkout) state() (commit string, dirty bool, err error) {
	if commit, err = git(c.root, nil, "rev-parse", "--verify", "HEAD^{commit}"); err != nil {
		return "", false, fmt.Errorf("%w: %w", ErrNoCommit, err)
	}
	args := append([]string{"status", "--porcelain", "--untracked-files=all"}, excludeResults...)
	status, err := git(c.root, nil, args...)
	return commit, status != "", err
}

// digests identify the content of a checkout.
type digests struct {
	tree  string // git's tree id, without results/
	bench string // SHA-256 of the packages that do the measuring
}

// currentDigests returns the digests of the working tree, including uncommitted changes.
func (c checkout) currentDigests() (d digests, err error) {
	if d.bench, err = benchDigestOf(os.DirFS(c.root)); err != nil {
		return d, err
	}
	tmp, err := os.MkdirTemp("", "felix-tree-")
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	// Start from HEAD, so that a tracked file counts even if an ignore pattern matches it.
	env, err := c.newIndex(tmp, "HEAD")
	if err != nil {
		return d, err
	}
	if _, err := git(c.root, env, append([]string{"add", "-A"}, excludeResults...)...); err != nil {
		return d, err
	}
	d.tree, err = git(c.root, env, "write-tree")
	return d, err
}

// digestsOfCommit returns the digests of a commit, regardless of what is checked out.
func (c checkout) digestsOfCommit(commit string) (d digests, err error) {
	tmp, err := os.MkdirTemp("", "felix-tree-")
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	env, err := c.newIndex(tmp, commit)
	if err != nil {
		return d, err
	}
	if d.tree, err = git(c.root, env, "write-tree"); err != nil {
		return d, err
	}
	// The bench digest is computed from files, so export the commit's benchPackages to a temporary directory.
	list, err := git(c.root, env, append([]string{"ls-files", "-z", "--"}, benchPackages...)...)
	if err != nil {
		return d, err
	}
	files := strings.FieldsFunc(list, func(r rune) bool { return r == 0 }) // -z terminates each name with NUL
	exportDir := filepath.Join(tmp, "files")
	args := append([]string{"checkout-index", "--prefix=" + filepath.ToSlash(exportDir) + "/", "--"}, files...)
	if _, err := git(c.root, env, args...); err != nil {
		return d, err
	}
	d.bench, err = benchDigestOf(os.DirFS(exportDir))
	return d, err
}

// newIndex creates a temporary git index in the empty directory dir, holding the files of commit except results/. The
// returned environment makes git use this index and write new objects to dir, so the repository itself is only read.
func (c checkout) newIndex(dir, commit string) (env []string, err error) {
	objects, err := git(c.root, nil, "rev-parse", "--path-format=absolute", "--git-path", "objects")
	if err != nil {
		return nil, err
	}
	if alternates := os.Getenv("GIT_ALTERNATE_OBJECT_DIRECTORIES"); alternates != "" {
		objects += string(os.PathListSeparator) + alternates
	}
	env = []string{
		"GIT_INDEX_FILE=" + filepath.Join(dir, "index"),
		"GIT_OBJECT_DIRECTORY=" + filepath.Join(dir, "objects"),
		"GIT_ALTERNATE_OBJECT_DIRECTORIES=" + objects,
	}
	if err := os.Mkdir(filepath.Join(dir, "objects"), 0o700); err != nil {
		return nil, err
	}
	if _, err := git(c.root, env, "read-tree", commit); err != nil {
		return nil, err
	}
	_, err = git(c.root, env, "rm", "-r", "-q", "--cached", "--ignore-unmatch", "--", "results")
	return env, err
}

// gitTimeout is the timeout for each git command.
const gitTimeout = 10 * time.Second

// git runs a git command in dir, with env added to the environment, and returns its output without trailing newlines.
func git(dir string, env []string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()
	// Disable core.fsmonitor, which would start an arbitrary user-configured program.
	fullArgs := append([]string{"-c", "core.fsmonitor=false", "-c", "core.quotePath=true"}, args...)
	cmd := exec.CommandContext(ctx, "git", fullArgs...)
	cmd.Dir = dir
	cmd.Env = append(CleanEnv(os.Environ()), env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		line, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n")
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, line)
	}
	return strings.TrimRight(string(out), "\r\n"), nil
}

// CleanEnv returns a copy of env that makes git behave predictably. It removes variables that select another repository
// (as set inside a git hook) or change how paths are matched. It also selects the C locale and disables optional locks
// and prompts.
func CleanEnv(env []string) []string {
	out := make([]string, 0, len(env)+3)
	for _, e := range env {
		name, _, _ := strings.Cut(e, "=")
		switch name {
		case "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES",
			"GIT_COMMON_DIR", "GIT_NAMESPACE", "GIT_PREFIX", "GIT_LITERAL_PATHSPECS", "GIT_GLOB_PATHSPECS",
			"GIT_NOGLOB_PATHSPECS", "GIT_ICASE_PATHSPECS", "LC_ALL":
			continue
		}
		out = append(out, e)
	}
	return append(out, "LC_ALL=C", "GIT_OPTIONAL_LOCKS=0", "GIT_TERMINAL_PROMPT=0")
}
