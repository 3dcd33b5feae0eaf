package main

import (
	"bytes"
	"errors"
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

var fence = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")

// ciBlocks returns the fenced blocks of docs/reference/history.md in one language.
func ciBlocks(t *testing.T, language string) []string {
	t.Helper()
	text, err := os.ReadFile("../docs/reference/history.md")
	if err != nil {
		t.Fatal(err)
	}
	var blocks []string
	for _, m := range fence.FindAllStringSubmatch(string(text), -1) {
		if m[1] == language {
			blocks = append(blocks, m[2])
		}
	}
	return blocks
}

// ciYAML returns the workflows that CONTRIBUTING.md links to, and the steps that history.md shows.
func ciYAML(t *testing.T) []string {
	t.Helper()
	texts := slices.DeleteFunc(ciBlocks(t, "yaml"), func(block string) bool { return !strings.HasPrefix(block, "- ") })
	for _, name := range []string{"checks.yml", "pull-request-gate.yml", "nightly.yml"} {
		text, err := os.ReadFile("../.github/workflows/" + name)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(text))
	}
	return texts
}

// People copy these workflows. They must be valid YAML, every job must have a time limit, and the tasks that they run
// must exist.
func TestCIWorkflows(t *testing.T) {
	type step struct {
		ID   string            `yaml:"id"`
		Name string            `yaml:"name"`
		Uses string            `yaml:"uses"`
		Run  string            `yaml:"run"`
		If   string            `yaml:"if"`
		Env  map[string]string `yaml:"env"`
		With map[string]any    `yaml:"with"`
	}
	type workflow struct {
		Name        string            `yaml:"name"`
		On          map[string]any    `yaml:"on"`
		Permissions map[string]string `yaml:"permissions"`
		Concurrency map[string]any    `yaml:"concurrency"`
		Jobs        map[string]struct {
			If          string            `yaml:"if"`
			RunsOn      string            `yaml:"runs-on"`
			Minutes     int               `yaml:"timeout-minutes"`
			Permissions map[string]string `yaml:"permissions"`
			Steps       []step            `yaml:"steps"`
		} `yaml:"jobs"`
	}
	workflows, tasks := 0, map[string]bool{}
	for _, block := range ciYAML(t) {
		d := yaml.NewDecoder(strings.NewReader(block))
		d.KnownFields(true)
		if strings.HasPrefix(block, "- ") { // steps to add to a job
			var steps []step
			if err := d.Decode(&steps); err != nil || len(steps) == 0 {
				t.Errorf("steps: %v\n%s", err, block)
			}
			continue
		}
		var w workflow
		if err := d.Decode(&w); err != nil {
			t.Errorf("workflow: %v\n%s", err, block)
			continue
		}
		workflows++
		if w.Permissions["contents"] != "read" || len(w.On) == 0 || len(w.Jobs) == 0 || w.On["pull_request_target"] != nil {
			t.Errorf("%s: permissions %v, on %v, %d jobs", w.Name, w.Permissions, w.On, len(w.Jobs))
		}
		for name, job := range w.Jobs {
			if job.Minutes == 0 || job.RunsOn == "" || len(job.Steps) == 0 {
				t.Errorf("%s: job %s has no end, no machine or no steps", w.Name, name)
			}
			for _, s := range job.Steps {
				if (s.Uses == "") == (s.Run == "") {
					t.Errorf("%s: job %s: step %q neither uses nor runs", w.Name, name, s.Name)
				}
				for _, m := range regexp.MustCompile(`scripts/task (\S+)`).FindAllStringSubmatch(s.Run, -1) {
					tasks[m[1]] = true
				}
			}
		}
	}
	taskfile, err := os.ReadFile("../Taskfile.yml")
	if err != nil {
		t.Fatal(err)
	}
	for task := range tasks {
		if !bytes.Contains(taskfile, []byte("\n  "+task+":\n")) {
			t.Errorf("Taskfile.yml has no task %s", task)
		}
	}
	if workflows != 3 || len(tasks) == 0 {
		t.Errorf("%d workflows with tasks %v: this test guards nothing", workflows, tasks)
	}
}

// runGateStep runs the script of a step of the pull request's workflow, and returns the calls of gh, one a line. gh is a
// script that answers every query with answer, filtered as --jq says.
func runGateStep(t *testing.T, name, answer string) (calls string) {
	t.Helper()
	if _, err := exec.LookPath("jq"); err != nil {
		racetest.Missing(t, "jq")
	}
	text, err := os.ReadFile("../.github/workflows/pull-request-gate.yml")
	if err != nil {
		t.Fatal(err)
	}
	var workflow struct {
		Jobs map[string]struct {
			Steps []struct {
				Name, Run string
				Env       map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &workflow); err != nil {
		t.Fatal(err)
	}
	const gh = `
git() { echo "git $*" | tee -a calls; }
gh() {
  echo "$*" >> calls
  while [ $# -gt 0 ]; do
    case $1 in
      repos/o/r/pulls/7) echo c2 && return ;;
      --jq) jq -r "$2" <<< "$ANSWER" ;;
      body=@*) cat "${1#body=@}" >> calls ;;
      --dir) mkdir "$2" ;;
    esac
    shift
  done
}
export -f gh
echo verdict > comment.md
`
	expressions := strings.NewReplacer("${{ github.event.number }}", "7", "${{ github.event.repository.default_branch }}", "trunk",
		"${{ github.event.pull_request.base.ref }}", "next",
		"${{ github.event.pull_request.head.sha }}", "c2", "${{ runner.temp }}", ".")
	dir := t.TempDir()
	scripts, err := filepath.Abs("../scripts")
	if err = errors.Join(err, os.Symlink(scripts, filepath.Join(dir, "scripts"))); err != nil {
		t.Fatal(err)
	}
	for _, step := range workflow.Jobs["gate"].Steps {
		if !strings.HasPrefix(step.Name, name) {
			continue
		}
		cmd := exec.Command("bash", "-e", "-c", gh+step.Run)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "RUNNER_TEMP=.", "GITHUB_ENV=env", "GITHUB_REPOSITORY=o/r", "GITHUB_SERVER_URL=https://github.com", "ANSWER="+answer)
		for key, value := range step.Env {
			cmd.Env = append(cmd.Env, key+"="+expressions.Replace(value))
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("step %s: %v\n%s", name, err, out)
		}
	}
	text, err = os.ReadFile(filepath.Join(dir, "calls"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// All workflows write their comments as one user. So that user's last comment can belong to another workflow.
func TestGateReplacesOnlyItsOwnComment(t *testing.T) {
	const (
		marker   = "<!-- felix performance gate -->"
		ours     = `{"id": 1, "user": {"login": "github-actions[bot]"}, "body": "` + marker + ` old"}`
		coverage = `{"id": 2, "user": {"login": "github-actions[bot]"}, "body": "coverage"}`
		copied   = `{"id": 3, "user": {"login": "someone"}, "body": "` + marker + `"}`
	)
	for comments, want := range map[string]string{
		"":                                   "POST repos/o/r/issues/7/comments ",
		coverage + "," + copied:              "POST repos/o/r/issues/7/comments ",
		ours + "," + coverage + "," + copied: "PATCH repos/o/r/issues/comments/1 ",
	} {
		calls := runGateStep(t, "Comment", "["+comments+"]")
		if strings.Count(calls, "--method") != 1 || !strings.Contains(calls, want) || !strings.Contains(calls, "\n"+marker+"\n\nverdict\n") {
			t.Errorf("after the comments %s:\n%s\nwant %s with the marker and the verdict", comments, calls, want)
		}
	}
}

// A nightly run that somebody starts on a branch must not set the noise floor of all pull requests.
func TestNoiseFloorIsOfTheDefaultBranch(t *testing.T) {
	calls := runGateStep(t, "Find the old commit", `[{"databaseId": 42}]`)
	for _, want := range []string{"--branch trunk --event schedule", "run download 42"} {
		if !strings.Contains(calls, want) {
			t.Errorf("calls of gh:\n%swant %s", calls, want)
		}
	}
}

// A pull request is judged by the gate of its target as that is now, however old the commit that it started from.
func TestGateIsOfTheTargetBranch(t *testing.T) {
	const want = "git show refs/remotes/origin/next:presets/gate.yml"
	if calls := runGateStep(t, "Find the old commit", "[]"); !strings.Contains(calls, want) {
		t.Errorf("calls:\n%swant %s", calls, want)
	}
}

// Every flag of analysis that the page mentions must exist.
func TestCICommands(t *testing.T) {
	flags := regexp.MustCompile(`--[a-z][a-z-]*`)
	checked := 0
	for _, block := range append(ciBlocks(t, "sh"), ciYAML(t)...) {
		for _, line := range strings.Split(block, "\n") {
			_, rest, ok := strings.Cut(line, ".bin/analysis ")
			if !ok {
				continue
			}
			command := strings.Fields(rest)[0]
			var help, stderr bytes.Buffer
			if code := run([]string{command, "--help"}, &help, &stderr); code != exitOK {
				t.Errorf("%s: %s", strings.TrimSpace(line), stderr.Bytes())
				continue
			}
			for _, f := range flags.FindAllString(rest, -1) {
				checked++
				if !regexp.MustCompile(regexp.QuoteMeta(f) + `\b`).Match(help.Bytes()) {
					t.Errorf("%s: %s has no flag %s", strings.TrimSpace(line), command, f)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no command of analysis on the page: this test guards nothing")
	}
}
