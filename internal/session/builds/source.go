package builds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/record/runrecord"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
)

// Names of entries in a session's directory, or in the subdirectory of an arm. Package store defines the
// names of the result files.
const (
	BenchFile  = "latencydemo" // the session's copy of the benchmark program
	BrokerFile = "brokerd"
	ServerDir  = "server" // the git clone in which a third-party server is built
)

// Source says where the two programs of a benchmark session come from: latencydemo, which measures,
// and brokerd, the broker. There are three kinds of Source:
//
//   - File is set: existing binaries are copied.
//   - Commit is set: that commit is built.
//   - Neither is set: the current checkout is built, including uncommitted changes.
//
// Each arm has its own Source.
type Source struct {
	File             string // path of an existing latencydemo
	Commit           string // full id of a commit
	Typed            string // Commit as the user typed it, such as "main"
	SavedDescription string // in a resumed session, the result of String when the session began

	// BenchOf, if not nil, replaces the measuring code of Commit by that of a commit or the checkout.
	BenchOf *Source
}

// String returns a human-readable description, such as "commit 1a2b3c4d5e6f (main)".
func (s Source) String() string {
	switch {
	case s.SavedDescription != "":
		return s.SavedDescription
	case s.Commit != "" && (s.Typed == "" || git.Abbreviates(s.Typed, s.Commit)):
		return "commit " + phrase.ShortHash(s.Commit)
	case s.Commit != "":
		return fmt.Sprintf("commit %s (%s)", phrase.ShortHash(s.Commit), s.Typed)
	case s.File != "":
		return "binary " + s.File
	}
	return "this checkout as it is"
}

// FindSource interprets the value of a command-line flag as a Source. An empty value means the
// current checkout or, outside one, the installed latencydemo. The path of an executable must be a
// latencydemo. Any other value must name a commit. The flag name is used only in errors.
func FindSource(flag, value string) (Source, error) {
	switch {
	case value == "":
		return defaultSource(), nil
	case isExecutable(value):
		return FileSource(flag, value)
	}
	if st, err := os.Stat(value); err == nil && st.Mode().IsRegular() {
		return Source{}, cli.Usagef("give a commit, or an executable latencydemo",
			"%s %s: not an executable file", flag, value)
	}
	return CommitSource(flag, value)
}

// CommitSource is like FindSource, but never takes the value for a program, which FindSource runs to check it.
func CommitSource(flag, value string) (Source, error) {
	commit, err := findCommit(value)
	if err != nil {
		return Source{}, fmt.Errorf("%s %s: %w", flag, value, err)
	}
	return Source{Commit: commit, Typed: value}, nil
}

// FileSource is like FindSource, for a flag that accepts only the path of a latencydemo.
func FileSource(flag, file string) (Source, error) {
	if file == "" {
		return defaultSource(), nil
	}
	return Source{File: file}, checkBench(flag, file)
}

func isExecutable(name string) bool {
	st, err := os.Stat(name)
	return err == nil && st.Mode().IsRegular() && st.Mode()&0o111 != 0
}

// Provide builds or copies the named commands into dir, and returns the build information of each
// command. The session uses these binaries throughout, even if the checkout changes. The arm name
// is "" outside a comparison.
func (s Source) Provide(
	ctx context.Context, arm, dir string, say func(string), commands ...string,
) (map[string]runrecord.Build, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	absDir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if err := s.copyOrBuild(ctx, arm, absDir, say, commands); err != nil {
		return nil, err
	}
	if slices.Contains(commands, BenchFile) {
		if err := s.CheckProtocol(ctx, arm, filepath.Join(absDir, BenchFile)); err != nil {
			return nil, err
		}
	}
	builds := map[string]runrecord.Build{}
	for _, command := range commands {
		b, err := inspectBinary(ctx, absDir, command, say)
		if err != nil {
			return nil, err
		}
		// Outside a comparison any build may run, even with the race detector. Its records are
		// marked as perturbed.
		if arm != "" {
			if err := refuseDistorting(arm, command, b); err != nil {
				return nil, err
			}
		}
		builds[command] = b
	}
	return builds, nil
}

func (s Source) copyOrBuild(ctx context.Context, arm, dir string, say func(string), commands []string) error {
	if s.File != "" {
		return s.copyCommands(arm, dir, commands)
	}
	progress := fmt.Sprintf("building %s: %s", arm, s)
	if s.Commit != "" {
		say(progress)
		return s.buildCommit(ctx, arm, dir, say, commands)
	}
	if !canBuild() {
		return notInstalled(BenchFile, installHint+"; or give the path of a latencydemo")
	}
	if arm == "" {
		progress = "building latencydemo"
	}
	say(progress)
	return s.buildCheckout(ctx, arm, dir, say, commands)
}

// copyCommands copies the existing binary of each command into dir.
func (s Source) copyCommands(arm, dir string, commands []string) error {
	for _, command := range commands {
		from, err := s.existingBinary(arm, command)
		if err != nil {
			return err
		}
		if err := copyBinary(from, filepath.Join(dir, command)); err != nil {
			return err
		}
	}
	return nil
}

// existingBinary returns the path of the command's binary, which it derives from s.File.
func (s Source) existingBinary(arm, command string) (string, error) {
	if command != BrokerFile {
		return s.File, nil
	}
	file := filepath.Join(filepath.Dir(realPath(s.File)), BrokerFile)
	if !isExecutable(file) {
		file = filepath.Join(filepath.Dir(s.File), BrokerFile)
	}
	if !isExecutable(file) {
		return "", cli.Usagef("put the brokerd of the same build beside it, name a commit, or use --bench own",
			"%s: --bench head needs a brokerd, but there is none beside %s", arm, s.File)
	}
	return file, nil
}

// buildHint is the hint for a file that is no latencydemo.
const buildHint = "give the path of a latencydemo, or leave the flag out for the default one"

func copyBinary(from, to string) error {
	if !isExecutable(from) {
		return cli.Usagef(buildHint, "%s: not an executable file", from)
	}
	src, err := os.Open(from)
	if err != nil {
		return cli.Usagef(buildHint, "%w", err)
	}
	defer src.Close()
	_ = os.Remove(to) // other sessions may share a file that is left there
	// A process that is forked while the copy is open for writing holds it open, and the copy cannot be run until that ends.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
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

// inspectBinary returns the build information of a command in dir. If the command has an anonymous
// build (see anonymousSuffix), inspectBinary keeps only the hash of that file.
func inspectBinary(ctx context.Context, dir, command string, say func(string)) (runrecord.Build, error) {
	file := filepath.Join(dir, command)
	sum, err := build.FileSHA256(file)
	if err != nil {
		return runrecord.Build{}, err
	}
	b := identityOf(ctx, command, file, sum, say)
	anonymous := file + anonymousSuffix
	if codeSum, err := build.FileSHA256(anonymous); err == nil {
		b.CodeSHA256 = &codeSum
		_ = os.Remove(anonymous) // a leftover file only wastes space
	}
	return b, nil
}

// refuseDistorting returns an error for a binary that was built with -race, with coverage or
// without optimisation. Such a binary makes a comparison meaningless.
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
