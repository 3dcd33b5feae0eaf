package main

import (
	"bytes"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// flatOutput runs the command, and returns its output as one line.
func flatOutput(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := run(args, &stdout, &stderr); code != exitOK {
		t.Fatalf("%q: exit code %d: %s", args, code, &stderr)
	}
	return strings.Join(strings.Fields(stdout.String()), " ")
}

// The key of base lacks the factor, because it has the default there.
func TestFactorOfOneArmIsNamed(t *testing.T) {
	for against, want := range map[string]string{"base": "awake=off -> awake=on", "head": "awake=on -> awake=off"} {
		got := flatOutput(t, "compare", "testdata/awake", "--by", "arm", "--against", against)
		if !strings.Contains(got, want) {
			t.Errorf("against %s: want %q in: %s", against, want, got)
		}
	}
}

// Of a factor that a newer release added, only the key of the case knows.
func TestUnknownFactorTellsCellsApart(t *testing.T) {
	t.Chdir(t.TempDir())
	comparedSession{
		day: 1, trials: 6, build: buildOf("a", false), speed: usual,
		cases: []workload.Case{{Payload: 256}, {Payload: 256}}, names: []string{"one", "other"},
		edit: func(r *runrecord.Record, cell, _ int) { r.Case.Key += []string{" codec=lz4", " codec=zstd"}[cell] },
	}.write(t, "results")
	for _, args := range [][]string{{"table"}, {"compare", "--by", "codec"}} {
		got := flatOutput(t, args...)
		if !strings.Contains(got, "codec") || !strings.Contains(got, "lz4") || !strings.Contains(got, "zstd") {
			t.Errorf("%q: want both codecs in: %s", args, got)
		}
	}
}
