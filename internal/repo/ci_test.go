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

// fakeGo notes its calls in the file calls, and fails if its arguments match the pattern in FAILS. It runs the real testreport.
const fakeGo = `#!/bin/sh
case $1 in
  env | version) echo sh; exit ;;
  run) shift 2; exec "$TESTREPORT" "$@" ;;
  install) echo "GOBIN=$GOBIN go $*" >>calls ;;
  test) echo "PATH=${PATH%%:*} go $*" >>calls; scripts/step-tests go-test "$@" ;;
esac
case "$TEST_ALL$TEST_NEED_ALL $*" in $FAILS) exit 1 ;; esac
`

// fakeStepTests fails or skips a test if FAILS says so, as in "clock", "clock skipped" or "clock disturbed". With
// "clock disturbed once", it does so only in the first try.
const fakeStepTests = `#!/bin/sh
event() { echo "{\"Package\": \"p\", \"Test\": \"TestA\", \"Action\": $1}"; }
case $* in *' -run ^(TestA)$') ;; *) FAILS=${FAILS% once} ;; esac
case $FAILS in
  "$1" | '*') exit 1 ;;
  *' once') ;;
  "$1 "*)
    event "\"attr\", \"Key\": \"skip\", \"Value\": \"${FAILS#* }\""
    event '"output", "Output": "    a_test.go:1: the reason"'
    event '"skip"' ;;
esac
`

// ciAmongFakes returns a directory in which .ci/run has tools that do nothing, unless FAILS names them or is "*", and a
// function that runs it.
func ciAmongFakes(t *testing.T) (root string, run func(args, fails string) (out string, code int)) {
	files := map[string]string{".ci/run": string(readFile(t, ".ci/run")), "bin/go": fakeGo, "scripts/step-tests": fakeStepTests}
	for _, tool := range strings.Fields("gofmt tool actionlint task omb fuzz node-red rabbitmq4 kafka packages engine vm/run ../.bin/golangci-lint") {
		files[filepath.Join("scripts", tool)] = fmt.Sprintf("#!/bin/sh\ncase $FAILS in %s | '*') exit 1 ;; 'no %[1]s') exit 77 ;; esac\n", tool)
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

// ciLines returns the first group of each match of pattern in the output of .ci/run.
func ciLines(pattern, out string) (found []string) {
	for _, m := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(out, -1) {
		found = append(found, m[1])
	}
	return found
}

func stepsBegun(out string) []string  { return ciLines(`^=== ci: ([\w-]+):`, out) }
func stepsFailed(out string) []string { return ciLines(`^ci: FAILED in step ([\w-]+)`, out) }

// A step that is listed but does nothing, or that swallows the failure of its command, would pass for a check.
func TestCIStepsCanFail(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	_, run := ciAmongFakes(t)
	list, _ := run("--list", "")
	steps := strings.Fields(strings.Join(ciLines(`^\w+: (.*)`, list), " "))
	out, code := run("nightly "+strings.Join(steps, " "), "*") // a nightly run goes on after a failure
	if diff := cmp.Diff(slices.Sorted(slices.Values(steps)), slices.Sorted(slices.Values(stepsFailed(out)))); diff != "" || code != 1 {
		t.Errorf("exit code %d, want 1, and each step to fail once (-listed +failed):\n%s%s", code, diff, out)
	}
}

// A whole run takes every step of its list, and names all those that it has not taken.
func TestCIAccountsForEveryStep(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	_, run := ciAmongFakes(t)
	list, _ := run("--list", "")
	listed := func(name string) []string { return strings.Fields(strings.Join(ciLines("^"+name+": (.*)", list), " ")) }
	for _, tt := range []struct {
		args, fails string
		mustRun     []string
	}{
		{"", "", listed("always")},
		{"", "gofmt", []string{"format"}},
		{"nightly", "", listed("nightly")},
		{"nightly", "simulations", listed("nightly")},
	} {
		out, _ := run(tt.args, tt.fails)
		_, notRun, _ := strings.Cut(out, "these steps:")
		notRun, _, _ = strings.Cut(notRun, "FAILED")
		for _, step := range slices.Concat(listed("always"), listed("nightly")) {
			ran, named := slices.Contains(stepsBegun(out), step), slices.Contains(strings.Fields(notRun), step)
			if ran == named || !ran && slices.Contains(tt.mustRun, step) {
				t.Errorf(".ci/run %s, with the fault %q: step %s has run: %t, is named as untested: %t\n%s", tt.args, tt.fails, step, ran, named, out)
			}
		}
	}
}

// Which failures and skips fail a run, and which of them it reports.
func TestCIFailuresAndSkips(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	_, run := ciAmongFakes(t)
	const skipped = "p TestA: the reason"
	type result struct {
		Failed   string // the step
		Untested string // without the steps that did not run
	}
	for _, tt := range []struct {
		args, fails string
		want        result
	}{
		{"", "", result{}},
		{"", "kafka", result{"servers", ""}},
		{"", "../.bin/golangci-lint", result{"lint", ""}}, // although it has run beside the tests first
		{"", "11 test -vet=off ./... *", result{"test", ""}},
		{"", "clock disturbed", result{"", "clock: " + skipped}},
		{"", "clock elsewhere", result{}},
		{"", "readme disturbed", result{"", "readme: " + skipped}},

		// A step that is asked for by name must test all that it should, at the second try if not at the first.
		{"clock fuzz", "clock disturbed", result{"clock", "clock: " + skipped}},
		{"clock", "clock disturbed once", result{}},
		{"clusters", "clusters expected", result{"", "clusters: " + skipped}},
		{"clusters", "clusters skipped", result{"clusters", "clusters: " + skipped}},
		{"clusters", "clusters elsewhere", result{}},
		{"planted", "go-test skipped", result{"planted", "planted: " + skipped}},
		{"test", "go-test skipped", result{"", "test: " + skipped}},
		{"test", "go-test disturbed", result{"test", "test: " + skipped}},
		{"quick", "go-test disturbed", result{"", "quick: " + skipped}},
		{"portable", "portable skipped", result{"", "portable: " + skipped}},
		{"portable", "portable disturbed", result{"portable", "portable: " + skipped}},
		{"servers", "no packages", result{"servers", "servers: some programs cannot be installed here"}},
		{"containers fuzz", "no engine", result{"containers", "containers: no engine can start here"}},
		{"portable fuzz", "no portable", result{"portable", "portable: /proc cannot be hidden here"}},
		{"vm fuzz", "no vm/run", result{"vm", "vm: no virtual machine can be built here"}},

		// So must every step of a nightly run.
		{"nightly", "", result{}},
		{"nightly", "simulations", result{"simulations", ""}},
		{"nightly", "soaks skipped", result{"soaks", "soaks: " + skipped}},
		{"nightly", "soaks disturbed", result{"soaks", "soaks: " + skipped}},
		{"nightly", "soaks disturbed once", result{}},
		{"nightly", "soaks expected", result{"", "soaks: " + skipped}},
		{"nightly", "no engine", result{"containers", "containers: no engine can start here"}},

		// A step runs after those that it needs.
		{"clusters", "kafka", result{"servers", ""}},
		{"test", "readme", result{"readme", ""}},
		{"lint", "tool", result{"linter", ""}},
		{"quick", " mod tidy -diff", result{"tidy", ""}},

		// A step of several commands fails with any of them.
		{"readme", " install *", result{"readme", ""}},
		{"containers fuzz", " mod download", result{"containers", ""}},
		{"containers fuzz", "engine", result{"containers", ""}},
		{"portable fuzz", "portable", result{"portable", ""}},
		{"portable fuzz", "--uses", result{"portable", ""}},
		{"vm fuzz", " build *", result{"vm", ""}},
		{"vm fuzz", "vm/run", result{"vm", ""}},
		{"test fuzz", "11 test -vet=off ./... *", result{"test", ""}},
		{"race", "11 test *-race*TestContract*", result{"race", ""}},
	} {
		out, code := run(tt.args, tt.fails)
		got := result{strings.Join(stepsFailed(out), " "), strings.Join(ciLines(`^ci:   ([\w-]+: .*)`, out), " ")}
		wantCode := 0
		if tt.want.Failed != "" {
			wantCode = 1
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || code != wantCode {
			t.Errorf(".ci/run %s, with the fault %q: exit code %d, want %d (-want +got):\n%s%s", tt.args, tt.fails, code, wantCode, diff, out)
			continue
		}
		begun := stepsBegun(out)
		if mustStop := wantCode != 0 && tt.args != "nightly"; mustStop && begun[len(begun)-1] != tt.want.Failed {
			t.Errorf(".ci/run %s went on after the step %s had failed: %q", tt.args, tt.want.Failed, begun)
		}
	}
	if out, code := run("lint tset", ""); code != 2 || stepsBegun(out) != nil {
		t.Errorf("a step that does not exist: exit code %d, want 2 before any step has begun:\n%s", code, out)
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
