package builds

import (
	"path/filepath"
	"testing"

	"felix/internal/build"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
	"felix/internal/testkit/typetest"
)

// lastRelease returns the full id of the last release.
func lastRelease(t *testing.T) string {
	t.Helper()
	commit, err := findCommit(releasetest.Last)
	if err != nil {
		racetest.Missing(t, "the git history, with the release "+releasetest.Last)
	}
	return commit
}

// If the bench did not compile with the Felix of the last release, a gate against it could fail, but never pass. So a helper
// of the bench belongs in internal/small, and not in internal/felix.
func TestBenchFitsTheLastRelease(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	worktree := filepath.Join(t.TempDir(), "base")
	if err := sharedClone(build.SourceRoot(), lastRelease(t), worktree); err != nil {
		t.Fatal(err)
	}
	if err := (Source{}).putBenchInto(worktree); err != nil {
		t.Fatal(err)
	}
	typetest.Tree{Dir: worktree, Env: []string{"GOWORK=off"}}.Check(t, commandDirs[BenchFile])
}

func TestBenchBuildsWithTheLastRelease(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	base := Source{Commit: lastRelease(t), BenchOf: &Source{}}
	if err := base.buildCommit(t.Context(), "base", t.TempDir(), func(string) {}, []string{BenchFile}); err != nil {
		t.Error(err)
	}
}
