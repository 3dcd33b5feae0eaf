package builds

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// A build of the working tree sees what a commit of it would have, and leaves the user's repository as it is.
func TestBuildHasTheUncommittedChanges(t *testing.T) {
	racetest.Heavy(t)
	t.Setenv("GIT_CONFIG_GLOBAL", filepath.Join(t.TempDir(), "gitconfig"))
	const list = `find . -name .git -prune -o -name '*.o' -o -name results -prune -o \( -type f -o -type l \) -printf '%p %y %M %l ' -type f -exec cat {} \; | sort`
	for name, tt := range map[string]struct {
		change string
		dirty  bool
	}{
		"none":                  {change: "echo x >ignored.o; mkdir results; echo x >results/session"},
		"edited and staged":     {change: "echo edit >file; echo staged >dir/inner; git add dir", dirty: true},
		"new":                   {change: "mkdir 'new dir'; echo new >'new dir/größer'"},
		"deleted and renamed":   {change: "rm file; git mv dir moved", dirty: true},
		"a mode and a link":     {change: "chmod +x file; ln -sfn file link", dirty: true},
		"files and directories": {change: "rm -r file dir link; mkdir file link; echo a >file/a; echo b >dir; echo c >link/c", dirty: true},
		"in a submodule":        {change: "echo edit >lib/file; echo new >lib/new", dirty: true},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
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
				git init -q lib; cd lib; echo lib >file; git add -A; git commit -qm one
				git init -q ../server; cd ../server; git submodule -q add ../lib lib
				mkdir dir; echo file >file; echo inner >dir/inner; ln -s dir/inner link; echo '*.o' >.gitignore; git add -A; git commit -qm one
				` + tt.change)
			const state = "cd server; git status --short; git count-objects"
			before := sh(state)

			r := Repo{Dir: filepath.Join(root, "server"), Command: list + " >../listed"}
			commit, _ := r.Commit("HEAD")
			work, err := r.Work()
			if err != nil {
				t.Fatal(err)
			}
			built, err := r.Build(t.Context(), commit, work, filepath.Join(root, "clone"))
			if err != nil {
				t.Fatal(err)
			}
			listed, _ := os.ReadFile(filepath.Join(root, "listed"))
			type result struct {
				Files, State     string
				Dirty, OtherTree bool
			}
			want := result{sh("cd server; " + list), before, tt.dirty, name != "none"}
			got := result{string(listed), sh(state), *built.Dirty, *built.TreeDigest+"\n" != sh("git -C server rev-parse HEAD^{tree}")}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
