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
	const slower = "Head is worse: the median latency is 100 % higher"
	headlineOrLabel := regexp.MustCompile(`<h1[^>]*>[^<]*|<li>[^:<]*`)
	for _, tt := range []struct {
		name    string
		worse   float64
		crashes int
		limits  []absolute.Limit
		want    []string
	}{
		{name: "equal", want: []string{"No regression"}},
		{name: "faster", worse: -0.5, want: []string{"No regression, and the median latency is 50.0 % lower"}},
		{name: "slower", worse: 1, want: []string{slower}},
		{name: "one crash", crashes: 1, want: []string{"Not decided: head had a fault", "crash", "too few to blame head, but no pass"}},
		{name: "many crashes", crashes: 8, want: []string{"Head is worse", "crash"}},
		{name: "slower, and a crash", worse: 1, crashes: 1, want: []string{slower, "crash", "slower", "slower"}},
		{name: "slower, and beyond a limit", worse: 1, limits: []absolute.Limit{{Text: "p50 < 300us", Metric: runrecord.P50, Bound: 300e3}},
			want: []string{slower, "slower", "slower", "beyond a limit"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := writePairs(t, t.TempDir(), tt.worse, func(r *runrecord.Record) bool {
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
			header, _, _ := strings.Cut(page, "</header>")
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
