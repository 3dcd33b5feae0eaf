package repo_test

import (
	"os"
	"path"
	"slices"
	"testing"
)

// stages orders the folders of internal/ like the path of a record. A package may import those of its own stage and of earlier
// ones. The longest path decides, so a few packages that serve all stages come before their folder.
var stages = []string{
	"internal/small", "internal/build", "internal/felix",
	"internal/judge/stat", "internal/show/markup", "internal/show/display",
	"internal/machine", "internal/cli", "internal/plan", "internal/record", "internal/judge", "internal/show",
	"internal/cli/caseflags", "internal/cli/completion", "internal/cli/failures",
	"internal/session", "internal/experiment", "internal/testkit", "internal/repo",
}

// stageOf returns the index of a package's stage, or -1.
func stageOf(pkg string) int {
	for ; pkg != "."; pkg = path.Dir(pkg) {
		if stage := slices.Index(stages, pkg); stage >= 0 {
			return stage
		}
	}
	return -1
}

func TestLayoutInternalShowsTheStages(t *testing.T) {
	entries, err := os.ReadDir("internal")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if stageOf("internal/"+entry.Name()) < 0 {
			t.Errorf("internal/%s is none of the stages", entry.Name())
		}
	}
}
