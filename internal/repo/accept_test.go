//go:build unix

package repo_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// ghWithRoles stands in for gh. Like the real one, it prints the body of an error too.
const ghWithRoles = `#!/bin/sh
test "$GH_HOST $GH_ENTERPRISE_TOKEN $3 $4" = 'git.example.com token --jq .permission' || exit 1
case $2 in
  repos/o/r/collaborators/owner/permission) echo admin ;;
  repos/o/r/collaborators/writer/permission) echo write ;;
  repos/o/r/collaborators/triager/permission) echo read ;;
  repos/o/r/collaborators/stranger/permission) echo none ;;
  repos/o/r/collaborators/silent/permission) ;;
  repos/o/r/collaborators/cut-off/permission) echo write && exit 1 ;;
  *) echo '{"message": "Must have write access"}' && exit 1 ;;
esac`

func TestWhenTheLabelCounts(t *testing.T) {
	t.Parallel()
	action, err := filepath.Abs(actionDir)
	if err != nil {
		t.Fatal(err)
	}
	const label = "accept-regression"
	for file, job := range map[string]string{".github/workflows/pull-request-gate.yml": "gate", actionDir + "/action.yml": "action"} {
		steps := jobsOf(t, file)[job].Steps
		step := steps[slices.IndexFunc(steps, func(s workflowStep) bool { return s.Name == "Check the label" })]
		for _, tt := range []struct{ event, action, label, sender, output, log string }{
			{"pull_request", "labeled", label, "writer", "reason=writer has set the label accept-regression at commit c2\n", ""},
			{"pull_request", "labeled", label, "owner", "reason=owner has set the label accept-regression at commit c2\n", ""},
			{"pull_request", "labeled", "Accept-Regression", "owner", "reason=owner has set the label accept-regression at commit c2\n", ""},
			{"pull_request", "labeled", label, "triager", "", "no write access"},
			{"pull_request", "labeled", label, "stranger", "", "no write access"},
			{"pull_request", "labeled", label, "silent", "", "no write access"},
			{"pull_request", "labeled", label, "cut-off", "", "cannot ask"},
			{"pull_request", "labeled", label, "app[bot]", "", "cannot ask"},
			{"pull_request", "labeled", "bug", "writer", "", "set it again"},
			{"pull_request", "labeled", "*", "writer", "", "set it again"},
			{"pull_request", "unlabeled", label, "writer", "", "set it again"},
			{"pull_request", "synchronize", "", "writer", "", "set it again"},
			{"pull_request", "reopened", "", "writer", "", "set it again"},
			{"pull_request_target", "labeled", label, "writer", "", "set it again"},
		} {
			context := map[string]string{
				"github.event_name": tt.event, "github.event.action": tt.action, "github.event.label.name": tt.label, "inputs.accept-label": label,
				"github.event.sender.login": tt.sender, "github.event.pull_request.head.sha": "c2", "github.token": "token",
			}
			temp := t.TempDir()
			writeFiles(t, temp, map[string]string{"gh": ghWithRoles, "output": ""})
			cmd := exec.CommandContext(t.Context(), "bash", "-ec", step.Run)
			cmd.Env = append(environmentOf(step, context), "PATH="+temp+":"+os.Getenv("PATH"), "GITHUB_OUTPUT="+temp+"/output",
				"GITHUB_ACTION_PATH="+action, "GITHUB_REPOSITORY=o/r", "GITHUB_SERVER_URL=https://git.example.com")
			log, err := cmd.CombinedOutput()
			if diff := cmp.Diff(tt.output, string(readFile(t, temp, "output"))); diff != "" || err != nil || !strings.Contains(string(log), tt.log) {
				t.Errorf("%s, %+v: %v\n%s%s", file, tt, err, log, diff)
			}
		}
	}
}

// environmentOf returns the variables of a step, with the values of context in place of their expressions.
func environmentOf(step workflowStep, context map[string]string) (env []string) {
	for _, name := range slices.Sorted(maps.Keys(step.Env)) {
		env = append(env, name+"="+regexp.MustCompile(`\$\{\{ .*? }}`).ReplaceAllStringFunc(step.Env[name], func(expression string) string {
			return context[strings.Trim(expression, "${ }")]
		}))
	}
	return env
}

// A job that is skipped counts as a success, so any label would turn the check green.
func TestNoLabelSkipsTheGate(t *testing.T) {
	for _, file := range []string{".github/workflows/pull-request-gate.yml", "scripts/github-workflows/your-broker.yml"} {
		if job := jobsOf(t, file)["gate"]; job.If != "" || !strings.Contains(string(readFile(t, file)), "synchronize, reopened, labeled]") {
			t.Errorf("%s: want a run after each push and each label, but the condition is %q, or an event is missing", file, job.If)
		}
	}
}

// A run cancels the others of its group, so that of another label must not share it with the accepting run.
func TestNoLabelCancelsTheAcceptingRun(t *testing.T) {
	const otherLabel = "${{ github.event.label.name != 'accept-regression' && github.event.label.name || '' }}"
	for _, file := range []string{".github/workflows/pull-request-gate.yml", "scripts/github-workflows/your-broker.yml", "docs/reference/ci.md"} {
		if group := regexp.MustCompile(`(?s)group:.*?cancel-in-progress`).Find(readFile(t, file)); !strings.Contains(string(group), otherLabel) {
			t.Errorf("%s: %s", file, group)
		}
	}
}

func TestExitCodeOfOurGate(t *testing.T) {
	t.Parallel()
	steps := jobsOf(t, ".github/workflows/pull-request-gate.yml")["gate"].Steps
	step := steps[slices.IndexFunc(steps, func(s workflowStep) bool { return s.Name == "Gate" })]
	for _, tt := range []struct {
		reason, code, level string
		want                int
	}{
		{"", "3", "warning", 0}, {"", "3", "error", 3}, {"", "1", "error", 1},
		{"by a label", "0", "notice", 0}, {"by a label", "3", "warning", 3}, {"by a label", "1", "error", 1},
	} {
		temp := t.TempDir()
		writeFiles(t, temp, map[string]string{"scripts/task": echoMatrix, "scripts/build": "#!/bin/sh\n", ".bin/analysis": echoAnalysis, "gate.yml": ""})
		cmd := exec.CommandContext(t.Context(), "bash", "-ec", step.Run)
		cmd.Dir, cmd.Env = temp, append(environmentOf(step, map[string]string{"steps.accept.outputs.reason": tt.reason}),
			"PATH="+os.Getenv("PATH"), "RUNNER_TEMP="+temp, "GITHUB_STEP_SUMMARY=summary", "CODE="+tt.code, "LEVEL="+tt.level)
		log, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != tt.want || strings.Contains(string(log), "<--accept><"+tt.reason+">") != (tt.reason != "") {
			t.Errorf("%+v: %v\n%s", tt, err, log)
		}
	}
}
