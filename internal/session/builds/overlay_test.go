package builds

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/build"
	"felix/internal/testkit/racetest"
)

// A commit is compiled at the path of the checkout. Nothing that lies there may get into its program, which must be the one
// that a clean checkout of the commit gives.
func TestCommitIgnoresTheCheckout(t *testing.T) {
	racetest.Heavy(t)
	clone, old := incompleteClone(t, `git clone -q $URL real; git -C real checkout -q $OLD; ln -s real clone`)
	t.Chdir(clone)
	t.Setenv(CacheEnv, "off")
	programOf := func(s Source) string {
		dir := t.TempDir()
		if err := s.copyOrBuild(t.Context(), "base", dir, func(string) {}, []string{BenchFile}); err != nil {
			t.Fatal(err)
		}
		sum, err := build.FileSHA256(filepath.Join(dir, BenchFile+anonymousSuffix))
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	want := programOf(Source{})
	for _, change := range []string{
		"true",
		"echo broken >latencydemo/word.go",
		"echo broken >latencydemo/more.go",
		"echo 'module other' >latencydemo/go.mod",
		"echo 'go 1.21' >>go.mod; mkdir vendor; echo broken >vendor/modules.txt",
		"rm latencydemo/*",
		"rmdir latencydemo; echo a file >latencydemo",
	} {
		if out, err := exec.CommandContext(t.Context(), "sh", "-ec", change).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", change, err, out)
		}
		if diff := cmp.Diff(want, programOf(Source{Commit: old})); diff != "" {
			t.Errorf("the program after %q (-want +got):\n%s", change, diff)
		}
	}
}
