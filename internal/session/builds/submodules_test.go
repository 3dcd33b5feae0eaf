package builds

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// A repository with submodules once did not build, because their directories stayed empty in the clone.
func TestBuildChecksOutSubmodules(t *testing.T) {
	racetest.Heavy(t)
	root := t.TempDir()
	config := filepath.Join(root, "gitconfig")
	t.Setenv("GIT_CONFIG_GLOBAL", config)
	sh := func(script string) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = root
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		return string(out)
	}
	sh(`git config --global user.name a; git config --global user.email a@b; git config --global protocol.file.allow always
		save() { git add -A; git commit -qm "$1"; git tag "$1"; }
		git init -q inner; cd inner; echo inner1 >file; save one
		git init -q ../lib; cd ../lib; echo lib1 >file; git submodule -q add ../inner inner; save one
		git init -q ../server; cd ../server; git submodule -q add ../lib 'deps/my lib'
		git submodule -q update --init --recursive; save old
		git clone -q ../server ../plain
		cd 'deps/my lib/inner'; echo inner2 >file; save unpushed; cd ..; echo lib2 >file; save unpushed; cd ../..; save new
		git mv 'deps/my lib' moved; save moved; echo edited >moved/file`)
	const state = `cd server; git status --short; git submodule status --recursive; cat moved/file .git/config`
	before := sh(state)

	build := func(repo, ref string) (string, error) {
		t.Helper()
		r := Repo{Dir: filepath.Join(root, repo), Command: "cd 'deps/my lib' && cat file inner/file >../../built"}
		commit, err := r.Commit(ref)
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(t.TempDir(), "clone")
		if _, err := r.Build(t.Context(), commit, Work{}, dir); err != nil {
			return "", err
		}
		built, err := os.ReadFile(filepath.Join(dir, "built"))
		return string(built), err
	}
	if got, err := build("plain", "old"); got != "lib1\ninner1\n" {
		t.Errorf("from the URLs: built %q, %v", got, err)
	}
	sh("rm -r lib inner")
	for ref, want := range map[string]string{"old": "lib1\ninner1\n", "new": "lib2\ninner2\n"} {
		if got, err := build("server", ref); got != want {
			t.Errorf("%s, from the user's copies: built %q, %v; want %q", ref, got, err, want)
		}
	}
	if _, err := build("plain", "old"); err == nil || !strings.HasPrefix(err.Error(), "submodule deps/my lib at ") {
		t.Errorf("a submodule that is nowhere: %v", err)
	}
	if after := sh(state); after != before {
		t.Errorf("the user's tree has changed from\n%s\nto\n%s", before, after)
	}
}
