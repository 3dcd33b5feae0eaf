package builds

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"felix/internal/build"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
	"felix/internal/testkit/typetest"
)

func TestSystemFollowsTheLayoutOfTheBench(t *testing.T) {
	system := func(wire, enum string) map[string]string {
		return map[string]string{
			"broker/broker.go": "import (\n\t\"felix/" + wire + "\"\n)\n",
			wire + "/wire.go":  "import \"felix/" + enum + "\"\n",
		}
	}
	const oldEnum, newEnum = "internal/enum", "internal/small/enum"
	older, newer := system("internal/wire", oldEnum), system("internal/felix/wire", newEnum)
	for _, tt := range []struct {
		name, bench  string
		system, want map[string]string
	}{
		{"older base", newEnum, older, newer},
		{"older head", oldEnum, newer, older},
		{"both older", oldEnum, older, older},
		{"both newer", newEnum, newer, newer},
	} {
		files := fstest.MapFS{tt.bench + "/enum.go": {}}
		for name, text := range tt.system {
			files[name] = &fstest.MapFile{Data: []byte(text)}
		}
		dir, got := t.TempDir(), map[string]string{}
		if err := os.CopyFS(dir, files); err != nil {
			t.Fatal(err)
		}
		if err := followMoves(dir); err != nil {
			t.Fatal(err)
		}
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
			if text, _ := fs.ReadFile(os.DirFS(dir), name); len(text) > 0 {
				got[name] = string(text)
			}
			return err
		})
		if diff := cmp.Diff(tt.want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", tt.name, err, diff)
		}
	}
}

// lastReleases returns the commits of the last n releases, the latest first. A test of internal/repo keeps the archives that
// name them equal to its table.
func lastReleases(t *testing.T, n int) []string {
	t.Helper()
	byDate := append([]string{"rev-list", "--no-walk"}, releasetest.Commits(t)...)
	commits, err := here.Run(append(byDate, "--")...)
	if err != nil {
		racetest.Missing(t, "the git history, with all releases")
	}
	return strings.Fields(commits)[:n]
}

// If the bench did not compile with the Felix of a release, a gate against that release could fail, but never pass. So a helper
// of the bench belongs in internal/small, and not in internal/felix.
func TestBenchFitsTheLastTwoReleases(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	for _, commit := range lastReleases(t, 2) {
		t.Run(commit[:8], func(t *testing.T) {
			worktree := filepath.Join(t.TempDir(), "base")
			if err := sharedClone(build.SourceRoot(), commit, worktree); err != nil {
				t.Fatal(err)
			}
			if err := (Source{}).putBenchInto(worktree); err != nil {
				t.Fatal(err)
			}
			typetest.Tree{Dir: worktree, Env: []string{"GOWORK=off"}}.Check(t, commandDirs[BenchFile])
		})
	}
}

func TestBenchBuildsWithTheLastRelease(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	base := Source{Commit: lastReleases(t, 1)[0], BenchOf: &Source{}}
	if err := base.buildCommit(t.Context(), "base", t.TempDir(), func(string) {}, []string{BenchFile}); err != nil {
		t.Error(err)
	}
}
