package builds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/small/phrase"
)

// commandDirs maps the name of each program to its package directory.
var commandDirs = map[string]string{BenchFile: "./latencydemo", BrokerFile: "./broker/brokerd"}

// anonymousSuffix marks a second build of a program, without any embedded version information. It
// is made only for comparisons: two sides have the same code if their anonymous binaries are
// byte-for-byte identical.
const anonymousSuffix = ".anonymous"

// buildCheckout builds the named commands into dir, from the checkout that contains the working
// directory, including uncommitted changes. arm names the side of a comparison, and is "" if
// nothing is compared.
func (s Source) buildCheckout(ctx context.Context, arm, dir string, say func(string), commands []string) error {
	root := build.SourceRoot()
	if err := refuseSparsePackages(root); err != nil {
		return err
	}
	ldflags, err := build.LDFlags(root)
	if err != nil {
		say("warning: the records will not name the commit that is built: " + err.Error())
	}
	builder := goBuilder{
		arm:     arm,
		root:    root,
		outDir:  dir,
		env:     os.Environ(),
		ldflags: ldflags,
	}
	return builder.buildAll(ctx, commands)
}

// goBuilder runs go build in one source tree.
type goBuilder struct {
	arm     string   // the side of a comparison; "" if nothing is compared
	root    string   // root of the checkout
	overlay string   // the file that shows a commit in root's place; "" to build the checkout as it is
	outDir  string   // receives the binaries
	env     []string // environment of the go command
	ldflags string   // linker flags that embed the commit id
	cache   *cache   // nil if the programs are not kept
	say     func(string)
}

// buildAll builds each command. In a comparison it also builds the anonymous binaries. The programs are linked at the same time.
func (g goBuilder) buildAll(ctx context.Context, commands []string) error {
	compilePackages := func() {}
	if g.arm != "" {
		compilePackages = sync.OnceFunc(func() { g.compilePackages(ctx, commands) })
	}
	var links errgroup.Group
	for _, command := range commands {
		links.Go(func() error { return g.buildOne(ctx, command, command, g.ldflags, compilePackages) })
		if g.arm != "" {
			links.Go(func() error { return g.buildOne(ctx, command, command+anonymousSuffix, "-s -w", compilePackages) })
		}
	}
	return links.Wait()
}

// compiling lets one build compile at a time. Two go commands do not wait for each other, and would both compile what they share.
var compiling sync.Mutex

// compilePackages brings the packages of the commands into Go's cache. If that fails, so does the build, which says why.
func (g goBuilder) compilePackages(ctx context.Context, commands []string) {
	compiling.Lock()
	defer compiling.Unlock()
	packages := phrase.Each(commands, func(command string) string { return commandDirs[command] })
	_ = g.run(ctx, "", slices.Concat([]string{"list", "-export", "-buildvcs=false"}, g.overlayFlags(), pgoFlags(), packages))
}

func (g goBuilder) overlayFlags() []string {
	if g.overlay == "" {
		return nil
	}
	return []string{"-overlay", g.overlay}
}

// pgoFlags lets both sides be compiled alike, although the brokerd of an older commit has a default.pgo.
func pgoFlags() []string {
	if strings.Contains(os.Getenv("GOFLAGS"), "-pgo") {
		return nil
	}
	return []string{"-pgo=off"}
}

// buildOne builds command into the file outName in g.outDir. Unless the program is in the cache, it first calls prepare.
func (g goBuilder) buildOne(ctx context.Context, command, outName, ldflags string, prepare func()) error {
	// No flag here may change how a package is compiled, or the build could not reuse the work of go install.
	args := append([]string{"build"}, pgoFlags()...)
	if ldflags != "" {
		args = append(args, "-buildvcs=false") // Go's own stamp would name the checkout's commit, whichever is built
	}
	args = append(args, "-ldflags", ldflags, commandDirs[command])
	file := filepath.Join(g.outDir, outName)
	if g.cache != nil && g.cache.get(args, file) {
		if outName == command {
			g.say(fmt.Sprintf("%s: %s was built before, and is taken from %s", g.arm, command, g.cache.dir))
		}
		return nil
	}
	prepare()
	paths := append([]string{"-o", file}, g.overlayFlags()...) // they are temporary, and so no part of the cache's key
	if err := g.run(ctx, command, slices.Insert(slices.Clone(args), 1, paths...)); err != nil || g.cache == nil {
		return err
	}
	if err := g.cache.put(args, file); err != nil && outName == command {
		g.say(fmt.Sprintf("warning: the build is not kept (see %s): %v", CacheEnv, err))
	}
	return nil
}

// run runs the go command with args, which build command.
func (g goBuilder) run(ctx context.Context, command string, args []string) error {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = g.root
	cmd.Env = append(slices.Clip(g.env), "PWD="+g.root) // as a shell does: resolving a symbolic link would change the path
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	if g.arm == "" {
		return fmt.Errorf("build %s: %w\n%s", command, err, strings.TrimSpace(string(out)))
	}
	return doesNotBuild(g.arm, fmt.Errorf("%w: %s", err, lastLines(string(out), maxBuildErrorLines)))
}

// doesNotBuild returns the error for an arm whose source does not build. The hint names the arm's
// flag: --base or --head.
func doesNotBuild(arm string, err error) error {
	hint := fmt.Sprintf("choose a commit that builds, or give --%s a latencydemo that is built already", arm)
	return cli.Usagef(hint, "%s does not build: %w", arm, err)
}

// maxBuildErrorLines is the number of lines of a failed build's output that an error message quotes.
const maxBuildErrorLines = 12

// lastLines returns the last n lines of text, joined with "; ".
func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "; ")
}

// buildCommit builds the named commands, such as latencydemo, from s.Commit into dir. The source is in
// a temporary clone, so the user's checkout is untouched. arm names the side of the
// comparison that the binaries are for.
func (s Source) buildCommit(ctx context.Context, arm, dir string, say func(string), commands []string) (err error) {
	if onPath("go") == "" {
		return cli.Usagef("install Go, or give the path of a latencydemo", "%s: building a commit needs go on the PATH", arm)
	}
	tmp, err := os.MkdirTemp("", "felix-ab-")
	if err != nil {
		return err
	}
	worktree := filepath.Join(tmp, "tree")
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	root, err := here.Run("rev-parse", "--show-toplevel")
	if err == nil {
		err = sharedClone(root, s.Commit, worktree)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", arm, err)
	}
	if err := s.checkHasCommands(arm, worktree, commands); err != nil {
		return err
	}
	if s.BenchOf != nil {
		if err := s.BenchOf.putBenchInto(worktree); err != nil {
			return doesNotBuild(arm, err)
		}
	}
	ldflags, err := build.LDFlags(worktree)
	if err != nil {
		return doesNotBuild(arm, err)
	}
	builder := goBuilder{
		arm:     arm,
		root:    cmp.Or(build.SourceRoot(), root),
		overlay: filepath.Join(tmp, "overlay.json"),
		outDir:  dir,
		env:     pinnedGoEnv(ctx),
		ldflags: ldflags,
		say:     say,
	}
	if err := writeOverlay(builder.overlay, worktree, builder.root); err != nil {
		return fmt.Errorf("%s: %w", arm, err)
	}
	// The flags name the commit, and the tree with its bench. The programs also hold the path of the checkout.
	builder.cache = openCache(ctx, ldflags+" "+builder.root, worktree, builder.env)
	err = builder.buildAll(ctx, commands)
	if err != nil && s.BenchOf != nil {
		return cli.Usagef(FitHint, "with the benchmark harness of head, %w", err)
	}
	return err
}

// FitHint is the advice for a commit that does not build with the measuring code of another.
const FitHint = "head's harness fits no Felix before the last release: further back, --bench head serves"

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
