//go:build unix

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A push that cannot be judged must not leave the PASS of an earlier one standing.
func TestCommentOfEveryPush(t *testing.T) {
	t.Parallel()
	action, err := filepath.Abs(actionDir)
	if err != nil {
		t.Fatal(err)
	}
	for file, job := range map[string]string{".github/workflows/pull-request-gate.yml": "gate", actionDir + "/action.yml": "action"} {
		steps := jobsOf(t, file)[job].Steps
		i := slices.IndexFunc(steps, func(s workflowStep) bool { return s.Name == "Comment" && strings.HasPrefix(s.If, "always()") })
		if i < 0 {
			t.Fatalf("%s has no comment after a failure", file)
		}
		for _, tt := range []struct{ earlier, verdict, method, text string }{
			{"", "PASS", "POST", "PASS"},
			{"7", "FAIL", "PATCH", "FAIL"},
			{"7", "", "PATCH", "NOT JUDGED"},
		} {
			temp := t.TempDir()
			writeFiles(t, temp, map[string]string{"comment.md": tt.verdict, "gh": `#!/bin/sh
test "$2" = --method || exec echo "$EARLIER"
echo "$3" && cat "${6#body=@}"`})
			cmd := exec.CommandContext(t.Context(), "bash", "-ec", steps[i].Run)
			cmd.Env = []string{"PATH=" + temp + ":" + os.Getenv("PATH"), "RUNNER_TEMP=" + temp, "EARLIER=" + tt.earlier, "MARKER=<!-- m -->",
				"GITHUB_ACTION_PATH=" + action, "GITHUB_REPOSITORY=o/r", "PULL_REQUEST=1", "COMMENT=" + temp + "/comment.md"}
			out, err := cmd.CombinedOutput()
			if want := tt.method + "\n<!-- m -->\n\n"; err != nil || !strings.HasPrefix(string(out), want) || !strings.Contains(string(out), tt.text) {
				t.Errorf("%s, %+v: %v\n%s", file, tt, err, out)
			}
		}
	}
}
