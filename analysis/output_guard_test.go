package main

import (
	"bytes"
	"crypto/sha256"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// checksums returns those of all files below the working directory.
func checksums(t *testing.T) map[string][sha256.Size]byte {
	t.Helper()
	sums := map[string][sha256.Size]byte{}
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		sums[path] = sha256.Sum256(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

// The page of a comparison replaced the report of its first session. Each command here must keep all that the earlier ones wrote.
func TestNoOutputReplacesAFileOfAnotherMeaning(t *testing.T) {
	racetest.Heavy(t)
	t.Chdir(t.TempDir())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for day, name := range []string{"a", "b", "c"} {
		s := comparedSession{
			day: day + 1, trials: 5, build: buildOf(name, false), speed: usual, cases: []workload.Case{{Payload: 256}}, names: []string{"payload=256"},
		}
		must(os.Rename(s.write(t, "results"), name))
		must(os.Link(filepath.Join(name, store.RecordsFile), filepath.Join("a", name+".json")))
	}
	writePairs(t, "ab", 0, nil)
	must(os.Symlink("a/session.json", "link"))
	must(os.WriteFile("index.md", []byte("# My notes\n"), 0o644))

	for _, tt := range []struct{ command, refusal string }{
		{command: "report ./a"},
		{command: "report ./b"},
		{command: "report ./a ./b"},
		{command: "report ./a ./c"},
		{command: "report ./b ./a"},
		{command: "report ./a ./b ./c"},
		{command: "report a/b.json"},
		{command: "report a/c.json"},
		{command: "report a/b.json a/c.json"},
		{command: "report ab/pairs"},
		{command: "report ab/pairs@head"},
		{command: "report ab/pairs@base ab/pairs@head"},
		{command: "charts ./a"},
		{command: "charts ./a --out a/charts/"},
		{command: "charts a/b.json"},
		{command: "charts a/c.json"},
		{"charts ./b --out a/charts", "that session alone"},
		{"compare ./a ./b --charts a/charts", "that session alone"},
		{"history ./a ./b --charts a/charts", "that session alone"},
		{"compare ./a ./b --charts .", "no index of charts"},
		{"report ./a --out link", "measured data"},
		{"export ./a --bench a/b.json", "measured data"},
		{"aggregate ./a --runs a/records.jsonl", "measured data"},
		{"claim ./a --out ab/pairs/ab.json", "measured data"},
	} {
		before := checksums(t)
		var stdout, stderr bytes.Buffer
		code := run(strings.Fields(tt.command), &stdout, &stderr)
		if (code == exitOK) != (tt.refusal == "") || !strings.Contains(stderr.String(), tt.refusal) {
			t.Errorf("%s: exit code %d, want the refusal %q:\n%s", tt.command, code, tt.refusal, &stderr)
		}
		got := checksums(t)
		want := maps.Clone(got)
		maps.Copy(want, before)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s has changed files (-want +got):\n%s", tt.command, diff)
		}
	}
}
