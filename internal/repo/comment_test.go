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
		for _, tt := range []struct{ earlier, verdict, newest, want string }{
			{"", "PASS", "c2", `^POST\n<!-- m -->\n\nPASS\n\n.* commit c2\.\n$`},
			{"7", "FAIL", "c2", `^PATCH\n<!-- m -->\n\nFAIL\n\n.* commit c2\.\n$`},
			{"7", "", "c2", `^PATCH\n<!-- m -->\n\n.*NOT JUDGED.*\n+.* commit c2\.\n$`},
			{"7", "PASS", "c3", `^no comment: .* now at c3\n$`},
		} {
			temp := t.TempDir()
			writeFiles(t, temp, map[string]string{"comment.md": tt.verdict, "gh": `#!/bin/sh
test "$GH_HOST $GH_ENTERPRISE_TOKEN" = 'git.example.com token' || exit 1
test "$2" != repos/o/r/pulls/1 || exec echo "$NEWEST"
test "$2" = --method || exec echo "$EARLIER"
echo "$3" && cat "${6#body=@}"`})
			cmd := exec.CommandContext(t.Context(), "bash", "-ec", steps[i].Run)
			cmd.Env = []string{"PATH=" + temp + ":" + os.Getenv("PATH"), "RUNNER_TEMP=" + temp, "EARLIER=" + tt.earlier, "MARKER=<!-- m -->",
				"GITHUB_ACTION_PATH=" + action, "GITHUB_REPOSITORY=o/r", "PULL_REQUEST=1", "COMMENT=" + temp + "/comment.md",
				"GITHUB_SERVER_URL=https://git.example.com", "GH_TOKEN=token", "COMMIT=c2", "NEWEST=" + tt.newest}
			out, err := cmd.CombinedOutput()
			if err != nil || !regexp.MustCompile(tt.want).Match(out) {
				t.Errorf("%s, %+v: %v\n%s", file, tt, err, out)
			}
		}
	}
}
