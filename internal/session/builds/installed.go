package builds

import (
	"cmp"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/machine/subprocess"
)

// analysisFile is the program that draws charts and writes reports.
const analysisFile = "analysis"

// installHint tells the user how the commands find each other.
const installHint = "keep latencydemo, matrix, analysis and brokerd in one directory, or on the PATH"

// defaultSource returns the Source for a user who names none: the checkout if it can be built, or else the installed
// latencydemo. If there is neither, Provide fails, so that a dry run needs none.
func defaultSource() Source {
	if canBuild() {
		return Source{}
	}
	return Source{File: cmp.Or(beside(BenchFile), onPath(BenchFile))}
}

// Analysis returns the command line that starts analysis. In a checkout, the one on the PATH may be older than the
// records that it would read, so the checkout's own comes first.
func Analysis() ([]string, error) {
	if file := beside(analysisFile); file != "" {
		return []string{file}, nil
	}
	if canBuild() {
		return []string{"go", "run", "felix/" + analysisFile}, nil
	}
	if file := onPath(analysisFile); file != "" {
		return []string{file}, nil
	}
	return nil, notInstalled(analysisFile, installHint)
}

// RunAnalysis runs a subcommand of analysis on the session in dir. If it fails, the error quotes its stderr.
func RunAnalysis(ctx context.Context, stdout io.Writer, subcommand, dir string) error {
	return RunAnalysisWith(ctx, stdout, []string{subcommand}, dir)
}

// RunAnalysisWith is RunAnalysis for a subcommand with flags, and for several sessions.
func RunAnalysisWith(ctx context.Context, stdout io.Writer, args []string, dirs ...string) error {
	command, err := Analysis()
	if err != nil {
		return err
	}
	command = append(command, args...)
	for _, dir := range dirs {
		if !filepath.IsAbs(dir) { // it could pass for a flag, or for a name such as "latest"
			dir = "./" + dir
		}
		command = append(command, dir)
	}
	var said strings.Builder
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = stdout, &said
	cmd.WaitDelay = subprocess.OutputGrace
	err = cmd.Run()
	if complaint := strings.TrimSpace(said.String()); err != nil && complaint != "" {
		return AnalysisError(strings.Split(complaint, "\n"))
	}
	return err
}

// AnalysisError holds the lines that analysis has printed on stderr before it failed.
type AnalysisError []string

func (e AnalysisError) Error() string { return strings.Join(e, "; ") }

func notInstalled(name, hint string) error {
	return cli.Usagef(hint, "no %s beside this program or on the PATH", name)
}

// canBuild reports whether the working directory lies in our source tree, and Go is there to build it.
func canBuild() bool { return build.SourceRoot() != "" && onPath("go") != "" }

// beside returns the path of the named program in the directory of the running one, or "". If the running program was
// started through a symbolic link, the directory of the real file comes before that of the link.
func beside(name string) string {
	self, _ := os.Executable() // "" if it fails
	for _, program := range []string{realPath(self), onPath(os.Args[0])} {
		if file := filepath.Join(filepath.Dir(program), name); program != "" && isExecutable(file) {
			return file
		}
	}
	return ""
}

// onPath returns the absolute path of the program that a shell would start for name, or "".
func onPath(name string) string {
	file, err := exec.LookPath(name)
	if err != nil {
		return ""
	}
	file, _ = filepath.Abs(file) // "" if it fails
	return file
}

// realPath returns file with its symbolic links resolved, or unchanged if that fails.
func realPath(file string) string {
	if resolved, err := filepath.EvalSymlinks(file); err == nil && file != "" {
		return resolved
	}
	return file
}
