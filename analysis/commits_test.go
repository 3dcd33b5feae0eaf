package main

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// unpackCommits changes to a directory with the files of testdata/commits. They hold real sessions of two cases of the latency
// matrix, without histograms and time lines. "after" has 40 us of work in each publish, and all others have the same Felix.
func unpackCommits(t *testing.T) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	names, err := filepath.Glob("testdata/commits/*.gz")
	check(err)
	for _, name := range names {
		packed, err := os.ReadFile(name)
		check(err)
		reader, err := gzip.NewReader(bytes.NewReader(packed))
		check(err)
		records, err := io.ReadAll(reader)
		check(err)
		check(os.WriteFile(filepath.Join(dir, strings.TrimSuffix(filepath.Base(name), ".gz")), records, 0o644))
	}
	t.Chdir(dir)
}

// A user measures with the default trials, commits 40 us of work, and measures again. The comparison once had 42 lines and no
// stage, and the other commands called the trials too few.
func TestFromTwoCommitsToTheAnswer(t *testing.T) {
	unpackCommits(t)
	const stage, medians = "broker ingress takes 40.1 ", "171.4 -> 139.2 MB/s"
	unwanted := regexp.MustCompile(`(?i)too few trials (for|to)|n too small|\d\]\*|of them involuntary|the network takes`)
	for _, tt := range []struct {
		command string
		code    int
		want    []string
	}{
		{"table before.jsonl", 0, []string{"171.4 MB/s ["}},
		{"table after.jsonl", 0, []string{"139.2 MB/s ["}},
		{"compare before.jsonl after.jsonl", 0, []string{"is worse than before.jsonl in 3 of 9 figures: ack is 44.8 % higher", stage, medians, "[-26.2, -10.7]"}},
		{"compare before.jsonl after.jsonl --fail-on 10%", 1, []string{"REGRESSION: ack is 44.8 % higher", stage}},
		{"compare after.jsonl before.jsonl --fail-on 10%", 0, []string{"is better than", stage + "us shorter"}},
		{"explain before.jsonl after.jsonl", 0, []string{"the server uses more CPU time", stage, "[10.7, 26.2]: " + medians}},
		{"explain fast-wakeups-1.jsonl after.jsonl", 0, []string{stage}},
		{"report before.jsonl after.jsonl --out -", 0, []string{"ack is 44.8 % higher with 256 B messages", stage}},
	} {
		var stdout, stderr strings.Builder
		if diff := cmp.Diff(tt.code, run(strings.Fields(tt.command), &stdout, &stderr)); diff != "" {
			t.Errorf("%s: exit code: %s%s", tt.command, diff, &stderr)
		}
		if lines := strings.Count(stdout.String(), "\n"); strings.HasPrefix(tt.command, "compare") && lines > 24 {
			t.Errorf("%s has %d lines, want at most 24", tt.command, lines)
		}
		got := strings.Join(strings.Fields(markupOfPage.ReplaceAllString(stdout.String(), " ")), " ")
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %q:\n%.3000s", tt.command, want, got)
			}
		}
		if found := unwanted.FindString(got); found != "" {
			t.Errorf("%s says %q", tt.command, found)
		}
	}
}

// These equal sessions were once called different, by 52 % in p50 and by 12 % in the rate.
func TestSlowWakeupsMakeNoFinding(t *testing.T) {
	unpackCommits(t)
	finding := regexp.MustCompile(`is (worse|better)|takes`)
	for _, pair := range []string{"1", "2"} {
		fast, slow := "fast-wakeups-"+pair+".jsonl", "slow-wakeups-"+pair+".jsonl"
		for base, head := range map[string]string{fast: slow, slow: fast} {
			if got, _ := printed(t, exitOK, "compare", base, head); finding.MatchString(got) || !strings.Contains(got, "time to wake a thread") {
				t.Errorf("want the wake-ups, and no finding: %s", got)
			}
		}
	}
}
