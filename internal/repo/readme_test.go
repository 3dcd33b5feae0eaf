//go:build unix

package repo_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"felix/internal/testkit/racetest"
)

// shBlock is one block of shell commands in a Markdown text.
type shBlock struct {
	line   int    // of the opening fence, from 1
	script string // what stands between the fences
	long   bool   // "<!-- long -->" stands before it: the block is checked, but not run
}

// programs maps the names that the documents use for our commands to their packages.
var programs = map[string]string{
	"./latencydemo": "./latencydemo", "latencydemo": "./latencydemo", ".bin/latencydemo": "./latencydemo",
	"./matrix": "./matrix", "matrix": "./matrix", ".bin/matrix": "./matrix",
	"./analysis": "./analysis", "analysis": "./analysis", ".bin/analysis": "./analysis",
	"./broker/brokerd": "./broker/brokerd", "brokerd": "./broker/brokerd", ".bin/brokerd": "./broker/brokerd",
}

// foreign lists other people's programs that the documents may use, even if this machine lacks them.
var foreign = []string{"gh", "benchstat", "srun", "docker", "kubectl", "scp", "nats-server", "mosquitto", "python3"}

// manualBlocks returns the blocks of the README and of docs/, by page.
func manualBlocks(t *testing.T) map[string][]shBlock {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join("docs", "*", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	blocks := map[string][]shBlock{}
	for _, page := range append(pages, "README.md", "CONTRIBUTING.md", "docs/start-here.md") {
		if blocks[page], err = shBlocks(string(readFile(t, page))); err != nil {
			t.Fatalf("%s: %v", page, err)
		}
	}
	return blocks
}

// forEachBlock runs a subtest for each block that is marked long, or for each that is not.
func forEachBlock(t *testing.T, long bool, test func(*testing.T, shBlock)) {
	blocks := manualBlocks(t)
	for _, page := range slices.Sorted(maps.Keys(blocks)) {
		for _, b := range blocks[page] {
			if b.long == long {
				t.Run(fmt.Sprintf("%s line %d", filepath.Base(page), b.line), func(t *testing.T) { test(t, b) })
			}
		}
	}
}

// The programs, flags, tasks and packages of the blocks that are marked long must exist.
func TestReadmeLongBlocks(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	readme := manualBlocks(t)["README.md"]
	for _, want := range []string{"go install", "latencydemo", "go test -vet=off ./..."} {
		if !slices.ContainsFunc(readme, func(b shBlock) bool { return hasCommand(b.script, want) }) {
			t.Errorf("README.md has no sh block with the command %q", want)
		}
	}
	bin := builtPrograms(t)
	forEachBlock(t, true, func(t *testing.T, b shBlock) { (&readmeChecker{t: t, bin: bin}).check(b.script) })
}

// TestReadmeCopyIsComplete checks that git ignores no file that the build needs.
func TestReadmeCopyIsComplete(t *testing.T) {
	t.Parallel()
	const format = `{{$dir := .ImportPath}}{{range .GoFiles}}{{$dir}}/{{.}} {{end}}{{range .EmbedFiles}}{{$dir}}/{{.}} {{end}}`
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f", format, "./...").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list: %v", err)
	}
	files := repositoryFiles(t)
	for file := range strings.FieldsSeq(string(out)) {
		if file = strings.TrimPrefix(file, module+"/"); !slices.Contains(files, file) {
			t.Errorf("the build needs %s, which a clone would lack", file)
		}
	}
}

func TestReadmeBlocks(t *testing.T) {
	const text = "# T\n```sh\ngo run ./a\n```\n" +
		"<!-- long -->\n\n```sh\ngo test ./...\n```\n" +
		"<!-- long -->\nwords between\n```sh\nb\n```\n" +
		"```text\n```sh is not a block here\nc\n```\n"
	got, err := shBlocks(text)
	if err != nil {
		t.Fatal(err)
	}
	want := []shBlock{{2, "go run ./a\n", false}, {7, "go test ./...\n", true}, {12, "b\n", false}}
	if !slices.Equal(got, want) {
		t.Errorf("shBlocks = %+v, want %+v", got, want)
	}
	for _, bad := range []string{"```sh\nnever closed\n", "```bash\nescapes the test\n```\n", "```console\n$ too\n```\n"} {
		if got, err := shBlocks(bad); err == nil {
			t.Errorf("shBlocks(%q) = %+v, want an error", bad, got)
		}
	}
}

func TestReadmeCommands(t *testing.T) {
	tests := []struct {
		script string
		want   [][]string
	}{
		{"go run ./a --x 1 # why\n", [][]string{{"go", "run", "./a", "--x", "1"}}},
		{"a \\\n  b\n\nc", [][]string{{"a", "b"}, {"c"}}},
		{"cd x && A=1 B='2 3' y -z; w & v | u", [][]string{{"cd", "x"}, {"y", "-z"}, {"w"}, {"v"}, {"u"}}},
		{`p "q # r" 's && t'`, [][]string{{"p", "q # r", "s && t"}}},
		{"cat > f <<'END'\nno command\nEND\nb", [][]string{{"cat", ">", "f"}, {"b"}}},
		{"a 2>&1 >out", [][]string{{"a", "2>&1", ">out"}}},
	}
	for _, tt := range tests {
		got := shCommands(tt.script)
		if !slices.EqualFunc(got, tt.want, slices.Equal) {
			t.Errorf("shCommands(%q) = %q, want %q", tt.script, got, tt.want)
		}
	}
}

// shBlocks returns the blocks that are marked as sh. Other names for shell, such as bash, are an error, because such blocks
// would not be tested.
func shBlocks(text string) ([]shBlock, error) {
	var blocks []shBlock
	var current *shBlock // the sh block that is open
	fenced, long := false, false
	for i, line := range strings.Split(text, "\n") {
		name, isFence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fenced && isFence && name == "":
			if current != nil {
				blocks = append(blocks, *current)
			}
			fenced, long, current = false, false, nil
		case fenced:
			if current != nil {
				current.script += line + "\n"
			}
		case isFence:
			fenced = true
			switch name {
			case "sh":
				current = &shBlock{line: i + 1, long: long}
			case "bash", "shell", "console", "zsh":
				return nil, fmt.Errorf("line %d: fence %q: commands are fenced as sh, so that they are tested", i+1, name)
			}
		case strings.TrimSpace(line) == "<!-- long -->":
			long = true
		case strings.TrimSpace(line) != "":
			long = false
		}
	}
	if fenced {
		return nil, fmt.Errorf("a fence is opened and never closed")
	}
	return blocks, nil
}

// shCommands splits a simple script into commands, and each command into words. It removes quotes, comments and leading
// assignments. It does not understand substitutions or here-documents.
func shCommands(script string) [][]string {
	var commands [][]string
	var words []string
	var word strings.Builder
	inWord := false
	endWord := func() {
		if inWord && !(len(words) == 0 && assignment.MatchString(word.String())) {
			words = append(words, word.String())
		}
		word.Reset()
		inWord = false
	}
	endCommand := func() {
		endWord()
		if len(words) > 0 {
			commands = append(commands, words)
		}
		words = nil
	}
	script = strings.ReplaceAll(hereDocument.ReplaceAllString(script, ""), "\\\n", " ")
	for i := 0; i < len(script); i++ {
		c := script[i]
		switch {
		case c == '#' && !inWord:
			for i+1 < len(script) && script[i+1] != '\n' {
				i++
			}
		case c == '\'' || c == '"':
			inWord = true
			for i++; i < len(script) && script[i] != c; i++ {
				word.WriteByte(script[i])
			}
		case c == ' ' || c == '\t':
			endWord()
		case c == '&' && strings.HasSuffix(word.String(), ">"): // 2>&1
			word.WriteByte(c)
		case c == '\n' || c == ';' || c == '|' || c == '&':
			endCommand()
		default:
			inWord = true
			word.WriteByte(c)
		}
	}
	endCommand()
	return commands
}

var (
	assignment   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*=`)
	hereDocument = regexp.MustCompile(`(?s)<<'END'\n.*?\nEND`)
)

// hasCommand reports whether script has a command that begins with the words of want.
func hasCommand(script, want string) bool {
	words := strings.Fields(want)
	return slices.ContainsFunc(shCommands(script), func(c []string) bool {
		return len(c) >= len(words) && slices.Equal(c[:len(words)], words)
	})
}

// cleanEnvironment returns the environment of a user: that of the tests without what steers them, and with a lock of its own.
func cleanEnvironment(t *testing.T) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TEST_") })
	return append(env, racetest.OwnLock(t.TempDir()))
}

// copyRepository copies the repository's files into a new folder below parent, and returns that folder.
func copyRepository(t *testing.T, parent string) string {
	t.Helper()
	dir := filepath.Join(parent, "felix")
	for _, file := range repositoryFiles(t) {
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		to := filepath.Join(dir, filepath.FromSlash(file))
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, data, info.Mode().Perm()); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// readmeChecker checks scripts without running them.
type readmeChecker struct {
	t   *testing.T
	bin string // directory of the built programs
}

func (c *readmeChecker) check(script string) {
	if out, err := exec.CommandContext(c.t.Context(), "bash", "-n", "-c", script).CombinedOutput(); err != nil {
		c.t.Errorf("not a shell script: %v\n%s", err, out)
	}
	for _, words := range shCommands(script) {
		c.command(words)
	}
}

func (c *readmeChecker) command(words []string) {
	name, args := words[0], words[1:]
	switch {
	case name == "go" && len(args) > 1 && args[0] == "run":
		c.program(args[1], args[2:])
	case name == "go" && len(args) > 0 && slices.Contains([]string{"test", "build", "vet", "install"}, args[0]):
		for _, pattern := range args[1:] {
			if strings.HasPrefix(pattern, "./") {
				if out, err := exec.CommandContext(c.t.Context(), "go", "list", pattern).CombinedOutput(); err != nil {
					c.t.Errorf("%q: go list %s: %v\n%s", words, pattern, err, out)
				}
			}
		}
	case programs[name] != "":
		c.program(name, args)
	case name == "scripts/task" && len(args) > 0:
		c.task(args)
	case strings.HasPrefix(name, "../"): // a program that the reader has built beside the checkout
	case strings.Contains(name, "/"):
		if info, err := os.Stat(name); err != nil {
			c.t.Errorf("%q: %v", words, err)
		} else if info.Mode()&0o111 == 0 {
			c.t.Errorf("%q: %s cannot be executed", words, name)
		}
	case slices.Contains(foreign, name):
	default:
		// type finds the shell's built-in commands as well as programs in PATH.
		if err := exec.CommandContext(c.t.Context(), "bash", "-c", `type -- "$1"`, "bash", name).Run(); err != nil {
			c.t.Errorf("%q: %s is not a command", words, name)
		}
	}
}

// program checks that one of our programs has the given flags. If latencydemo measures a case and needs no running broker,
// it also runs the command with --dry-run.
func (c *readmeChecker) program(name string, args []string) {
	pkg, ok := programs[name]
	if !ok {
		c.t.Errorf("%s %q: this test does not know the program: add it to programs", name, args)
		return
	}
	bin := filepath.Join(c.bin, filepath.Base(pkg))
	helpFlag := "--help"
	if pkg == "./latencydemo" {
		helpFlag = "--help-all"
	}
	help, err := exec.CommandContext(c.t.Context(), bin, helpFlag).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s %s: %v\n%s", name, helpFlag, err, help)
	}
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") { // a subcommand, which has its own flags
		subHelpFlag := "--help"
		if pkg == "./matrix" {
			subHelpFlag = "--help-all"
		}
		sub, err := exec.CommandContext(c.t.Context(), bin, args[0], subHelpFlag).CombinedOutput()
		if err != nil {
			c.t.Errorf("%s %s --help: %v\n%s", name, args[0], err, sub)
		}
		help = append(help, sub...)
	}
	external := false
	for _, arg := range args {
		flag, _, _ := strings.Cut(arg, "=")
		if !strings.HasPrefix(flag, "--") || flag == "--" {
			continue
		}
		external = external || flag == "--broker" || flag == "--target"
		if !regexp.MustCompile(`(?m)` + regexp.QuoteMeta(flag) + `([^\w-]|$)`).Match(help) {
			c.t.Errorf("%s has no flag %s", name, flag)
		}
	}
	ownFlags := len(args) > 0 && (args[0] == "calibrate" || args[0] == "capacity")
	if pkg == "./latencydemo" && !external && !ownFlags {
		dry := slices.Clone(args)
		if i := slices.Index(dry, "--json"); i >= 0 { // a dry run has no record
			dry = slices.Delete(dry, i, min(i+2, len(dry)))
		}
		cmd := exec.CommandContext(c.t.Context(), bin, append(dry, "--dry-run")...)
		cmd.Env = cleanEnvironment(c.t)
		if out, err := cmd.CombinedOutput(); err != nil {
			c.t.Errorf("%s %q --dry-run: %v\n%s", name, args, err, out)
		}
	}
}

// task checks that a task exists. For demo:latency it also checks the flags that the task passes to latencydemo.
func (c *readmeChecker) task(args []string) {
	text, err := os.ReadFile("Taskfile.yml")
	if err != nil {
		c.t.Fatal(err)
	}
	var file struct {
		Tasks map[string]struct {
			Internal bool
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		c.t.Fatal(err)
	}
	for i, arg := range args {
		if arg == "--" {
			if args[0] == "demo:latency" {
				c.program("latencydemo", args[i+1:])
			}
			return
		}
		if strings.HasPrefix(arg, "-") || assignment.MatchString(arg) {
			continue
		}
		if task, ok := file.Tasks[arg]; !ok || task.Internal {
			c.t.Errorf("scripts/task %s: there is no such task", arg)
		}
	}
}
