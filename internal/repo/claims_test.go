package repo_test

import (
	"testing"

	"felix/internal/judge/claim"
)

// Every measured figure on our pages must be that of a claim in results/reference.
func TestClaims(t *testing.T) {
	problems, quoted, err := claim.CheckPages("results/reference", "README.md", "CONTRIBUTING.md", "docs", "docs/guides", "docs/reference",
		"docs/systems", "docs/runs", "docs/how-it-works")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Error(p)
	}
	t.Logf("%d claims", quoted)
}
