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

// checkout is a working tree of this module.
type checkout struct{ root string }

// Errors of LDFlags, which come from openCheckout and state.
var (
	ErrNoGit       = errors.New("git not found")
	ErrNotCheckout = errors.New("not a checkout of module " + modulePath)
	ErrNoCommit    = errors.New("no commit yet")
)

// openCheckout finds the working tree that contains dir. It returns an error if that is not a checkout of this
// module.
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

// withoutResults makes a git command leave out results/, which holds measurements and no code.
var withoutResults = []string{"--", ".", ":(exclude,top)results"}

// state returns the current commit, and whether the files differ from it.
func (c checkout) state() (commit string, dirty bool, err error) {
	if commit, err = git(c.root, nil, "rev-parse", "--verify", "HEAD^{commit}"); err != nil {
		return "", false, fmt.Errorf("%w: %w", ErrNoCommit, err)
	}
	args := append([]string{"status", "--porcelain", "--untracked-files=all"}, withoutResults...)
	status, err := git(c.root, nil, args...)
	return commit, status != "", err
}

// digests identify the content of a checkout.
type digests struct {
	tree  string // git's tree id, without results/
	bench string // SHA-256 of the packages that do the measuring
}

// currentDigests returns the digests of the files as they are now.
func (c checkout) currentDigests() (d digests, err error) {
	if d.bench, err = benchDigestOf(os.DirFS(c.root)); err != nil {
		return d, err
	}
	tmp, err := os.MkdirTemp("", "felix-tree-")
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	// Start from HEAD. So a tracked file counts even if an ignore pattern matches it.
	env, err := c.newIndex(tmp, "HEAD")
	if err != nil {
		return d, err
	}
	if _, err := git(c.root, env, append([]string{"add", "-A"}, withoutResults...)...); err != nil {
		return d, err
	}
	d.tree, err = git(c.root, env, "write-tree")
	return d, err
}

// digestsOfCommit returns the digests of a commit, whatever is checked out.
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
	list, err := git(c.root, env, append([]string{"ls-files", "-z", "--"}, benchPackages...)...)
	if err != nil {
		return d, err
	}
	files := strings.FieldsFunc(list, func(r rune) bool { return r == 0 }) // -z: each ends with a 0
	copied := filepath.Join(tmp, "files")
	args := append([]string{"checkout-index", "--prefix=" + filepath.ToSlash(copied) + "/", "--"}, files...)
	if _, err := git(c.root, env, args...); err != nil {
		return d, err
	}
	d.bench, err = benchDigestOf(os.DirFS(copied))
	return d, err
}

// newIndex creates a git index in dir, which must be empty. The index holds the files of a commit, without results/.
// env makes git use this index and write new objects to dir. So the repository itself is only read.
func (c checkout) newIndex(dir, commit string) (env []string, err error) {
	objects, err := git(c.root, nil, "rev-parse", "--path-format=absolute", "--git-path", "objects")
	if err != nil {
		return nil, err
	}
	if more := os.Getenv("GIT_ALTERNATE_OBJECT_DIRECTORIES"); more != "" {
		objects += string(os.PathListSeparator) + more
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

// gitTimeout bounds each call of git.
const gitTimeout = 10 * time.Second

// git runs git in dir and returns what it printed, without the final newline.
func git(dir string, env []string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()
	// A file system monitor can be any program that the user has configured. Do not start it.
	full := append([]string{"-c", "core.fsmonitor=false", "-c", "core.quotePath=true"}, args...)
	cmd := exec.CommandContext(ctx, "git", full...)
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

// CleanEnv returns the environment for a call of git. It removes variables that change which repository git uses, as in
// a git hook, or how git reads paths. It adds others, so that git takes no locks and asks no questions.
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
