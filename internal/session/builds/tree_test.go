package builds

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// incompleteClone runs script, which makes the directory "clone" from the repository at $URL. That has a program which prints
// "old" in the commit $OLD and "new" in the next, but builds without the file that does so.
func incompleteClone(t *testing.T, script string) (dir, old string) {
	t.Helper()
	root := t.TempDir()
	t.Setenv("GIT_CONFIG_GLOBAL", filepath.Join(root, "gitconfig"))
	cmd := exec.Command("sh", "-ec", `git config --global user.name a; git config --global user.email a@b
		git config --global uploadpack.allowFilter true
		git init -q origin; cd origin; mkdir latencydemo; echo 'module felix' >go.mod
		echo 'package main; func main() {}' >latencydemo/main.go
		for word in old new; do
			echo "package main; func init() { print(\"$word\") }" >latencydemo/word.go; git add -A; git commit -qm $word
		done
		URL=file://$PWD OLD=$(git rev-parse HEAD^); printf $OLD; cd ..; exec >&2
		`+script)
	cmd.Dir, cmd.Stderr = root, t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, "clone"), string(out)
}

func TestBuildHasTheWholeTree(t *testing.T) {
	const whole = "package main; func init() { print(\"old\") }\n"
	for _, tt := range []struct{ name, script, want string }{
		{"without blobs", "git clone -q --filter=blob:none $URL clone", whole},
		{"without trees", "git clone -q --filter=tree:0 $URL clone", whole},
		{"sparse", "git clone -q --filter=blob:none --sparse $URL clone", whole},
		{"shallow", "git clone -q --depth=1 $URL clone; git -C clone fetch -q --depth=1 origin $OLD", whole},
		{"all at once", "git clone -q --depth=2 --filter=blob:none --sparse $URL clone", whole},
		{"without its origin", "git clone -q --filter=blob:none $URL clone; rm -rf origin", ""},
		{"a lost object", `mv origin clone; cd clone; rm -f .git/objects/$(git rev-parse $OLD:latencydemo/word.go | sed 's,..,&/,')`, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			clone, old := incompleteClone(t, tt.script)
			dir := filepath.Join(t.TempDir(), "server")
			_, err := Repo{Dir: clone, Command: "git log --oneline"}.Build(t.Context(), old, Work{}, dir)
			got, _ := os.ReadFile(filepath.Join(dir, "latencydemo/word.go"))
			if diff := cmp.Diff(tt.want, string(got)); diff != "" || (err != nil) != (tt.want == "") {
				t.Errorf("error %v, and the file (-want +got):\n%s", err, diff)
			}
			t.Log(err)
		})
	}
}

func TestFelixFromASparseCheckout(t *testing.T) {
	racetest.Heavy(t)
	clone, old := incompleteClone(t, `git clone -q --filter=blob:none $URL clone; git -C clone sparse-checkout set --no-cone '/*' '!word.go'`)
	t.Chdir(clone)
	t.Setenv(CacheEnv, t.TempDir())
	for _, from := range []string{"the source", "the cache"} {
		dir := t.TempDir()
		if err := (Source{Commit: old}).buildCommit(t.Context(), "base", dir, func(string) {}, []string{BenchFile}); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(filepath.Join(dir, BenchFile)).CombinedOutput(); string(out) != "old" {
			t.Errorf("base from %s prints %q, %v; want old", from, out, err)
		}
	}
	err := Source{}.buildCheckout(t.Context(), "head", t.TempDir(), func(string) {}, []string{BenchFile})
	if err == nil || !strings.Contains(err.Error(), "latencydemo/word.go") {
		t.Errorf("building the checkout: %v, want the name of the missing file", err)
	}
}
