package repo_test

import (
	"path"
	"strings"
	"testing"
)

// twoSampleTests are the names in package stat that hold one side against another.
var twoSampleTests = []string{
	"stat.NewSequence", "stat.Sequence", "stat.SignedRank", "stat.MannWhitney", "stat.FisherExact", "stat.CentreP", "stat.StudentP",
	"stat.HodgesLehmann", "stat.HodgesLehmannVariance", "stat.Shift", "stat.WidenedRange", "stat.TamedPairs", "stat.TamedTrials",
}

func TestLayoutOnlyCompareTestsTwoSamples(t *testing.T) {
	used := map[string]bool{}
	for _, file := range repositoryFiles(t) {
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, breach := range sourceBreaches(t, file, nil, twoSampleTests, false) {
			if _, name, _ := strings.Cut(breach, ": uses "); path.Dir(file) == "internal/judge/compare" {
				used[name] = true
			} else {
				t.Errorf("%s: ask package compare, so that a figure has one interval in every command", breach)
			}
		}
	}
	for _, name := range twoSampleTests {
		if !used[name] {
			t.Errorf("package compare does not use %s, so that its rule guards nothing", name)
		}
	}
}
