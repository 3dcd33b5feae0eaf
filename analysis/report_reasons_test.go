package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// The top of a gate's page lists the reasons, unless its figures already tell them all.
func TestReportListsTheReasons(t *testing.T) {
	const slower = "FAIL: the median latency is 100 % higher; 1 more figure fails"
	headlineOrLabel := regexp.MustCompile(`<h1[^>]*>[^<]*|<li>[^:<]*`)
	for _, tt := range []struct {
		name    string
		worse   float64
		crashes int
		limits  []absolute.Limit
		want    []string
	}{
		{name: "equal", want: []string{"PASS: no change found; the figures are at most 1 % worse"}},
		{name: "faster", worse: -0.5, want: []string{"PASS: the median latency is 50.0 % lower"}},
		{name: "slower", worse: 1, want: []string{slower}},
		{name: "one crash", crashes: 1, want: []string{"INCONCLUSIVE: crash in 1 trial of head, 0 of base", "crash", "too few to blame head, but no pass"}},
		{name: "many crashes", crashes: 8, want: []string{"FAIL: crash in 8 trials of head, 0 of base", "crash"}},
		{name: "slower, and a crash", worse: 1, crashes: 1, want: []string{slower, "crash"}},
		{name: "slower, and beyond a limit", worse: 1, limits: []absolute.Limit{{Text: "p50 < 300us", Metric: runrecord.P50, Bound: 300e3}},
			want: []string{slower, "beyond a limit"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := writePairs(t, t.TempDir(), tt.worse, func(r *runrecord.Record) bool {
				r.Build.BenchDigest = new("one bench")
				if *r.Arm == "head" && *r.Pair > 0 && *r.Pair <= tt.crashes {
					r.Invalidate(finding.CodeCrashAtEnd.Reason("the server crashed"))
				}
				return true
			})
			x, err := gate.ReadExperiment(s.Dir)
			if err != nil {
				t.Fatal(err)
			}
			x.Spec.Limits = tt.limits
			if err := x.Write(s.Dir); err != nil {
				t.Fatal(err)
			}

			_, page := reportOn(t, s.Dir)
			_, page, _ = strings.Cut(page, "<header>")
			header, _, _ := strings.Cut(page, "<details>")
			var got []string
			for _, match := range headlineOrLabel.FindAllString(header, -1) {
				got = append(got, tags.ReplaceAllString(match, ""))
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("headline and reasons (-want +got):\n%s", diff)
			}
		})
	}
}
