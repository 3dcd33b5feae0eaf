package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// Source says where the two programs of a benchmark session come from: latencydemo, which measures, and brokerd, the broker.
// They are built from a commit or copied from existing binaries. The zero value builds the current checkout, including
// uncommitted changes. In a comparison each arm (side) has its own Source.
type Source struct {
	Commit  string // full id of the commit to build
	Typed   string // the commit as the user typed it, such as "main"
	File    string // path of an existing latencydemo to copy
	Systems bool   // latencydemo must include the clients of third-party messaging systems
	Said    string // in a resumed session, the result of String when the session began
}

// String returns a human-readable description, such as "commit 1a2b3c4d5e6f (main)".
func (s Source) String() string {
	switch {
	case s.Said != "":
		return s.Said
	case s.Commit != "" && strings.HasPrefix(s.Commit, s.Typed):
		return "commit " + phrase.ShortHash(s.Commit)
	case s.Commit != "":
		return fmt.Sprintf("commit %s (%s)", phrase.ShortHash(s.Commit), s.Typed)
	case s.File != "":
		return "binary " + s.File
	}
	return "this checkout as it is"
}

// FindSource interprets the value of a command-line flag as a Source. An empty value means the current checkout. The path of
// an executable must be a latencydemo. Any other value must name a commit. The flag name is used only in errors.
func FindSource(flag, value string) (Source, error) {
	switch {
	case value == "":
		return Source{}, nil
	case isExecutable(value):
		return FileSource(flag, value)
	}
	if st, err := os.Stat(value); err == nil && st.Mode().IsRegular() {
		return Source{}, cli.Usagef("give a commit, or an executable latencydemo",
			"%s %s: not an executable file", flag, value)
	}
	commit, err := findCommit(value)
	if err != nil {
		return Source{}, fmt.Errorf("%s %s: %w", flag, value, err)
	}
	return Source{Commit: commit, Typed: value}, nil
}

// FileSource is like FindSource, for a flag that accepts only the path of a latencydemo.
func FileSource(flag, file string) (Source, error) {
	if file == "" {
		return Source{}, nil
	}
	return Source{File: file}, checkBench(flag, file)
}

func isExecutable(name string) bool {
	st, err := os.Stat(name)
	return err == nil && st.Mode().IsRegular() && st.Mode()&0o111 != 0
}

// commandDirs maps the name of each program to its package directory.
var commandDirs = map[string]string{BenchFile: "./latencydemo", BrokerFile: "./broker/brokerd"}

// anonymousSuffix marks a second build of a program, without any embedded version information. It is made only for
// comparisons: two arms have the same code if their anonymous binaries are byte-for-byte identical.
const anonymousSuffix = ".anonymous"

// Provide builds or copies the named commands into dir, and returns the build information of each command. The session uses
// these binaries throughout, even if the checkout changes. The arm name is "" outside a comparison.
func (s Source) Provide(
	ctx context.Context, arm, dir string, say func(string), commands ...string,
) (map[string]runrecord.Build, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	switch {
	case s.File != "":
		err = s.copy(arm, dir, commands)
	case s.Commit != "":
		say(fmt.Sprintf("building %s: %s", arm, s))
		err = s.buildCommit(ctx, arm, dir, commands)
	default:
		if arm != "" {
			say(fmt.Sprintf("building %s: %s", arm, s))
		} else {
			say("building latencydemo")
		}
		err = s.buildCheckout(ctx, arm, dir, say, commands)
	}
	if err != nil {
		return nil, err
	}
	builds := map[string]runrecord.Build{}
	for _, command := range commands {
		file := filepath.Join(dir, command)
		sum, err := build.FileSHA256(file)
		if err != nil {
			return nil, err
		}
		b := identityOf(ctx, command, file, sum, say)
		if codeSum, err := build.FileSHA256(file + anonymousSuffix); err == nil {
			b.CodeSHA256 = &codeSum
			_ = os.Remove(file + anonymousSuffix) // a leftover file only wastes space
		}
		// Outside a comparison any build may run, even with the race detector. Its records are marked as perturbed.
		if arm != "" {
			if err := refuseDistorting(arm, command, b); err != nil {
				return nil, err
			}
		}
		builds[command] = b
	}
	return builds, nil
}

// copy copies the commands into dir. It locates each command relative to s.File.
func (s Source) copy(arm, dir string, commands []string) error {
	for _, command := range commands {
		from := s.File
		switch {
		case command == BrokerFile:
			from = filepath.Join(filepath.Dir(s.File), BrokerFile)
			if !isExecutable(from) {
				return cli.Usagef("put the brokerd of the same build beside it, name a commit, or use --bench own",
					"%s: --bench head needs a brokerd, but there is none beside %s", arm, s.File)
			}
		case s.Systems:
			from = WithSystems(s.File)
			if !isExecutable(from) {
				return cli.Usagef("build it with: go build -tags systems -o "+from+" ./latencydemo",
					"%s: no latencydemo with the clients of other systems", from)
			}
		}
		if err := copyBinary(from, filepath.Join(dir, command)); err != nil {
			return err
		}
	}
	return nil
}

// buildHint tells the user how to get a latencydemo.
const buildHint = "build .bin/latencydemo with scripts/task build"

func copyBinary(from, to string) error {
	if !isExecutable(from) {
		return cli.Usagef(buildHint, "%s: not an executable file", from)
	}
	src, err := os.Open(from)
	if err != nil {
		return cli.Usagef(buildHint, "%w", err)
	}
	defer src.Close()
	dst, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	if err != nil {
		return fmt.Errorf("copy the binary: %w", err)
	}
	_, err = io.Copy(dst, src)
	if err = errors.Join(err, dst.Close()); err != nil {
		return fmt.Errorf("copy the binary: %w", err)
	}
	return nil
}

// buildCheckout builds commands from the checkout that contains the working directory, including uncommitted changes.
func (s Source) buildCheckout(ctx context.Context, arm, dir string, say func(string), commands []string) error {
	root, err := checkoutRoot(ctx)
	if err != nil {
		return cli.Usagef("run the command inside the checkout, or give --bin FILE (scripts/task build makes .bin/latencydemo)",
			"cannot build latencydemo: %w", err)
	}
	ldflags, err := build.LDFlags(root)
	if err != nil {
		say("warning: the records will not name the commit that is built: " + err.Error())
	}
	return s.buildCommands(ctx, arm, root, os.Environ(), ldflags, dir, commands)
}

// checkoutRoot returns the root of the checkout that contains the working directory.
func checkoutRoot(ctx context.Context) (root string, err error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}}\n{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("no checkout of felix here: %w", err)
	}
	module, root, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if module != "felix" {
		return "", errors.New("no checkout of felix here")
	}
	return root, nil
}

// buildCommands runs go build for each command of the checkout at root. In a comparison it also builds the anonymous
// binaries.
func (s Source) buildCommands(
	ctx context.Context, arm, root string, env []string, ldflags, dir string, commands []string,
) error {
	tags := ""
	if s.Systems {
		tags = "systems"
	}
	goBuild := func(command, file string, flags ...string) error {
		args := append([]string{"build", "-trimpath", "-tags", tags, "-o", filepath.Join(dir, file)}, flags...)
		cmd := exec.CommandContext(ctx, "go", append(args, commandDirs[command])...)
		cmd.Dir, cmd.Env = root, env
		out, err := cmd.CombinedOutput()
		switch {
		case err != nil && arm == "":
			return fmt.Errorf("build %s: %w\n%s", command, err, strings.TrimSpace(string(out)))
		case err != nil:
			return doesNotBuild(arm, fmt.Errorf("%w: %s", err, lastLines(string(out), maxBuildErrorLines)))
		}
		return nil
	}
	for _, command := range commands {
		if err := goBuild(command, command, "-ldflags", ldflags); err != nil { // ldflags embed the commit id
			return err
		}
		if arm == "" {
			continue
		}
		if err := goBuild(command, command+anonymousSuffix, "-buildvcs=false"); err != nil {
			return err
		}
	}
	return nil
}

// doesNotBuild returns the error for an arm whose source does not build. The hint names the arm's flag: --base or --head.
func doesNotBuild(arm string, err error) error {
	return cli.Usagef(fmt.Sprintf("choose a commit that builds, or give --%s a latencydemo that is built already", arm),
		"%s does not build: %w", arm, err)
}

// maxBuildErrorLines is the number of lines of a failed build's output that an error message quotes.
const maxBuildErrorLines = 12

// lastLines returns the last n lines of text, joined with "; ".
func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "; ")
}

// refuseDistorting returns an error for a binary that was built with -race, with coverage or without optimisation. Such a
// binary makes a comparison meaningless.
func refuseDistorting(arm, command string, b runrecord.Build) error {
	option := ""
	switch {
	case b.Race:
		option = "-race"
	case b.Coverage:
		option = "coverage"
	case !b.Optimized:
		option = "-N or -l"
	default:
		return nil
	}
	return cli.Usagef("build it without that option",
		"%s: %s is built with %s, which distorts what is measured", arm, command, option)
}
