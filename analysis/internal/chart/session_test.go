package chart_test

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/analysis/internal/chart"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// grid returns a session with all combinations of payloads, batches, fanouts and presets.
func grid(t *testing.T, batches, presets int) chart.SessionData {
	t.Helper()
	in := chart.SessionData{Name: "a-session", Names: map[string]string{}}
	g := bycase.NewGrouper()
	g.KeepHistograms = true
	for _, payload := range payloads {
		for b := range batches {
			for _, fanout := range []int{1, 4, 10} {
				for p := range presets {
					r := record(t, workload.Case{Payload: int(payload), Batch: 1 << (3 * b), Fanout: fanout, Publishers: p + 1}, 0)
					in.Names[r.Case.Key] = fmt.Sprintf("payload=%v batch=%d fanout=%d preset=P%d_hash", int(payload), 1<<(3*b), fanout, p)
					g.Add(r)
				}
			}
		}
	}
	in.Cells = g.Cases()
	return in
}

// The text of a report gives percentiles of a stage over all trials. A title once gave the mean of one trial under the same name.
func TestStagesTitleHasNoTimes(t *testing.T) {
	var in chart.SessionData
	for i, arm := range []string{"base", "head"} {
		r := record(t, workload.Case{Payload: 256}, 0)
		r.Arm, r.Traces = &arm, &runrecord.Traces{Whole: 222}
		r.Stages = []runrecord.Stage{{Name: "network in", MeanNs: ptr(int64(3e4))}, {Name: "network out", MeanNs: ptr(int64(6e4) << i)}}
		run, _ := chart.StagesOf("s", arm, r)
		in.Stages = append(in.Stages, run)
	}
	in.Cells = grid(t, 2, 2).Cells
	pictures, _ := chart.PicturesOf(in)
	i := slices.IndexFunc(pictures, func(p chart.Picture) bool { return p.Kind == "stages" })
	if want := "Network out takes 67 to 80 % of the mean latency"; i < 0 || pictures[i].Title != want {
		t.Errorf("want the title %q among %v", want, pictures)
	}
}

// A session gets an overview first, and then few pictures that tell more. The page shows them all.
func TestSession(t *testing.T) {
	in := grid(t, 2, 2)
	in.Runs = []chart.Run{
		{Timeline: *timeline(), Flow: *ledger([]int64{9, 9, 9, 9, 9, 18, 18, 16}, []int64{0, 0, 2, 0, 0, 0})},
		{Timeline: *timeline(), Flow: *ledger([]int64{9, 9, 9, 9, 9, 18, 18, 18}, nil)}, // nothing was lost
		{},
	}
	traced := record(t, workload.Case{Payload: 256}, 0)
	traced.Traces = &runrecord.Traces{Whole: 222}
	traced.Stages = []runrecord.Stage{{Name: "network in", N: 222, MeanNs: ptr(int64(3e4))}, {Name: "network out", N: 222, MeanNs: ptr(int64(6e4))}}
	if run, ok := chart.StagesOf("s", "payload=256", traced); ok {
		in.Stages = append(in.Stages, run)
	}
	in.Comparisons = []*chart.Forest{forest(), {About: chart.About{Title: "Nothing"}, Base: "a", Head: "b"}}
	for len(in.Comparisons[0].Rows) <= 2*chart.MostRows {
		in.Comparisons[0].Rows = append(in.Comparisons[0].Rows, forest().Rows...)
	}
	dir := t.TempDir()
	if *look != "" {
		dir = filepath.Join(*look, "session")
	}
	files, skipped, err := chart.WriteSession(dir, in, chart.SVG)
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, chart.IndexFile))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range files {
		got = append(got, f.Name)
		if info, err := os.Stat(filepath.Join(dir, f.Name)); err != nil || info.Size() != int64(f.Bytes) {
			t.Errorf("%s: %v, %d bytes told", f.Name, err, f.Bytes)
		}
		if !strings.Contains(string(page), "]("+f.Name+")") {
			t.Errorf("%s does not show %s", chart.IndexFile, f.Name)
		}
	}
	for _, s := range skipped {
		got = append(got, "skipped "+s.Name+": "+s.Reason)
	}
	want := []string{
		"comparison.svg", "comparison-2.svg", "overview.svg", "distribution.svg", "stages.svg",
		"latency.svg", "latency-2.svg", "rate.svg", "rate-2.svg", "messages.svg", "messages-2.svg",
		"timeline.svg", "ledger.svg", "timeline-2.svg",
		"skipped comparison-3: nothing was compared", "skipped timeline-3: no time series was recorded",
	}
	if g, w := strings.Join(got, "\n"), strings.Join(want, "\n"); g != w {
		t.Errorf("got\n%s\nwant\n%s", g, w)
	}
}

// Two payloads are enough for the picture with which the page of a grid opens.
func TestSessionWithFewLevels(t *testing.T) {
	in := grid(t, 1, 1)
	in.Cells = slices.DeleteFunc(in.Cells, func(c bycase.MeasuredCase) bool { return c.Case.Fanout != 1 || c.Case.Payload > 256 })
	files, _, err := chart.WriteSession(t.TempDir(), in, chart.SVG)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range files {
		got = append(got, f.Name)
	}
	if want := []string{"overview.svg", "distribution.svg", "latency.svg"}; !slices.Equal(got, want) {
		t.Errorf("pictures %q, want %q", got, want)
	}
}

// TestSessionTwice checks that drawing a session twice gives the same bytes, although several cores draw.
func TestSessionTwice(t *testing.T) {
	in := grid(t, 1, 1)
	in.Cells = slices.DeleteFunc(in.Cells, func(c bycase.MeasuredCase) bool { return c.Case.Fanout != 1 })
	var all [2]map[string][]byte
	for i := range all {
		dir := t.TempDir()
		files, _, err := chart.WriteSession(dir, in)
		if err != nil {
			t.Fatal(err)
		}
		all[i] = map[string][]byte{}
		for _, f := range files {
			if all[i][f.Name], err = os.ReadFile(filepath.Join(dir, f.Name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if len(all[0]) == 0 || len(all[0]) != len(all[1]) {
		t.Fatalf("%d and %d files", len(all[0]), len(all[1]))
	}
	for name, b := range all[0] {
		if !bytes.Equal(b, all[1][name]) {
			t.Errorf("%s differs", name)
		}
	}
}

// TestSessionLarge draws 504 cells in both formats. It may take 30 s.
func TestSessionLarge(t *testing.T) {
	if testing.Short() || *look == "" {
		racetest.Elsewhere(t, "takes half a minute; run with -look DIR")
	}
	began := time.Now()
	in := grid(t, 2, 12)
	files, skipped, err := chart.WriteSession(filepath.Join(*look, "large"), in)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d cells: %d files, %d skipped, %v", len(in.Cells), len(files), len(skipped), time.Since(began))
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("%d cells took %v", len(in.Cells), took)
	}
}

func TestSessionWithoutPayloads(t *testing.T) {
	in := grid(t, 2, 2)
	in.Cells = slices.DeleteFunc(in.Cells, func(c bycase.MeasuredCase) bool { return c.Case.Payload != 256 })
	files, _, err := chart.WriteSession(t.TempDir(), in, chart.SVG)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(files, func(f chart.File) bool { return f.Title == "Latency, median, against fanout" }) {
		t.Errorf("payload does not vary, and no other factor took the axis: %+v", files)
	}
}

func TestSessionEmpty(t *testing.T) {
	files, skipped, err := chart.WriteSession(t.TempDir(), chart.SessionData{})
	if len(files) > 0 || len(skipped) > 0 || err != nil {
		t.Errorf("Session of nothing = %v, %v, %v", files, skipped, err)
	}
}

func TestSessionUnwritable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := chart.WriteSession(path, grid(t, 1, 1)); err == nil {
		t.Error("no error for a directory that is a file")
	}
}

// TestEmpty checks that a figure without anything to draw returns the reason and no picture.
func TestEmpty(t *testing.T) {
	levels := func(points ...chart.Point) *chart.Levels {
		return &chart.Levels{Factor: "payload", Lines: []chart.Line{{Name: "p50", Points: points}}}
	}
	for name, tt := range map[string]struct {
		figure chart.Figure
		want   string
	}{
		"no cells":            {&chart.Levels{}, "no cases"},
		"all invalid":         {levels(chart.Point{X: 1, Value: absent(nan, 0, 5)}), "1 value: all trials invalid"},
		"all zero":            {levels(chart.Point{X: 1, Value: absent(0, 5, 0)}, chart.Point{X: 2, Value: absent(0, 5, 0)}), "2 values: measured, and zero"},
		"too many lines":      {&chart.Levels{Lines: make([]chart.Line, 9)}, "9 lines, more than the 8 that can be told apart"},
		"no histograms":       {&chart.Distribution{Curves: []chart.Curve{{Name: "a"}}}, "no latency histogram with samples"},
		"no stages":           {&chart.Bars{}, "no bar has a length"},
		"no trials":           {oneTrialRow(chart.TrialPanel{}, &bycase.MeasuredCase{}), "no trials"},
		"trials of nothing":   {oneTrialRow(chart.TrialPanel{}, &bycase.MeasuredCase{Trials: []bycase.Trial{trial(nan), trial(0)}}), "2 trials, none with a figure above 0"},
		"no time line":        {&chart.Timeline{}, "no time series was recorded"},
		"time without length": {&chart.Timeline{Hops: []chart.Hop{{Samples: []store.ConnSample{{CwndBytes: 5}}}}}, "the time series covers no time"},
		"one rate":            {plateau(false, 1), "fewer than two rates were measured"},
		"no rates":            {&chart.Load{}, "fewer than two rates were measured"},
		"nothing sent":        {ledger(make([]int64, 8), nil), "not one message was sent"},
		"nothing counted":     {&chart.Flow{}, "the run did not count messages on their way"},
		"no ratios":           {&chart.Forest{Rows: []chart.ForestRow{{Change: contrast.By(nan)}}}, "1 row, none with a ratio"},
		"nothing compared":    {&chart.Forest{}, "nothing was compared"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := chart.Render(tt.figure, chart.SVG)
			var empty *chart.EmptyError
			if !errors.As(err, &empty) || empty.Reason != tt.want || out != nil {
				t.Errorf("Render = %d pictures, %v; want %q", len(out), err, tt.want)
			}
		})
	}
}

func TestParseFormat(t *testing.T) {
	for _, tt := range []struct {
		text string
		want chart.Format
		bad  bool
	}{{"svg", chart.SVG, false}, {"PNG", chart.PNG, false}, {"pdf", "", true}, {"", "", true}} {
		if got, err := chart.ParseFormat(tt.text); got != tt.want || (err != nil) != tt.bad {
			t.Errorf("ParseFormat(%q) = %q, %v", tt.text, got, err)
		}
	}
}

// wellFormed returns an error if b is not well-formed XML.
func wellFormed(b []byte) error {
	for d := xml.NewDecoder(bytes.NewReader(b)); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// TestNamesAreEscaped checks names with special characters, because names come from flags and files.
func TestNamesAreEscaped(t *testing.T) {
	f := trialRows()
	f.Title, f.Panels[0].Rows[0].Name = `a <b> & "c" $1`, "\x00<script>\t€ 漢"
	out, err := chart.Render(f, chart.SVG)
	if err != nil {
		t.Fatal(err)
	}
	if err := wellFormed(out[0]); err != nil {
		t.Error(err)
	}
	if svg := string(out[0]); strings.Contains(svg, "<script>") || !strings.Contains(svg, "$1") {
		t.Error("a name came through as markup, or changed")
	}
}

// TestEveryPictureSays checks that every picture names its source, its caveat, n and the scale of its axes.
func TestEveryPictureSays(t *testing.T) {
	for name, f := range figures() {
		out, err := chart.Render(f, chart.SVG)
		if err != nil {
			t.Fatal(err)
		}
		svg := string(out[0])
		for _, want := range []string{"session 20260301T", "commit ", "host 3fa8c1d2e4b59607aa", "n = ", "scale"} {
			if strings.HasPrefix(name, "ledger") && want == "scale" {
				continue // no axes
			}
			if !strings.Contains(svg, want) {
				t.Errorf("%s does not say %q", name, want)
			}
		}
		if err := wellFormed(out[0]); err != nil {
			t.Errorf("%s is no XML: %v", name, err)
		}
		if strings.Contains(svg, "NaN") || strings.Contains(svg, "Inf") {
			t.Errorf("%s has a coordinate or a text that is no number", name)
		}
		explainsTimes := strings.Contains(svg, "latency of single messages") || strings.Contains(svg, "queueing delay (NOT per-message latency)")
		hasTimes := !slices.Contains([]string{"trials-invalid", "rate", "throughput"}, name) && !strings.HasPrefix(name, "ledger")
		if explainsTimes != hasTimes {
			t.Errorf("%s says how to read its times: %v, want %v", name, explainsTimes, hasTimes)
		}
	}
	out, err := chart.Render(figures()["rate"], chart.SVG)
	if err != nil || !strings.Contains(string(out[0]), "(DIRTY)") {
		t.Errorf("a dirty build is not called DIRTY: %v", err)
	}
}

// A line chart counts each invalid trial once, whether it has a line for each percentile or for each fanout.
func TestLineChartCountsInvalidTrials(t *testing.T) {
	for _, fanouts := range [][]int{{1}, {1, 4}} { // one fanout gives the lines p50 and p99
		in := grid(t, 1, 1)
		in.Cells = slices.DeleteFunc(in.Cells, func(c bycase.MeasuredCase) bool { return !slices.Contains(fanouts, c.Case.Fanout) })
		for i := range in.Cells {
			in.Cells[i].Invalid = 1
		}
		dir := t.TempDir()
		if _, _, err := chart.WriteSession(dir, in, chart.SVG); err != nil {
			t.Fatal(err)
		}
		svg, err := os.ReadFile(filepath.Join(dir, "latency.svg"))
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprintf("(%d invalid", len(in.Cells)); !bytes.Contains(svg, []byte(want)) {
			t.Errorf("fanouts %v: latency.svg lacks %q", fanouts, want)
		}
	}
}
