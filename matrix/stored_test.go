//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
)

// A session that was edited to -1 trials once resumed as "35 of -7 trials".
func TestImpossibleStoredValuesAreRefused(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	b.want(0, "1 valid", "run", "--cooldown", "0", "--bin", executable(t), "--grid", b.grid(1, 64), "--session-dir", "grid")
	b.want(0, "", "aa", "--cooldown", "0", "--sentinel", "0", "--bin", executable(t), "--gate", b.gateFile(oneCell), "--session-dir", "aa")
	if err := os.CopyFS(filepath.Join(b.dir, "bisect"), os.DirFS(releasetest.Glob(t, "bisection")[0])); err != nil {
		t.Fatal(err)
	}
	resume := map[string][]string{
		"grid":   {"run", "--resume", "--session-dir", "grid"},
		"aa":     {"aa", "--resume", "aa"},
		"bisect": {"bisect", "--resume", "bisect"},
	}
	for _, tt := range []struct{ file, key, value, want string }{
		{"grid/session.json", "trials", "-1", "trials -1: want 1 to"},
		{"grid/session.json", "trials", "0", "trials 0: want 1 to"},
		{"grid/session.json", "trials", "9000000000", "trials 9000000000: want 1 to"},
		{"grid/session.json", "order", `"backwards"`, `order "backwards": want`},
		{"aa/ab.json", "pairs", "-3", "pairs -3: want 1 to"},
		{"aa/ab.json", "cooldown_ns", "-1", "cooldown_ns -1"},
		{"aa/ab.json", "canary", "-0.5", "canary -0.5"},
		{"aa/ab.json", "alpha", "7", "alpha 7"},
		{"aa/ab.json", "kind", `"abc"`, `kind "abc"`},
		{"aa/ab.json", "name", `"head"`, "two arms have the name"},
		{"aa/ab.json", "payload", "-5", "payload -5"},
		{"bisect/bisect.json", "bad", `"abc"`, `commit "abc": want a full id`},
		{"bisect/bisect.json", "cell", `""`, "cell is missing"},
	} {
		text, err := os.ReadFile(filepath.Join(b.dir, tt.file))
		if err != nil {
			t.Fatal(err)
		}
		field := regexp.MustCompile(`("` + tt.key + `": )[^,\n]+`)
		b.file(tt.file, field.ReplaceAllString(string(text), "${1}"+tt.value))
		b.want(2, tt.want+`.*\nmatrix: hint: `, resume[filepath.Dir(tt.file)]...)
		b.file(tt.file, string(text))
	}
}
