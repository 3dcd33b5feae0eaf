package chart_test

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/analysis/internal/chart"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// unevenTimeline returns 8 s at 500 messages a second. The server is frozen once and busy every second, and its memory is
// unknown.
func unevenTimeline() *chart.Timeline {
	f := &chart.Timeline{
		About: chart.About{Title: "At 6.3 s the server stopped for 405 ms", Caption: "payload=256 rate=500", Source: source, Shape: single},
		Trial: "trial 2, valid", Unit: chart.MsgsPerSec, Zero: time.Date(2026, 3, 1, 8, 34, 23, 8e8, time.UTC),
	}
	add := func(atNs, ns, periodNs int64, cause runrecord.EpisodeCause) {
		at := time.Date(2026, 3, 1, 8, 34, 23, 8e8, time.Local).Add(time.Duration(atNs)) // so that the picture is the same in every zone
		f.Episodes = append(f.Episodes, runrecord.Episode{AtNs: atNs, Time: at, DurationNs: ns, MaxNs: ns, PeriodNs: periodNs, Cause: cause})
	}
	for i := range int64(80) {
		interval := chart.Interval{JoinedP99Ns: ptr(int64(6e7)), Interval: runrecord.Interval{
			AtNs: (i + 1) * 1e8, Published: 50, Delivered: 50, P50Ns: ptr(2e5 + i%3*1e4), MaxNs: ptr(9e5 + i%7*1e5),
		}}
		sample := store.Sample{AtNs: interval.AtNs, Ns: 1e8, ServerCPUNs: ptr(int64(1e7)), OwnDelayNs: ptr(i % 5 * 2e5), OthersCPUNs: ptr(i % 2 * 1e7)}
		switch {
		case i >= 63 && i < 67:
			interval.Delivered, interval.P50Ns, interval.JoinedP99Ns, interval.MaxNs, sample.ServerCPUNs = 0, nil, nil, nil, ptr(int64(0))
		case i == 67:
			interval.Delivered, interval.MaxNs = 250, ptr(int64(405e6))
			add(63e8, 405e6, 0, runrecord.EpisodeServerStopped)
		case i%10 == 2:
			interval.MaxNs, sample.ServerCPUNs = ptr(int64(62e6)), ptr(int64(7e7))
			add(i*1e8, 62e6, 1e9, runrecord.EpisodeServerBusy)
		case i == 70 || i == 78:
			add(i*1e8, 20e6, 0, runrecord.EpisodeUnknown)
		}
		f.Intervals, f.Usage = append(f.Intervals, interval), append(f.Usage, sample)
	}
	return f
}

func panelNamed(f *chart.Timeline, name string) *chart.Panel {
	panels := f.Panels()
	if i := slices.IndexFunc(panels, func(p chart.Panel) bool { return p.Name == name }); i >= 0 {
		return &panels[i]
	}
	return nil
}

func TestTheUnknownIsNotDrawnAsZero(t *testing.T) {
	f := unevenTimeline()
	f.Usage[10].ServerCPUNs = nil
	points := panelNamed(f, "server's CPU").Lines[0].Points
	if !math.IsNaN(points[10][1]) || points[11][1] != 0.1 || points[64][1] != 0 {
		t.Errorf("unknown %v, usual %v, frozen %v", points[10], points[11], points[64])
	}
	if remarks := strings.Join(f.Remarks(), " "); panelNamed(f, "server's memory") != nil || !strings.Contains(remarks, "this run: server's memory") {
		t.Errorf("the memory must be left out, and named: %s", remarks)
	}
}

func TestReportedUsageIsDrawnAsSuch(t *testing.T) {
	f := unevenTimeline()
	for second := range int64(8) {
		f.Reported = append(f.Reported, store.ReportedSample{AtNs: (second + 1) * 1e9, Ns: 1e9, CPUNs: ptr(second * 1e8)})
	}
	panel := panelNamed(f, "server's CPU, as reported")
	if panel == nil || panelNamed(f, "server's CPU") != nil || len(panel.Lines[0].Points) != 8 || panel.Lines[0].Points[5] != [2]float64{5.5, 0.5} {
		t.Errorf("panel %+v", panel)
	}
}

func TestAJoinedPercentileStaysBelowTheMaximum(t *testing.T) {
	lines := panelNamed(unevenTimeline(), "end-to-end latency").Lines
	p99, highest := lines[1].Points, lines[2].Points
	if p99[67][1] != 6e7 || p99[60][1] != highest[60][1] || !math.IsNaN(p99[64][1]) {
		t.Errorf("p99 after the stop %v, before it %v, without messages %v", p99[67], p99[60], p99[64])
	}
}

// The run ends inside its last interval, and began just before the end of the first.
func TestTheEndsOfARunHaveNoFalseRate(t *testing.T) {
	f := &chart.Timeline{Unit: chart.MsgsPerSec, WindowNs: 251e6}
	for i, messages := range []int64{1, 50, 50, 25} {
		f.Intervals = append(f.Intervals, chart.Interval{Interval: runrecord.Interval{AtNs: 1e6 + int64(i)*1e8, Delivered: messages}})
	}
	if points := panelNamed(f, "rate").Lines[0].Points; !math.IsNaN(points[0][1]) || points[3][1] != 500 {
		t.Errorf("rates %v, want none in the first interval and 500 in the last", points)
	}
}

func TestHoursOfEpisodesStayBounded(t *testing.T) {
	const hours = 3 * time.Hour
	f := &chart.Timeline{Intervals: []chart.Interval{{Interval: runrecord.Interval{AtNs: int64(hours)}}}}
	for at := time.Second; at < hours; at += time.Second {
		f.Episodes = append(f.Episodes, runrecord.Episode{AtNs: int64(at), DurationNs: 2e7, Cause: runrecord.EpisodeUnknown})
		f.Usage = append(f.Usage, store.Sample{AtNs: int64(at), Ns: 1e9, OwnDelayNs: ptr(int64(0))})
	}
	f.Usage[5000].OwnDelayNs = ptr(int64(4e8))
	points := panelNamed(f, "bench's own delay").Lines[0].Points
	if len(f.Marks()) > 400 || len(points) > 601 || !slices.ContainsFunc(points, func(p [2]float64) bool { return p[1] == 4e8 }) {
		t.Errorf("%d marks and %d points, which must keep the peak", len(f.Marks()), len(points))
	}
}

// Each point of a long run once had the highest p50 of its intervals.
func TestPercentilesOfALongRunAreThoseOfEachStretch(t *testing.T) {
	var intervals []runrecord.Interval
	for i := range int64(24_000) {
		in := runrecord.Interval{AtNs: (i + 1) * 1e8, Delivered: 2000, P50Ns: ptr(int64(324e3)), P99Ns: ptr(int64(900e3)), MaxNs: ptr(int64(1e6))}
		if i%40 == 0 { // a hiccup holds up few messages, since few come
			in.Delivered, in.P50Ns, in.P99Ns, in.MaxNs = 40, ptr(int64(1393e3)), ptr(int64(8e6)), ptr(int64(9e6))
		}
		intervals = append(intervals, in)
	}
	old, err := json.Marshal(intervals)
	if err != nil {
		t.Fatal(err)
	}
	const points = `[{"at_ns":4000000000,"p50_ns":325000,"p99_ns":905000,"max_ns":9000000},{"at_ns":8000000000}]`
	for name, tt := range map[string]struct {
		files  fstest.MapFS
		want   []float64
		remark string
	}{
		"an older run": {fstest.MapFS{store.IntervalsFile: {Data: old}}, []float64{324e3, 900e3, 9e6}, "stands for 4.00 s. Its p50 and p99 are estimates"},
		"with points": {
			fstest.MapFS{store.IntervalsFile: {Data: old}, store.PointsFile: {Data: []byte(points)}},
			[]float64{325e3, 905e3, 9e6}, "stands for 4.00 s. Its p50 and p99 are those of all",
		},
	} {
		run, err := chart.FromRecord("s", "x", &runrecord.Record{}, tt.files)
		if err != nil {
			t.Fatal(err)
		}
		var got []float64
		for _, line := range run.Timeline.Panels()[1].Lines {
			got = append(got, line.Points[0][1])
		}
		if diff := cmp.Diff(tt.want, got, cmpopts.EquateApprox(0.01, 0)); diff != "" {
			t.Errorf("%s: p50, p99 and max (-want +got):\n%s", name, diff)
		}
		if remarks := strings.Join(run.Timeline.Remarks(), " "); !strings.Contains(remarks, tt.remark) {
			t.Errorf("%s: %s", name, remarks)
		}
	}
}

func TestTheOfferedRateHasNoFalseWaves(t *testing.T) {
	var c workload.Case
	if err := c.RateProfile.Set("100:3s,2000:1s"); err != nil {
		t.Fatal(err)
	}
	for point, want := range map[time.Duration][2]float64{ // the lowest and the highest rate
		100 * time.Millisecond:  {100, 2000},
		3200 * time.Millisecond: {575, 575},
		4100 * time.Millisecond: {575, 575},
		9900 * time.Millisecond: {575, 575},
	} {
		const n = 100
		f := &chart.Timeline{Unit: chart.MsgsPerSec, Schedule: &chart.Schedule{Case: c, Messages: int64(c.OfferedBetween(0, n*point)) + 1}}
		for from := time.Duration(0); from < n*point; from += point {
			due := int64(math.Round(c.OfferedBetween(from, from+point)))
			f.Intervals = append(f.Intervals, chart.Interval{Interval: runrecord.Interval{AtNs: int64(from + point), Published: due, Delivered: due}})
		}
		got := map[string][2]float64{}
		for _, line := range panelNamed(f, "rate").Lines {
			lowest, highest := math.Inf(1), 0.0
			for _, p := range line.Points {
				lowest, highest = min(lowest, p[1]), max(highest, p[1])
			}
			got[line.Name] = [2]float64{lowest, highest}
		}
		all := map[string][2]float64{"delivered (all subscribers)": want, "published": want, "offered": want}
		if diff := cmp.Diff(all, got, cmpopts.EquateApprox(0.001, 0)); diff != "" {
			t.Errorf("points of %v (-want +got):\n%s", point, diff)
		}
	}
}
