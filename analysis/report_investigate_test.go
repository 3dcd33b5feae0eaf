package main

import (
	"encoding/json"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/presets"
)

// gridSession writes a session of a built-in grid. bytes gives the rate of a trial in bytes, as a share of 250 MB/s.
func gridSession(t *testing.T, root, name string, bytes func(cell, trial int) float64, set ...string) (dir string) {
	t.Helper()
	g, err := presets.Grid(name)
	if err == nil {
		err = g.Select(set, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := comparedSession{day: 1, trials: g.Trials, build: buildOf("a", false)}
	for _, c := range g.Cells {
		s.cases, s.names = append(s.cases, c.Case), append(s.names, c.Name)
	}
	s.speed = func(cell, trial int) float64 { return 2500 / float64(s.cases[cell].Payload) * bytes(cell, trial) }
	s.edit = func(r *runrecord.Record, cell, trial int) {
		r.Case.Key = g.Cells[cell].Key() // which has the sizes that vary

		// Two CPUs are busy in the kernel at any rate, and the buffers hold little.
		r.CostNs = new(int64(r.DeliveredBytes() / (250e6 * bytes(cell, trial)) * 1e9))
		r.Processes = []runrecord.Process{{Name: "broker", UserNs: new(int64(0)), SystemNs: new(2 * *r.CostNs)}}
		r.Rates.RunBytes, r.Rates.PeakBacklogBytes = 100e6, 1e6
	}
	dir = s.write(t, root)
	stored, err := store.ReadSession(dir)
	if err != nil {
		t.Fatal(err)
	}
	for i := range g.Cells {
		stored.Grid.Cases[i].Key = g.Cells[i].Key()
	}
	if err := store.WriteSession(dir, stored); err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(g)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, store.GridFile), text, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

var (
	headlineOfPage = regexp.MustCompile(`<h1[^>]*>(.*)</h1>`)
	kindOfChart    = regexp.MustCompile(`<figure class="chart" data-kind="(\w+)"`)
)

// openPart returns the headline of a page, all that stands before its folded details, and the kinds of the charts in that.
func openPart(page string) (headline, top string, charts []string) {
	top, _, _ = strings.Cut(page, `<section id="details">`)
	for _, match := range kindOfChart.FindAllStringSubmatch(top, -1) {
		charts = append(charts, match[1])
	}
	return html.UnescapeString(headlineOfPage.FindStringSubmatch(page)[1]), top, charts
}

// The page of a grid with questions has their answers as its headline, and then one chart for each.
func TestReportOfAnInvestigation(t *testing.T) {
	racetest.Heavy(t)
	for _, tt := range []struct {
		grid      string
		rates     []float64 // by case
		scatter   float64
		questions int
		want      string
	}{
		{"payload", []float64{0.98, 1, 1.01, 1, 0.99}, 0.08, 1, "The limit is per byte, not per message."},
		{"payload", []float64{0.98, 1, 1.01, 1, 0.99}, 0.5, 1, "The trials leave the question open."},
		{"payload", []float64{0.7, 0.8, 0.9, 1, 1}, 0.02, 1, "Each message costs something, however small it is."},
		{"length", []float64{1.5, 1.1, 1, 1}, 0.02, 1, "The delivered rate falls with total."},
		{"batches", []float64{0.1, 0.3, 0.7, 1, 1, 0.3, 0.3, 0.3}, 0.02, 2,
			"Each batch costs something, however small it is. The size of the broker's frames is not the limit."},
		{"packets", []float64{1, 1, 1, 0.45, 0.8, 1}, 0.08, 2, "System calls are a large part of the cost. The trials leave 1 question open."},
		{"publishers", []float64{1, 1, 1, 1, 0.85, 0.8}, 0.02, 2, "One publisher is enough. Further connections only cost processor time."},
		{"queues", []float64{0.6, 0.8, 1, 0.9, 0.7, 1, 1, 1}, 0.02, 2,
			"The delivered rate is highest at client.publish_inflight_bytes=1MiB. The subscriber's queue is not the limit."},
		{"shards", []float64{1, 1, 1, 1, 1.2, 1.4, 1, 0.8, 0.7}, 0.02, 3,
			"Shards gain nothing for one stream. Shards pay for 8 streams. Shards cost more than they gain for 64 streams."},
	} {
		t.Run(tt.grid, func(t *testing.T) {
			luck := []float64{-1, 0.3, 1, -0.3, 0.6, -0.6}
			_, page := reportOn(t, gridSession(t, t.TempDir(), "investigate/"+tt.grid, func(cell, trial int) float64 {
				return tt.rates[cell] * (1 + tt.scatter*luck[(cell+trial)%len(luck)])
			}))
			headline, top, charts := openPart(page)
			if diff := cmp.Diff(tt.want, headline); diff != "" {
				t.Errorf("headline (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(strings.Fields(strings.Repeat("question ", tt.questions)), charts); diff != "" {
				t.Errorf("charts (-want +got):\n%s", diff)
			}
			for _, unwanted := range []string{"not measured", "queueing delay", "What each factor does"} {
				if strings.Contains(top, unwanted) {
					t.Errorf("the open part of the page says %q", unwanted)
				}
			}
		})
	}
}

// A session of an older release has the same questions in its grid file, with conclusions that need no evidence.
func TestStoredCausesNeedEvidenceToo(t *testing.T) {
	dir := gridSession(t, t.TempDir(), "investigate/length", func(cell, trial int) float64 { return 2 - 0.3*float64(cell) + 0.01*float64(trial) })
	g, err := presets.Grid("investigate/length")
	if err != nil {
		t.Fatal(err)
	}
	g.Questions[0].Evidence = nil
	text, err := json.Marshal(g)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, store.GridFile), text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := explanationOf(t, dir); !strings.Contains(got, "The records do not show why") || strings.Contains(got, "buffers fill") {
		t.Errorf("want no cause: %s", got)
	}
}

// The explanation of a session with --set once described its last trial.
func TestExplainAnswersForTheVariedFactor(t *testing.T) {
	dir := gridSession(t, t.TempDir(), "investigate/payload", func(cell, trial int) float64 { return 1 + float64(cell) + 0.01*float64(trial) },
		"size=4KiB", "publishers=1,2")
	const want = "Does the result depend on publishers? delivered rises by"
	if got := explanationOf(t, dir); !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

// explanationOf returns what analysis explain says about a session, in one line.
func explanationOf(t *testing.T, dir string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	if code := run([]string{"explain", dir}, &stdout, &stderr); code != 0 {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	return strings.Join(strings.Fields(stdout.String()), " ")
}

// A named level that sets the payload once became a line of its own, with a single point.
func TestNamedPayloadsAreOneLine(t *testing.T) {
	dir := gridSession(t, t.TempDir(), "investigate/payload", usual)
	if err := os.Remove(filepath.Join(dir, store.GridFile)); err != nil { // and with it the questions
		t.Fatal(err)
	}
	out := t.TempDir()
	_, pictures := drawn(t, out, "charts", "--session", dir, "--out", out)
	if text := textOf(pictures["rate.svg"]); !strings.Contains(text, "32 KiB") || strings.Contains(text, "size=") {
		t.Errorf("want one line up to 32 KiB:\n%s", text)
	}
}
