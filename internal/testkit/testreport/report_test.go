package main

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

// TestReport reads what the real go test says of the packages in testdata.
func TestReport(t *testing.T) {
	racetest.Heavy(t)
	const skips = "felix/internal/testkit/testreport/testdata/skips"
	gaps := []string{
		"disturbed " + skips + " TestDisturbed: all paused",
		"skipped " + skips + " TestSilent: it gives no reason",
		"skipped " + skips + " TestRoot/a and 1 more: needs root",
	}
	for _, tt := range []struct {
		name, pkg   string
		verbose     bool
		shows, gaps []string
	}{
		{"skipped tests", "skips", false, []string{"ok  \t" + skips}, gaps},
		{"the same from the cache", "skips", false, []string{"(cached)"}, gaps},
		{"verbose", "skips", true, []string{"nobody reads this"}, gaps},
		{"a script", "script", false, nil, []string{"skipped felix/internal/testkit/testreport/testdata/script TestScript/skip: no ulimit"}},
		{"a failure and a crash", "crashes", false, []string{"--- FAIL: TestFails", "the wrong answer", "the last words", "FAIL\t"}, nil},
		{"no build", "broken", false, []string{"undefined: undeclared", "[build failed]"}, nil},
	} {
		events, _ := exec.CommandContext(t.Context(), "go", "test", "-json", "-vet=off", "./testdata/"+tt.pkg).Output() // some fail
		var out bytes.Buffer
		found, err := report(strings.NewReader("no event\n"+string(events)), &out, tt.verbose)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, g := range found {
			got = append(got, g.String())
		}
		if diff := cmp.Diff(tt.gaps, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		for _, want := range append(tt.shows, "no event\n") {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: no %q in:\n%s", tt.name, want, &out)
			}
		}
		if !tt.verbose && (strings.Contains(out.String(), "nobody reads this") || strings.Contains(out.String(), "=== ")) {
			t.Errorf("%s: more than a plain go test prints:\n%s", tt.name, &out)
		}
	}
}
