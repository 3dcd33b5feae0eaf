package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
)

// A change of 2 % has an interval that excludes 1, but lies within the margins.
func TestDifferenceAndMarginHaveTheirOwnWords(t *testing.T) {
	saysBetter := regexp.MustCompile(`\d +better\b|is better than`)
	for worse, exceeds := range map[float64]bool{-0.02: false, -0.40: true} {
		dir, gain := writePairs(t, t.TempDir(), worse, nil).Dir, fmt.Sprintf("median latency is %.1f %% lower", -100*worse)
		if text, _ := printed(t, exitOK, "gate", dir); !strings.HasPrefix(text, "PASS: the "+gain) || !saysBetter.MatchString(text) {
			t.Errorf("gate of %v: want the gain first:\n%s", worse, text)
		}
		text, _ := printed(t, exitOK, "compare", "-v", "--by", "arm", dir)
		if !saysBetter.MatchString(text) || strings.Contains(text, "but not shown to exceed the gate's margin") == exceeds {
			t.Errorf("comparison of %v: want better, and beyond the margin: %t\n%s", worse, exceeds, text)
		}
		if _, page := reportOn(t, dir); !strings.Contains(page, `<h1 class="good">PASS: the `+gain) {
			t.Errorf("report of %v: want the gain first", worse)
		}
	}
}

// A gain of 25.9 % [13.4, 39.1] was called unclear, because the gate had not shown it to exceed the margin.
func TestFindingsOfArmsAgreeWithTheirIntervals(t *testing.T) {
	row := regexp.MustCompile(`(\S+) % +\[([-+]?)[\d.]+, ([-+]?)[\d.]+\] +\d+ +(\w+)`)
	text, _ := printed(t, exitOK, "compare", "-v", "--by", "arm", "../results/reference/links")
	findings := map[string]string{}
	for _, m := range row.FindAllStringSubmatch(text, -1) {
		change, includesZero, finding := m[1], m[2] != m[3], m[4]
		if findings[change] = finding; includesZero != (finding == "unclear" || finding == "within") {
			t.Errorf("the finding contradicts the interval: %s", m[0])
		}
	}
	if len(findings) != 6 || findings["+25.9"] != "better" {
		t.Errorf("want six findings, and +25.9 %% better:\n%s", text)
	}
}

func TestComparisonShowsEveryChangeThatTheGateFound(t *testing.T) {
	row := regexp.MustCompile(`RSS .*?\] 8 (\w+)`)
	for _, tt := range []struct {
		headMB   int64
		exit     int
		findings []string
	}{
		{200, 1, []string{"worse"}},
		{50, exitOK, []string{"better"}},
		{100, exitOK, nil},
	} {
		dir := writePairs(t, t.TempDir(), 0, func(r *runrecord.Record) bool {
			mb := map[string]int64{"base": 100, "head": tt.headMB}[*r.Arm]
			r.Processes = []runrecord.Process{{Name: "broker", MaxRSSBytes: new(mb*1e6 + int64(*r.Pair))}}
			return true
		}).Dir
		x, err := gate.ReadExperiment(dir)
		if err != nil {
			t.Fatal(err)
		}
		x.Spec.Metrics = []runrecord.Metric{runrecord.P50, runrecord.PeakRSSBytes}
		if err := x.Write(dir); err != nil {
			t.Fatal(err)
		}
		printed(t, tt.exit, "gate", dir)
		text, _ := printed(t, exitOK, "compare", "-v", "--by", "arm", dir)
		var findings []string
		for _, m := range row.FindAllStringSubmatch(text, -1) {
			findings = append(findings, m[1])
		}
		if diff := cmp.Diff(tt.findings, findings); diff != "" {
			t.Errorf("100 -> %d MB: findings for memory (-want +got):\n%s\n%s", tt.headMB, diff, text)
		}
	}
}
