package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// commitSession writes a session of a latency and a rate. Without GSO, the rate is half as high.
func commitSession(t *testing.T, root string, day int, server *store.Revision, gso bool) (dir string) {
	t.Helper()
	dir = comparedSession{
		day: day, trials: 5, build: buildOf("a", false),
		cases: []workload.Case{{Payload: 4096}, {Payload: 4096, Batch: 64}}, names: []string{"batch=1", "batch=64"},
		speed: func(cell, _ int) float64 {
			if cell == 1 && !gso {
				return 0.5
			}
			return 1
		},
		edit: func(r *runrecord.Record, _, _ int) {
			r.Config.Sockets = []runrecord.Socket{{Role: "broker", GSO: &gso}, {Role: "publisher", GSO: &gso}}
		},
	}.write(t, root)
	s, err := store.ReadSession(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.Server = server
	if err := store.WriteSession(dir, s); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestReportOfTwoCommitsBeginsWithTheChange(t *testing.T) {
	root := t.TempDir()
	_, page := reportOn(t,
		commitSession(t, root, 1, &store.Revision{Commit: commitOf("a"), Subject: "Add <batches>"}, true),
		commitSession(t, root, 2, &store.Revision{Commit: commitOf("b"), Subject: "Simplify sending"}, false))
	headline, top, charts := openPart(page)
	if want := `^b0941600f is worse than a0941600f in 1 of 5 figures: delivered is (49|50)\.\d % lower with batches of 4 KiB$`; !regexp.MustCompile(want).MatchString(headline) {
		t.Errorf("headline %q, want %s", headline, want)
	}
	if diff := cmp.Diff([]string{"comparison"}, charts); diff != "" {
		t.Errorf("charts (-want +got):\n%s", diff)
	}
	for text, want := range map[string]bool{
		"<dt>base</dt><dd>a0941600f: Add &lt;batches&gt;</dd>": true,
		"<dt>head</dt><dd>b0941600f: Simplify sending</dd>":    true,
		"<dd>GSO is off</dd>":                                  true,
		"<td>worse</td>":                                       true,
		"What changed, and why":                                false,
	} {
		if strings.Contains(top, text) != want {
			t.Errorf("the open part of the page has %q: %v, want %v", text, !want, want)
		}
	}
}

func TestFirstLineHasShortNamesAndTheLargestChange(t *testing.T) {
	root := t.TempDir()
	base, head := commitSession(t, root, 1, nil, true), commitSession(t, root, 2, nil, false)
	if got, _ := printed(t, exitOK, "explain", base, head); !strings.Contains(got, "eeee0002 with eeee0001: ") {
		t.Errorf("the explanation lacks the short names:\n%s", got)
	}
	got, _ := printed(t, exitOK, "compare", base, head)
	if want := `^eeee0002 is worse than eeee0001 in \d of \d figures: delivered is (49|50)\.\d % lower\s`; !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("want %s:\n%s", want, got)
	}
}

func TestChartOfRatesDoesNotCallThemLatencies(t *testing.T) {
	root, charts := t.TempDir(), t.TempDir()
	printed(t, exitOK, "compare", commitSession(t, root, 1, nil, true), commitSession(t, root, 2, nil, false), "--charts", charts)
	if svg := allCharts(t, charts); strings.Contains(svg, "latency of single messages") || !strings.Contains(svg, "The times are latencies") {
		t.Errorf("want the meaning of the times in a footnote only:\n%.3000s", svg)
	}
}

func TestPageOfAGateNamesItsCommitsAndHasNoEmptyRows(t *testing.T) {
	t.Chdir(t.TempDir())
	night{base: 10, ratio: 1.5}.write(t, 11)
	dirs, _ := filepath.Glob("results/*")
	s, err := store.ReadSession(dirs[0])
	if err != nil {
		t.Fatal(err)
	}
	s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: "fanout=99", Key: "fanout=99"})
	if err := store.WriteSession(s.Dir, s); err != nil {
		t.Fatal(err)
	}
	_, page := reportOn(t, s.Dir)
	for text, want := range map[string]bool{
		"<dt>base</dt><dd>a0941600f</dd><dt>head</dt><dd>b0941600f</dd>": true,
		"Planned, but not measured: fanout=99.":                          true,
		">no trial<":                                                     false,
	} {
		if strings.Contains(page, text) != want {
			t.Errorf("the page has %q: %v, want %v", text, !want, want)
		}
	}
}
