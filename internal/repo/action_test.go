//go:build unix

package repo_test

import (
	"fmt"
	"io/fs"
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

const actionDir = "scripts/gate-action"

// TestActionWiring checks that action.yml and its script agree, and that no value is pasted into shell text.
func TestActionWiring(t *testing.T) {
	text, script := readFile(t, actionDir+"/action.yml"), string(readFile(t, actionDir+"/run"))
	var action struct {
		Inputs map[string]any
		Runs   struct {
			Steps []struct {
				Run, Uses, If string
				Env           map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &action); err != nil {
		t.Fatal(err)
	}
	var passed []string
	kept := false
	for _, step := range action.Runs.Steps {
		if strings.Contains(step.Run, "${{") {
			t.Errorf("an expression in the script %q", step.Run)
		}
		if strings.Contains(step.Run, "/run\"") {
			passed = slices.AppendSeq(passed, maps.Keys(step.Env))
		}
		kept = kept || strings.HasPrefix(step.Uses, "actions/upload-artifact@") && strings.HasPrefix(step.If, "always()")
	}
	if !kept {
		t.Error("no step keeps the report of a gate that fails")
	}
	read := regexp.MustCompile(`GATE_[A-Z_]+`).FindAllString(script, -1)
	slices.Sort(passed)
	slices.Sort(read)
	if read = slices.Compact(read); !slices.Equal(read, passed) {
		t.Errorf("the script reads %v, and action.yml passes %v", read, passed)
	}
	for _, m := range regexp.MustCompile(`steps\.(?:prepare|gate)\.outputs\.(\w+)`).FindAllStringSubmatch(string(text), -1) {
		if !strings.Contains(script, "output "+m[1]+" ") {
			t.Errorf("the script never sets %s", m[0])
		}
	}
	page := string(readFile(t, "docs/reference/ci.md"))
	for name := range action.Inputs {
		if !strings.Contains(string(text), "${{ inputs."+name+" }}") || !strings.Contains(page, "\n| `"+name+"` |") {
			t.Errorf("the input %s is not used, or has no row in docs/reference/ci.md", name)
		}
	}
	for _, name := range []string{"your-broker.yml", "your-history.yml"} {
		if !strings.Contains(page, string(readFile(t, "scripts/github-workflows", name))) {
			t.Errorf("docs/reference/ci.md does not show the workflow that actionlint checks, %s", name)
		}
	}
}

// origin is somebody's repository on GitHub, with this history. Each commit has a tag of its name.
//
//	first - fork - later - tip   main
//	          \              \
//	           one - two - - merge   refs/pull/1/merge; two is the branch topic
type origin struct {
	t   *testing.T
	dir string
}

// newOrigin returns an origin whose commits all have the given files.
func newOrigin(t *testing.T, files map[string]string) *origin {
	o := &origin{t, t.TempDir()}
	commit := func(name string) {
		writeFiles(t, o.dir, map[string]string{name: name})
		o.git(o.dir, "add", ".")
		o.git(o.dir, "commit", "-m", name)
		o.git(o.dir, "tag", name)
	}
	o.git(o.dir, "init", "-b", "main")
	writeFiles(t, o.dir, files)
	commit("first")
	commit("fork")
	o.git(o.dir, "switch", "-c", "topic")
	commit("one")
	writeFiles(t, o.dir, map[string]string{"ci/gate.yml": "loosened\n", "ci/new.yml": "new\n"})
	commit("two")
	o.git(o.dir, "switch", "main")
	commit("later")
	writeFiles(t, o.dir, map[string]string{"ci/adopted.yml": "adopted\n", "ci/changed.yml": "of the tip\n"})
	commit("tip")
	o.git(o.dir, "switch", "--detach")
	o.git(o.dir, "merge", "-m", "merge", "topic")
	o.git(o.dir, "update-ref", "refs/pull/1/merge", "HEAD")
	return o
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755); err != nil {
			t.Fatal(err)
		}
		writeExecutable(t, filepath.Join(dir, name), text)
	}
}

func (o *origin) git(dir string, args ...string) string {
	o.t.Helper()
	cmd := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=n", "-c", "user.email=n@example.com"}, args...)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		o.t.Fatalf("git %q: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (o *origin) id(ref string) string { return o.git(o.dir, "rev-parse", ref) }

// checkout fetches one commit without history, as actions/checkout does by default.
func (o *origin) checkout(ref string) (workspace string) {
	workspace = o.t.TempDir()
	o.git(workspace, "init")
	o.git(workspace, "remote", "add", "origin", "file://"+o.dir)
	o.git(workspace, "fetch", "--no-tags", "--depth=1", "origin", "+"+o.id(ref)+":refs/remotes/origin/checked-out")
	o.git(workspace, "checkout", "--detach", o.id(ref))
	return workspace
}

// stepResult is what a step of the action leaves behind.
type stepResult struct {
	code         int
	log, summary string
	outputs      map[string]string
}

// runStep runs the action's script as a runner does. temp is RUNNER_TEMP.
func runStep(t *testing.T, root, workspace, temp, step string, env ...string) stepResult {
	t.Helper()
	script, err := filepath.Abs(filepath.Join(root, actionDir, "run"))
	if err != nil {
		t.Fatal(err)
	}
	files := t.TempDir()
	writeFiles(t, files, map[string]string{"output": "", "summary": ""})
	cmd := exec.CommandContext(t.Context(), script, step)
	cmd.Dir = workspace
	cmd.Env = slices.Concat(cleanEnvironment(t),
		[]string{"RUNNER_TEMP=" + temp, "GITHUB_OUTPUT=" + files + "/output", "GITHUB_STEP_SUMMARY=" + files + "/summary"}, env)
	log, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	r := stepResult{cmd.ProcessState.ExitCode(), string(log), string(readFile(t, files+"/summary")), map[string]string{}}
	for line := range strings.Lines(string(readFile(t, files+"/output"))) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		r.outputs[name] = value
	}
	return r
}

// echoMatrix stands in for matrix. It prints its arguments and its gate file, and ends with $CODE.
const echoMatrix = `#!/bin/sh
printf '<%s>' "$@"
while [ $# -gt 0 ]; do
  case $1 in
    --gate) echo "gate: $(cat "$2")" ;;
    --markdown) [ "$CODE$JUDGED" = 2 ] || echo "the verdict" >"$2" ;;
  esac
  shift
done
exit "${CODE:-0}"
`

// echoAnalysis stands in for analysis. It prints an annotation of the level $LEVEL, or $JSON.
const echoAnalysis = `#!/bin/sh
[ "$3" != json ] || exec echo "$JSON"
echo "::${LEVEL:-warning} annotations"
`

func TestActionGate(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	o := newOrigin(t, map[string]string{"ci/gate.yml": "strict\n", "ci/changed.yml": "old\n"})
	temp := t.TempDir()
	writeFiles(t, temp, map[string]string{"felix-bin/matrix": echoMatrix, "felix-bin/analysis": echoAnalysis})
	pair := func(base, head string) string { return fmt.Sprintf("<--base><%s><--head><%s>", o.id(base), o.id(head)) }
	before := func(ref string) []string { return []string{"GATE_TARGET=" + o.id(ref)} }
	pull := append(before("tip"), "GATE_HEAD="+o.id("two"))
	// The event of an old pull request names the target as it was then.
	oldPull := func(file string) []string {
		return append(before("fork"), "GATE_HEAD="+o.id("two"), "GATE_TARGET_BRANCH=main", "GATE_FILE="+file)
	}
	accepted := func(env ...string) []string { return append(env, "GATE_ACCEPTED=by a label") }
	const text = `echo "$(false)" '*' ` + "`false`; a\nb"

	for _, tt := range []struct {
		name, ref string
		env       []string
		code      int
		verdict   string
		log       string
	}{
		{"pull request", "pull/1/merge", pull, 0, "pass", pair("fork", "two")},
		{"push of two commits", "tip", before("fork"), 0, "pass", pair("fork", "tip")},
		{"forced push", "tip", before("two"), 0, "pass", pair("fork", "tip")},
		{"forced push over a commit that is gone", "tip", []string{"GATE_TARGET=" + strings.Repeat("1", 40)}, 0, "pass", pair("later", "tip")},
		{"new branch", "two", []string{"GATE_TARGET=" + strings.Repeat("0", 40)}, 0, "pass", pair("fork", "two")},
		{"schedule", "tip", nil, 0, "pass", pair("later", "tip")},
		{"first commit", "first", nil, 0, "skipped", ""},
		{"tag as base", "tip", []string{"GATE_BASE=first"}, 0, "pass", pair("first", "tip")},

		{"commands stay text", "tip", []string{"GATE_BUILD=" + text}, 0, "pass", "<--build><" + text + ">"},
		{"more flags", "tip", []string{"GATE_ARGS= --budget 20m\r\n--only *\n"}, 0, "pass", "<--budget><20m><--only><*>"},
		{"gate of base", "two", []string{"GATE_FILE=ci/gate.yml"}, 0, "pass", "gate: strict"},
		{"new gate", "two", []string{"GATE_FILE=ci/new.yml"}, 0, "pass", "gate: new"},
		{"gate that the change loosens", "two", oldPull("ci/gate.yml"), 0, "pass", "gate: strict"},
		{"gate that the target has adopted", "two", oldPull("ci/adopted.yml"), 0, "pass", "gate: adopted"},
		{"gate that the target has changed", "two", oldPull("ci/changed.yml"), 0, "pass", "gate: of the tip"},
		{"merge queue", "two", append(oldPull("ci/changed.yml"), "GATE_TARGET_BRANCH=refs/heads/main"), 0, "pass", "gate: of the tip"},
		{"push to an old branch", "two", append(before("one"), "GATE_FILE=ci/adopted.yml"), 0, "pass", "gate: adopted"},
		{"push that changes the gate", "tip", append(before("later"), "GATE_FILE=ci/changed.yml"), 0, "pass", "gate: old"},

		{"regression", "tip", []string{"CODE=1"}, 1, "regression", "annotations"},
		{"inconclusive", "tip", []string{"CODE=3"}, 0, "inconclusive", "annotations"},
		{"a fault of head", "tip", []string{"CODE=3", "LEVEL=error"}, 3, "fault", "::error"},
		{"undecided, and looks worse", "tip", []string{"CODE=3", "LEVEL=error", `JSON={"looks_worse": true}`}, 3, "looks-worse", "on_inconclusive"},
		{"too few pairs", "tip", []string{"CODE=3", "LEVEL=error", `JSON={"too_few_pairs": true}`}, 3, "too-few-pairs", "raise --budget"},
		{"accepted", "tip", accepted("CODE=0"), 0, "accepted", "<--accept><by a label>"},
		{"accepted, but head is to blame", "tip", accepted("CODE=1"), 1, "regression", ""},
		{"accepted, but not judged", "tip", accepted("CODE=2"), 2, "error", ""},
		{"accepted, but a fault", "tip", accepted("CODE=3", "LEVEL=error"), 3, "fault", ""},
		{"accepted, but undecided", "tip", accepted("CODE=3"), 3, "inconclusive", "needs a pass"},
		{"inconclusive, and nobody says why", "tip", []string{"CODE=3", "LEVEL=none"}, 3, "error", ""},
		{"cannot judge", "tip", []string{"CODE=2"}, 2, "error", "::error"},
		{"the budget ends first", "tip", []string{"CODE=2", "JUDGED=1", "LEVEL=error"}, 2, "error", "annotations"},

		{"no serve", "tip", []string{"GATE_SERVE="}, 2, "error", "serve is missing"},
		{"no system", "tip", []string{"GATE_SYSTEM="}, 2, "error", "system is missing"},
		{"no such base", "tip", []string{"GATE_BASE=nowhere"}, 2, "error", "no such commit: nowhere"},
		{"no such gate", "tip", []string{"GATE_FILE=none.yml"}, 2, "error", "neither the change nor its target has"},
		{"no checkout", "tip", []string{"GATE_DIRECTORY=none"}, 2, "error", "actions/checkout"},
		{"with secrets", "tip", []string{"GITHUB_EVENT_NAME=pull_request_target"}, 2, "error", "use pull_request"},
	} {
		env := append([]string{"GATE_SERVE=./server {port}", "GATE_SYSTEM=nats", "GATE_DEFAULT_BRANCH=main"}, tt.env...)
		r := runStep(t, ".", o.checkout(tt.ref), temp, "gate", env...)
		if r.code != tt.code || r.outputs["verdict"] != tt.verdict || !strings.Contains(r.log, tt.log) || r.summary == "" {
			t.Errorf("%s: got %+v, want exit code %d, verdict %s, a summary, and %q in the log", tt.name, r, tt.code, tt.verdict, tt.log)
		}
		if strings.Contains(r.log, "<ab>") && r.outputs["session"] == "" {
			t.Errorf("%s: the session would not be kept", tt.name)
		}
	}
}

func TestActionInUnusualCheckouts(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	o := newOrigin(t, map[string]string{"ci/gate.yml": "strict\n"})
	o.git(o.dir, "config", "uploadpack.allowFilter", "true")
	temp := t.TempDir()
	// Like matrix, this one clones the workspace, and reads the grids beside the gate file.
	matrix := strings.Replace(echoMatrix, "    --gate)", `    --repo) git ls-remote "$2" >/dev/null || exit 2 ;;
    --gate) [ -f "${2%/*}/changed.yml" ] || exit 2;`, 1)
	writeFiles(t, temp, map[string]string{
		"felix-bin/matrix": matrix, "felix-bin/analysis": echoAnalysis,
		"gitconfig": fmt.Sprintf("[safe]\ndirectory = %s\ndirectory = %[1]s/.git\n", o.dir),
	})
	partial := func(flags ...string) string {
		dir := t.TempDir()
		o.git(dir, append([]string{"clone", "--filter=blob:none", "--branch=topic", "file://" + o.dir, "."}, flags...)...)
		return dir
	}
	offline := partial()
	o.git(offline, "remote", "set-url", "origin", filepath.Join(temp, "gone"))
	otherOwner := []string{"GIT_TEST_ASSUME_DIFFERENT_OWNER=1", "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=" + temp + "/gitconfig"}
	for _, tt := range []struct {
		name, workspace string
		env             []string
		verdict, log    string
	}{
		{"partial and sparse", partial("--sparse"), nil, "pass", "gate: strict"},
		{"partial, without its origin", offline, nil, "error", "gate: cannot check out"},
		{"another owner", o.checkout("two"), otherOwner, "pass", "gate: strict"},
		{"another owner, in a folder", o.checkout("two"), append(otherOwner, "GATE_DIRECTORY=ci"), "pass", "gate: strict"},
		{"no repository", t.TempDir(), nil, "error", "no checkout in .: fatal: not a git repository"},
	} {
		env := append([]string{"GATE_SERVE=./server {port}", "GATE_SYSTEM=nats", "GATE_TARGET_BRANCH=main", "GATE_FILE=ci/gate.yml"}, tt.env...)
		if r := runStep(t, ".", tt.workspace, temp, "gate", env...); r.outputs["verdict"] != tt.verdict || !strings.Contains(r.log, tt.log) {
			t.Errorf("%s: got %+v, want the verdict %s, and %q in the log", tt.name, r, tt.verdict, tt.log)
		}
	}
}

// TestActionCache checks that the key follows the sources and not their place, and that build fills what is cached.
func TestActionCache(t *testing.T) {
	t.Parallel()
	temp := t.TempDir()
	download := func(source string) (root string) {
		files := map[string]string{
			"go.mod": "module felix\n\ngo 1.26.0\n", "go.sum": "", "client/client.go": source,
			"scripts/build": `#!/bin/sh
mkdir -p "$BUILD_INTO" && for p; do echo "$p $GOOS $GOTOOLCHAIN" >"$BUILD_INTO/$p"; done`,
		}
		for top := range topLevel {
			files[top+"/file"] = ""
		}
		return scriptAmong(t, "gate-action/run", files)
	}
	// This go has the version OWN. Its proxy knows NEWEST, if that is set, and has it for download unless REFUSED is set.
	path := pathWithGo(t, `case $* in
'env GOVERSION') echo "go$OWN" ;;
'env GOTOOLCHAIN') echo local ;;
'list '*' go@1.26') [ -n "$NEWEST" ] && echo "go$NEWEST" ;;
version) [ -z "$REFUSED" ] ;;
esac`)
	prepare := func(root string, env ...string) map[string]string {
		r := runStep(t, root, t.TempDir(), temp, "prepare", append([]string{path, "OWN=1.24.3", "NEWEST=1.26.12"}, env...)...)
		if r.code != 0 {
			t.Fatalf("prepare: %+v", r)
		}
		return r.outputs
	}
	root := download("old")
	first, same, changed := prepare(root), prepare(download("old")), prepare(download("new"))
	if first["key"] != same["key"] || first["key"] == changed["key"] {
		t.Errorf("keys %s, %s for the same source, and %s for another", first["key"], same["key"], changed["key"])
	}
	if with, without := first["go"], prepare(root, pathWithGo(t, "exit 127"))["go"]; with != "" || without != "1.26" {
		t.Errorf("installs Go %q if there is one and %q if not, want none and 1.26", with, without)
	}
	if prepare(root, "NEWEST=1.26.13")["key"] == first["key"] {
		t.Error("a new release of Go has the same key")
	}
	for env, toolchain := range map[string]string{
		"OWN=1.24.3 NEWEST=1.26.12":           "go1.26.12+auto",
		"OWN=1.26.2 NEWEST=1.26.12":           "go1.26.12+auto",
		"OWN=1.27.1 NEWEST=1.26.12":           "go1.27.1+auto",
		"OWN=1.26.2":                          "go1.26.2+auto",
		"OWN=1.26.2 NEWEST=1.26.12 REFUSED=1": "auto",
	} {
		if r := runStep(t, root, t.TempDir(), temp, "build", append(strings.Fields(env), path, "GOOS=plan9")...); r.code != 0 {
			t.Fatalf("build with %s: %+v", env, r)
		}
		for _, name := range []string{"latencydemo", "matrix", "analysis"} {
			if got := string(readFile(t, filepath.Join(first["bin"], name))); got != "./"+name+"  "+toolchain+"\n" {
				t.Errorf("with %s, %s was built as %q, want it built for this machine by %s", env, name, got, toolchain)
			}
		}
	}
}

// TestActionJudgesPullRequest runs the real programs on a repository whose server is redis-server.
func TestActionJudgesPullRequest(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	racetest.Slow(t)
	if _, err := exec.LookPath("redis-server"); err != nil {
		racetest.Missing(t, "redis-server, which scripts/packages installs")
	}
	temp := t.TempDir()
	if err := os.Symlink(builtPrograms(t), filepath.Join(temp, "felix-bin")); err != nil {
		t.Fatal(err)
	}
	o := newOrigin(t, map[string]string{
		"server.sh":   "#!/bin/sh\nexec redis-server --bind 127.0.0.1 --port \"$1\" --dir \"$2\" --save ''\n",
		"ci/gate.yml": "why: A short gate.\ngrids: [grid.yml]\nlooks: [6]\nmetrics: [p50_ns]\nsentinel_optional: true\n",
		"ci/grid.yml": "why: A short case.\nsizes: {total: 50, warmup: 10, idle_timeout: 30s}\n" +
			"blocks:\n  - why: Single messages.\n    base: {preset: P1_hash, batch: 1, payload: 256}\n",
	})
	workspace := o.checkout("pull/1/merge")
	r := runStep(t, ".", workspace, temp, "gate",
		"GATE_TARGET="+o.id("tip"), "GATE_HEAD="+o.id("two"), "GATE_FILE=ci/gate.yml", "GATE_ARGS=--cooldown 0 --sentinel 0",
		"GATE_BUILD=cp server.sh server", "GATE_SERVE=./server {port} {dir}", "GATE_SYSTEM=redis")

	// Which verdict it is depends on the machine.
	code, judged := map[string]int{"pass": 0, "regression": 1, "inconclusive": 0, "looks-worse": 3}[r.outputs["verdict"]]
	if !judged || r.code != code || !strings.Contains(r.summary, "p50") {
		t.Fatalf("got %+v, want a verdict with its exit code and figures", r)
	}
	experiment := string(readFile(t, filepath.Join(r.outputs["session"], "ab.json")))
	if !strings.Contains(experiment, o.id("fork")) || !strings.Contains(experiment, o.id("two")) {
		t.Errorf("want the commits fork and two in\n%s", experiment)
	}
	if _, err := os.Stat(filepath.Join(r.outputs["session"], "report.html")); err != nil {
		t.Errorf("no report: %v\n%s", err, r.log)
	}
	for _, file := range artifactFiles(t, r.outputs["session"]) {
		if name := filepath.Base(file); name == "server" || name == "latencydemo" {
			t.Errorf("the artifact would hold the program %s", file)
		}
	}
	if changes := o.git(workspace, "status", "--porcelain"); changes != "" {
		t.Errorf("the workspace has changed:\n%s", changes)
	}
}

// artifactFiles returns the files of a session that action.yml does not exclude from its artifact.
func artifactFiles(t *testing.T, session string) (files []string) {
	t.Helper()
	action := string(readFile(t, actionDir+"/action.yml"))
	err := fs.WalkDir(os.DirFS(session), ".", func(file string, _ fs.DirEntry, err error) error {
		top, _, _ := strings.Cut(file, "/")
		if !strings.Contains(action, "!${{ steps.gate.outputs.session }}/"+top+"\n") {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
