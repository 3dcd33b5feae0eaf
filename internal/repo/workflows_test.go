//go:build unix

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"
)

type workflowStep struct {
	Name, If, Uses, Run string
	With, Env           map[string]string
}

type workflowJob struct {
	If    string
	Needs yaml.Node
	Steps []workflowStep
}

// jobsOf returns the jobs of a workflow, or the steps of an action as one job.
func jobsOf(t *testing.T, file string) map[string]workflowJob {
	t.Helper()
	var parsed struct {
		Jobs map[string]workflowJob
		Runs workflowJob
	}
	if err := yaml.Unmarshal(readFile(t, file), &parsed); err != nil {
		t.Fatal(err)
	}
	if parsed.Jobs == nil {
		return map[string]workflowJob{"action": parsed.Runs}
	}
	return parsed.Jobs
}

// From go.mod, setup-go would take the first release of a series. Without check-latest, it takes whichever the runner has.
func TestWorkflowsTakeTheNewestGo(t *testing.T) {
	module := readFile(t, "go.mod")
	if regexp.MustCompile(`(?m)^toolchain `).Match(module) {
		t.Error("a toolchain line in go.mod makes users download that Go")
	}
	series := string(regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindSubmatch(module)[1])
	ours, _ := filepath.Glob(".github/workflows/*.yml") // the patterns are well-formed
	theirs, _ := filepath.Glob("scripts/github-workflows/*.yml")
	setups := 0
	for _, file := range slices.Concat(ours, theirs, []string{actionDir + "/action.yml"}) {
		for name, job := range jobsOf(t, file) {
			for _, step := range job.Steps {
				if !strings.HasPrefix(step.Uses, "actions/setup-go@") {
					continue
				}
				setups++
				version := strings.ReplaceAll(step.With["go-version"], "${{ steps.prepare.outputs.go }}", series) // see TestActionCache
				if version != series || step.With["check-latest"] != "true" {
					t.Errorf("%s, job %s: setup-go has %v, want go-version %s and check-latest", file, name, step.With, series)
				}
			}
		}
	}
	if setups == 0 {
		t.Error("no workflow sets up Go")
	}
}

func TestNightlyJobs(t *testing.T) {
	jobs := jobsOf(t, ".github/workflows/nightly.yml")
	for name, job := range jobs {
		if !job.Needs.IsZero() {
			t.Errorf("the failure of another job would keep %s from running", name)
		}
		afterCheck := false
		for _, step := range job.Steps {
			goesOn := step.If == "always()" || strings.Contains(step.If, "!cancelled()")
			if isFloor := step.With["name"] == "noise-floor"; afterCheck && goesOn == isFloor {
				t.Errorf("%s: %q has the condition %q; all but the noise floor must go on after a failure", name, step.Name, step.If)
			}
			afterCheck = afterCheck || step.Run != ""
			if strings.Contains(step.Run, "nights keep") && !strings.Contains(job.If, "default_branch") {
				t.Errorf("%s: a manual run on any branch would enter the history", name)
			}
		}
	}
	if !slices.ContainsFunc(jobs["aa"].Steps, func(s workflowStep) bool { return s.With["name"] == "noise-floor" }) {
		t.Error("the job aa keeps no noise floor")
	}
}

func TestMacOSJobFollowsTheReadme(t *testing.T) {
	var want, got [][]string
	for _, block := range manualBlocks(t)["README.md"][:2] {
		want = append(want, shCommands(block.script)...)
	}
	for _, step := range jobsOf(t, ".github/workflows/nightly.yml")["macos"].Steps {
		got = append(got, shCommands(step.Run)...)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-README +job):\n%s", diff)
	}
}

// The A/A of night 3 has failed, and no night has been green as a whole.
func TestGateFindsTheLastNoiseFloor(t *testing.T) {
	t.Parallel()
	steps := jobsOf(t, ".github/workflows/pull-request-gate.yml")["gate"].Steps
	i := slices.IndexFunc(steps, func(s workflowStep) bool { return strings.Contains(s.Run, "FLOOR=") })
	if i < 0 {
		t.Fatal("no step looks for a noise floor")
	}
	for runner, want := range map[string]string{"self-hosted": "FLOOR=TEMP/night/of-2/noise-floor.yml\n", "github-hosted": ""} {
		temp := t.TempDir()
		writeFiles(t, temp, map[string]string{"git": "#!/bin/sh\n", "gh": `#!/bin/sh
case $* in
  'run list '*'--status success'*) ;;
  'run list '*) printf '3\n2\n1\n' ;;
  'run download '[21]' --name noise-floor --dir '*) mkdir -p "$7/of-$3" && touch "$7/of-$3/noise-floor.yml" ;;
  *) exit 1 ;;
esac`})
		cmd := exec.CommandContext(t.Context(), "bash", "-ec", steps[i].Run)
		cmd.Env = []string{"PATH=" + temp + ":" + os.Getenv("PATH"), "RUNNER_TEMP=" + temp, "RUNNER_ENVIRONMENT=" + runner, "GITHUB_ENV=" + temp + "/exported"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", runner, err, out)
		}
		if diff := cmp.Diff("BASE=\n"+want, strings.ReplaceAll(string(readFile(t, temp, "exported")), temp, "TEMP")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", runner, diff)
		}
	}
}
