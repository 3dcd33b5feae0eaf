package builds

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The short line of a merge leads to first in three commits, but the long one to the true branch point only in six.
//
//	first - side ------------------- merge   main
//	     \                          /
//	      fork - m1 - m2 - m3 - m4
//	          \
//	           topic
func TestBranchPointInAShallowClone(t *testing.T) {
	root := t.TempDir()
	sh := func(script string) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", `git() { command git -c user.name=a -c user.email=a@b "$@"; }; `+script)
		cmd.Dir, cmd.Stderr = root, t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(out))
	}
	fork := sh(`git init -q -b main origin; cd origin; commit() { git commit -q --allow-empty -m "$1"; }
		commit first; git branch side; commit fork; git branch topic; for m in m1 m2 m3 m4; do commit $m; done
		git checkout -q side; commit side; git checkout -q topic; commit topic; git checkout -q main; git merge -q -m merge side
		git rev-parse topic^`)
	for depth, want := range map[string]string{"1": "", "3": "", "4": "", "6": fork} { // "" is a refusal
		sh("git clone -q --no-single-branch --depth " + depth + ` "file://$PWD/origin" ` + depth)
		got, err := Repo{Dir: filepath.Join(root, depth)}.BranchPoint("main", "topic")
		if got != want || (err != nil && strings.Contains(err.Error(), "shallow clone")) != (want == "") {
			t.Errorf("depth %s: got %q, %v; want %q", depth, got, err, want)
		}
	}
}
