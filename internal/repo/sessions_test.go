package repo_test

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// Only package experiment creates or resumes a session of several trials, so no command can have a loop of its own.
func TestLayoutOnlyExperimentHasSessions(t *testing.T) {
	// latencydemo --session adds one run to a directory, and analysis claim --keep copies one.
	writesDescriptions := []string{"latencydemo/internal/options/session.go", "analysis/claim.go"}
	for _, file := range repositoryFiles(t) {
		dir := path.Dir(file)
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || matches([]string{"internal/experiment", "internal/session", "internal/testkit/..."}, dir) {
			continue
		}
		forbidden := []string{"session.Session", "store.WriteSession"}
		if slices.Contains(writesDescriptions, file) {
			forbidden = forbidden[:1]
		}
		for _, breach := range sourceBreaches(t, file, nil, forbidden, false) {
			t.Errorf("%s: make an experiment.Plan, and pick a policy", breach)
		}
	}
}
