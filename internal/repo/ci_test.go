//go:build unix

package repo_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// fakeGo notes its calls in the file calls, and fails with the arguments in FAILS. It runs the real testreport.
const fakeGo = `#!/bin/sh
case $1 in
  env) echo sh ;;
  run) shift 2; exec "$TESTREPORT" "$@" ;;
  install) echo "GOBIN=$GOBIN go $*" >>calls ;;
  test) echo "PATH=${PATH%%:*} go $*" >>calls; scripts/step-tests go-test "$@" ;;
esac
[ "$TEST_ALL$TEST_NEED_ALL $*" != "$FAILS" ]
`

// fakeStepTests fails or skips a test if FAILS says so, as in "clock", "clock skipped" or "clock disturbed". With
// "clock disturbed once", it does so only in the first try.
const fakeStepTests = `#!/bin/sh
event() { echo "{\"Package\": \"p\", \"Test\": \"TestA\", \"Action\": $1}"; }
case $* in *' -run ^(TestA)$') ;; *) FAILS=${FAILS% once} ;; esac
case $FAILS in
  "$1") exit 1 ;;
  *' once') ;;
  "$1 "*)
    event "\"attr\", \"Key\": \"skip\", \"Value\": \"${FAILS#* }\""
    event '"output", "Output": "    a_test.go:1: the reason"'
    event '"skip"' ;;
esac
`

// ciAmongFakes returns a directory in which .ci/run has tools that do nothing, unless FAILS names them, and a function that runs it.
func ciAmongFakes(t *testing.T) (root string, run func(args, fails string) (out string, code int)) {
	files := map[string]string{".ci/run": string(readFile(t, ".ci/run")), "bin/go": fakeGo, "scripts/step-tests": fakeStepTests}
	for _, tool := range strings.Fields("gofmt tool actionlint task omb fuzz node-red rabbitmq4 kafka packages engine vm/run ../.bin/golangci-lint") {
		files[filepath.Join("scripts", tool)] = fmt.Sprintf("#!/bin/sh\ncase $FAILS in %s) exit 1 ;; 'no %[1]s') exit 77 ;; esac\n", tool)
	}
	files["scripts/portable"] = `#!/bin/sh
[ "$FAILS" != 'no portable' ] || exit 77
if [ "$1" = go ]; then scripts/step-tests portable; else [ "$FAILS" != "$1" ]; fi
`
	root = scriptAmong(t, "build", files)
	testreport := filepath.Join(root, "testreport")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", testreport, "./internal/testkit/testreport").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return root, func(args, fails string) (string, int) {
		cmd := exec.CommandContext(t.Context(), "bash", append([]string{".ci/run"}, strings.Fields(args)...)...)
		cmd.Dir = root
		cmd.Env = []string{"FAILS=" + fails, "TESTREPORT=" + testreport, "GOBIN=/of/the/user", "PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH")}
		out, _ := cmd.CombinedOutput() // the exit code tells
		return string(out), cmd.ProcessState.ExitCode()
	}
}

func TestCISteps(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	_, run := ciAmongFakes(t)
	const (
		always  = "download verify tidy format linter lint actions readme tools servers test clock race"
		nightly = "tools build servers install pods simulations fuzz race-all omb inhabited clusters containers vm portable sessions bottlenecks soaks guides"
		skipped = "p TestA: the reason"
		race    = "-short -race -gcflags=all=-dwarf=false -toolexec=env GOGC=400"
	)
	type result struct {
		Steps    string
		Code     int
		Untested string // without the steps that did not run
	}
	stepLine, gapLine := regexp.MustCompile(`=== ci: ([\w-]+):`), regexp.MustCompile(`(?m)^ci:   ([\w-]+: .*)`)
	all := func(re *regexp.Regexp, text string) string {
		var found []string
		for _, m := range re.FindAllStringSubmatch(text, -1) {
			found = append(found, m[1])
		}
		return strings.Join(found, " ")
	}
	for _, tt := range []struct {
		args, fails string
		want        result
		says        string
	}{
		{"", "", result{always, 0, ""}, "NOT TESTED\nci:   these steps: build install"},
		{"", "kafka", result{"download verify tidy format linter lint actions readme tools servers", 1, ""}, "these steps: test clock race build"},
		{"", "11 test -vet=off ./... -skip ^TestContract$ -json", result{"download verify tidy format linter lint actions readme tools servers test", 1, ""}, "FAILED in step test"},
		{"", "clock disturbed", result{always, 0, "clock: " + skipped}, ""},
		{"", "clock elsewhere", result{always, 0, ""}, ""},
		{"", "readme disturbed", result{always, 0, "readme: " + skipped}, ""},
		{"clock fuzz", "clock disturbed", result{"tools servers clock", 1, "clock: " + skipped}, "FAILED in step clock, which has not tested"},
		{"clock", "clock disturbed once", result{"tools servers clock", 0, ""}, "trying again"},
		{"clusters", "clusters expected", result{"tools servers clusters", 0, "clusters: " + skipped}, ""},
		{"planted", "go-test skipped", result{"tools servers planted", 1, "planted: " + skipped}, "trying again"},
		{"clusters", "clusters skipped", result{"tools servers clusters", 1, "clusters: " + skipped}, ""},
		{"clusters", "clusters elsewhere", result{"tools servers clusters", 0, ""}, ""},
		{"clusters", "kafka", result{"tools servers", 1, ""}, ""},
		{"test", "go-test skipped", result{"tools servers readme test", 0, "test: " + skipped}, ""},
		{"test", "go-test disturbed", result{"tools servers readme test", 1, "test: " + skipped}, ""},
		{"readme", "readme", result{"readme", 1, ""}, ""},
		{"readme", " install ./latencydemo ./matrix ./analysis ./broker/brokerd", result{"readme", 1, ""}, ""},
		{"servers", "no packages", result{"servers", 1, "servers: some programs cannot be installed here"}, ""},

		{"nightly", "", result{nightly, 0, ""}, ""},
		{"nightly", "simulations", result{nightly, 1, ""}, "FAILED in step simulations"},
		{"nightly", "engine", result{nightly, 1, ""}, "FAILED in step containers"},
		{"nightly", "soaks skipped", result{nightly, 1, "soaks: " + skipped}, "FAILED in step soaks"},
		{"nightly", "soaks disturbed", result{nightly, 1, "soaks: " + skipped}, "trying again"},
		{"nightly", "soaks disturbed once", result{nightly, 0, ""}, "trying again"},
		{"nightly", "soaks expected", result{nightly, 0, "soaks: " + skipped}, ""},
		{"nightly", "no engine", result{nightly, 1, "containers: no engine can start here"}, ""},
		{"containers fuzz", "no engine", result{"tools servers containers", 1, "containers: no engine can start here"}, ""},
		{"containers fuzz", "engine", result{"tools servers containers", 1, ""}, ""},
		{"containers", " mod download", result{"tools servers containers", 1, ""}, ""},
		{"portable fuzz", "no portable", result{"portable", 1, "portable: /proc cannot be hidden here"}, "which has not tested"},
		{"portable", "portable skipped", result{"portable", 0, "portable: " + skipped}, ""},
		{"portable", "portable disturbed", result{"portable", 1, "portable: " + skipped}, ""},
		{"portable", "--uses", result{"portable", 1, ""}, ""},
		{"portable fuzz", "portable", result{"portable", 1, ""}, ""},
		{"vm fuzz", "no vm/run", result{"vm", 1, "vm: no virtual machine can be built here"}, ""},
		{"vm fuzz", "vm/run", result{"vm", 1, ""}, ""},
		{"vm", " build -o .bin/static/ ./latencydemo", result{"vm", 1, ""}, ""},

		{"quick", "go-test disturbed", result{"format tidy linter lint quick", 0, "quick: " + skipped}, ""},
		{"lint format lint", "", result{"linter lint format", 0, ""}, ""},
		{"quick", " mod tidy -diff", result{"format tidy", 1, ""}, ""},
		{"test fuzz", "11 test -vet=off ./... -json -count=1", result{"tools servers readme test", 1, ""}, ""},
		{"race", "11 test " + race + " -run ^TestContract$ ./latencydemo/systems -json -count=1", result{"tools servers race", 1, ""}, ""},
		{"lint tset", "", result{"", 2, ""}, "hint: "},
	} {
		out, code := run(tt.args, tt.fails)
		if diff := cmp.Diff(tt.want, result{all(stepLine, out), code, all(gapLine, out)}); diff != "" || !strings.Contains(out, tt.says) {
			t.Errorf(".ci/run %s, with the fault %q, must say %q (-want +got):\n%s%s", tt.args, tt.fails, tt.says, diff, out)
		}
	}
}

// firstCommand returns the halves of the README's first command: one installs the programs, and the other runs one of them.
func firstCommand(t *testing.T) (install, run string) {
	install, run, ok := strings.Cut(strings.TrimSpace(manualBlocks(t)["README.md"][0].script), " && ")
	if !ok {
		t.Fatalf("the README begins with %q, which the step readme of .ci/run does not follow", install)
	}
	return install, run
}

func TestCIFollowsTheReadme(t *testing.T) {
	t.Parallel()
	root, run := ciAmongFakes(t)
	if out, code := run("", ""); code != 0 {
		t.Fatal(out)
	}
	install, _ := firstCommand(t)
	test := strings.Join(shCommands(manualBlocks(t)["README.md"][1].script)[0], " ")
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		t.Fatal(err)
	}
	gobin := filepath.Join(root, ".bin", "installed")
	const added = " -skip ^TestContract$ -json" // the README's command skips that heavy test too, and the step race runs it
	want := []string{"GOBIN=" + gobin + " " + install, "PATH=" + gobin + " " + test + added}
	calls := strings.Split(string(readFile(t, root, "calls")), "\n")
	if diff := cmp.Diff(want, calls[:min(len(calls), len(want))]); diff != "" {
		t.Errorf("(-README +.ci/run):\n%s", diff)
	}
}

// TestReadmeFirstRun runs the second half of the README's first command, after .ci/run has run the first half.
func TestReadmeFirstRun(t *testing.T) {
	racetest.Only(t, racetest.Readme)
	gobin := os.Getenv("TEST_GOBIN")
	if gobin == "" {
		racetest.Missing(t, "the commands, which .ci/run readme installs")
	}
	// The record tells whether the machine is to blame for an invalid run.
	installed := fmt.Sprintf(`mkdir -p results/first
		latencydemo() { %q/latencydemo "$@" --json results/first/%s; }`, gobin, store.RecordsFile)
	_, run := firstCommand(t)
	runBlock(t, 3*time.Minute, t.TempDir, installed+"\n"+run, 0)
}

// GitHub's runners have Compose only as a plugin. An engine that was unpacked without Compose must get it too.
func TestEngineFindsCompose(t *testing.T) {
	t.Parallel()
	const plugin = "#!/bin/sh\n[ \"$1\" = docker-cli-plugin-metadata ]\n"
	root := scriptAmong(t, "engine", map[string]string{
		"felix-bench/engine/bin/dockerd":    "",
		"bin/docker-compose":                "#!/bin/sh\nexit 1\n", // version 1, which can be no plugin
		"bin/micromamba":                    "#!/bin/sh\nexit 1\n",
		"docker/cli-plugins/docker-compose": plugin,
	})
	env := []string{"XDG_CACHE_HOME=" + root, "DOCKER_CONFIG=" + root + "/docker", "PATH=" + root + "/bin:" + os.Getenv("PATH")}
	bin, complaint, code := runAmong(t, root, env, "engine", "--install")
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, complaint)
	}
	if diff := cmp.Diff(plugin, string(readFile(t, strings.TrimSpace(bin), "docker-compose"))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A test that waits for a step would never run if .ci/run had no such step, or if scripts/step-tests did not find it.
func TestEveryStepFindsItsTests(t *testing.T) {
	t.Parallel()
	call := regexp.MustCompile(`racetest\.Only\(\w+, racetest\.(\w+)\)`)
	calls := map[string]int{}
	for _, file := range repositoryFiles(t) {
		if filepath.Ext(file) != ".go" {
			continue
		}
		for _, m := range call.FindAllSubmatch(readFile(t, file), -1) {
			calls[strings.ToLower(string(m[1]))]++
		}
	}
	steps, err := exec.CommandContext(t.Context(), ".ci/run", "--list").Output()
	if err != nil || len(calls) == 0 {
		t.Fatalf("%d steps have tests: %v", len(calls), err)
	}
	for step, want := range calls {
		if !slices.Contains(strings.Fields(string(steps)), step) {
			t.Errorf(".ci/run has no step %s", step)
		}
		if list, code := runScript(t, ".", nil, "step-tests", "--list", step); code != 0 || strings.Count(list, "\n") != want {
			t.Errorf("%d calls wait for the step %s, which runs these tests:\n%s", want, step, list)
		}
	}
}
