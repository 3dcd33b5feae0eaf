package chart_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"felix/analysis/internal/chart"
	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

func ptr[V any](v V) *V { return &v }

// packed is the histogram of 4,000 latencies between 30 and 430 µs.
var packed = sync.OnceValue(func() string {
	h := hdr.New(1, int64(time.Hour), 3)
	for i := range int64(4000) {
		if err := h.RecordValue(30_000 + i*100); err != nil {
			panic(err)
		}
	}
	text, err := h.Encode(hdr.V2CompressedEncodingCookieBase)
	if err != nil {
		panic(err)
	}
	return string(text)
})

// record returns a realistic trial: 2,000 messages to two subscribers.
func record(t *testing.T, wanted workload.Case, trial int) *runrecord.Record {
	t.Helper()
	c, err := wanted.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	payload := int64(c.Payload)
	r := &runrecord.Record{
		Schema: runrecord.Schema, RunID: fmt.Sprintf("0190-%s-%08d", c.Key(), trial), SessionID: ptr("s"), Kind: "case", Valid: true, Trial: ptr(trial),
		Case:  runrecord.Case{Key: c.Key(), Case: c},
		Build: runrecord.Build{Commit: ptr("0941600abc"), Dirty: ptr(true), TreeDigest: ptr("aa"), Go: "go1.26", Optimized: true},
		Host:  runrecord.Host{Fingerprint: "host-a", Noise: &runrecord.Noise{Grade: "quiet"}}, Lossless: runrecord.LosslessYes,
		Rates: runrecord.Rates{DeliveredMsgsPerSec: ptr(1e4 + float64(trial)), DeliveredBytesPerSec: ptr((1e4 + float64(trial)) * float64(payload)), PeakBacklogBytes: 5000},
		Latency: runrecord.Latency{Kind: c.LatencyKind(), EndToEnd: &runrecord.Distribution{
			N: 4000, P50Ns: ptr(int64(230_000 + trial)), P90Ns: ptr(int64(390_000)), P99Ns: ptr(int64(425_000)), MaxNs: ptr(int64(429_900)), HDR: ptr(packed())}},
		Flow: runrecord.Flow{Offered: 2000, Written: ptr(int64(2000)), Published: ptr(int64(2000)), Queued: ptr(int64(4000)), Delivered: 3990},
		Counts: runrecord.Counts{Published: 2000, Expected: 4000, Delivered: 3990, Lost: 10, Unaccounted: 3, Refused: map[string]int64{"full": 4, "late": 1},
			Dropped: runrecord.Dropped{Subscriber: ptr(int64(7))}},
		Conns: []runrecord.Conn{{ID: "clients/c1", Role: "publisher", Remote: "127.0.0.1:2"}, {ID: "broker/c7", Role: "broker", Remote: "127.0.0.1:1", Busiest: true}},
	}
	for i := range int64(3) {
		r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: (i + 1) * 1e8, Published: 100, Delivered: 200, DeliveredBytes: 200 * payload, P50Ns: ptr(int64(1000))})
	}
	return r
}

// Open loops that differ only in their rate must give one plateau, and then a picture of those that lost messages. Values that
// were not counted must not be drawn.
func TestOpenLoopsMakeAPlateau(t *testing.T) {
	g := bycase.NewGrouper()
	names := map[string]string{}
	for i, rate := range []float64{1000, 4000, 9000} {
		for trial := range 5 {
			r := record(t, workload.Case{Payload: 256, Batch: 4, Fanout: 2, Rate: rate, Overload: true}, trial)
			r.Rates.DeliveredGoodputShare = ptr(1 - 0.11*float64(i))
			r.Counts.Expected, r.Counts.Dropped = 4000, runrecord.Dropped{Ingress: ptr(int64(40 * i)), Subscriber: ptr(int64(400 * i)), Writer: ptr(int64(0))}
			names[r.Case.Key] = fmt.Sprintf("rate=%v", rate)
			g.Add(r)
		}
	}
	pictures, _ := chart.PicturesOf(chart.SessionData{Cells: g.Cases(), Names: names})
	var kinds []string
	for _, p := range pictures {
		kinds = append(kinds, p.Kind)
	}
	if !slices.Equal(kinds, []string{"overload", "outcomes"}) {
		t.Fatalf("pictures %v, want one plateau, and what became of the messages", kinds)
	}
	lossy := pictures[1].Figure.(*chart.Bars)
	if len(lossy.Rows) != 2 || lossy.Title != "Messages were dropped in 2 of 3 scenarios" {
		t.Errorf("%s: rows %+v, want only those that lost messages", lossy.Title, lossy.Rows)
	}
}

func TestCells(t *testing.T) {
	g := bycase.NewGrouper()
	g.KeepHistograms = true
	names := map[string]string{}
	for _, payload := range []int{0, 256} {
		for _, batch := range []int{1, 64} {
			for trial := range 6 {
				r := record(t, workload.Case{Payload: payload, Batch: batch, Fanout: 2}, trial)
				if batch == 64 && trial == 5 {
					r.Valid, r.Reasons = false, []string{"undersized: too short"}
				}
				if batch == 64 && trial == 4 {
					r.Rates.DeliveredMsgsPerSec, r.Rates.DeliveredBytesPerSec = ptr(1e3), ptr(1e3*float64(payload))
				}
				names[r.Case.Key] = fmt.Sprintf("payload=%d batch=%d preset=P1", payload, batch)
				g.Add(r)
			}
		}
	}
	dir := t.TempDir()
	if _, skipped, err := chart.WriteSession(dir, chart.SessionData{Name: "the-session", Cells: g.Cases(), Names: names}, chart.SVG); err != nil || len(skipped) > 0 {
		t.Fatalf("skipped %v, %v", skipped, err)
	}
	for name, want := range map[string][]string{
		"overview.svg": {
			">2.56 MB/s  n=5<", ">1 of 5 slow<", "invalid", "flood", "session the-session · commit 0941600abc (DIRTY) · host host-a",
			">230.0 µs  n=6<", ">p99 425.0 µs<", "latency of single messages", " uncertain: ",
		},
		// Each valid trial counts, with 4,000 deliveries.
		"distribution.svg": {">payload=256 (n=24 k)<", ">All trials pooled: 99 of 100 messages arrive within 426.0 µs<"},
	} {
		svg, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
		}
		for _, text := range want {
			if !strings.Contains(string(svg), text) {
				t.Errorf("%s does not say %q", name, text)
			}
		}
	}
}

// Cells of one case, with other builds or settings, are rows of their own.
func TestCellsOfOneCase(t *testing.T) {
	var records []*runrecord.Record
	for i, build := range []string{"aaaaaaaaaaaa", "bbbbbbbbbbbb", "bbbbbbbbbbbb"} {
		r := record(t, workload.Case{Payload: 256, Fanout: 2}, i)
		r.Build.BinarySHA256 = &build
		records = append(records, r)
	}
	records[2].Env = map[string]string{"GOGC": "off"}
	dir := t.TempDir()
	if _, _, err := chart.WriteSession(dir, chart.SessionData{Cells: bycase.Group(records)}, chart.SVG); err != nil {
		t.Fatal(err)
	}
	svg, err := os.ReadFile(filepath.Join(dir, "overview.svg"))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{">build=aaaaaaaa<", ">build=bbbbbbbb settings=1<", ">build=bbbbbbbb settings=2<"} {
		if !strings.Contains(string(svg), row) {
			t.Errorf("no row %s", row)
		}
	}
}

// Base and head share one picture of their distributions.
func TestArmsShareADistribution(t *testing.T) {
	g := bycase.NewGrouper()
	g.KeepHistograms = true
	for trial := range 3 {
		for _, arm := range []string{"base", "head"} {
			r := record(t, workload.Case{Payload: 256}, trial)
			r.RunID, r.Arm, r.Build.Commit = fmt.Sprint(arm, trial), &arm, &arm
			g.Add(r)
		}
	}
	dir := t.TempDir()
	if _, _, err := chart.WriteSession(dir, chart.SessionData{Cells: g.Cases()}, chart.SVG); err != nil {
		t.Fatal(err)
	}
	svg, err := os.ReadFile(filepath.Join(dir, "distribution.svg"))
	if err != nil || !strings.Contains(string(svg), ">base (n=12 k)<") || !strings.Contains(string(svg), ">head (n=12 k)<") {
		t.Errorf("want both sides in one picture: %v", err)
	}
}

func TestFromRecord(t *testing.T) {
	r := record(t, workload.Case{Payload: 256, Batch: 64, Fanout: 2}, 3)
	at := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	stat := func(ms int, lost int) map[string]any {
		return map[string]any{"at": at.Add(time.Duration(ms) * time.Millisecond), "mtu_bytes": 1452, "cwnd_bytes": 40000, "rtt_min_ns": 1000, "rtt_smoothed_ns": 2000, "packets_lost": lost}
	}
	line, err := json.Marshal(map[string]any{"id": "broker/c7", "samples": []any{stat(-250, 1), stat(250, 4), stat(500, 3)}, "marked": stat(0, 2), "final": stat(600, 9)})
	if err != nil {
		t.Fatal(err)
	}
	beside := fstest.MapFS{
		"intervals.json":    {Data: []byte(`[{"at_ns":100000000,"published":10,"delivered":20,"delivered_bytes":5120,"p50_ns":null,"p99_ns":null,"backlog_bytes":77},{"at_ns":200000000,"published":0,"delivered":0,"delivered_bytes":0,"p50_ns":5,"p99_ns":9,"backlog_bytes":0}]`)},
		"connections.jsonl": {Data: append([]byte(`{"id":"clients/c1","final":{}}`+"\n"), append(line, '\n')...)},
	}
	run, err := chart.FromRecord("s", "payload=256", r, beside)
	if err != nil {
		t.Fatal(err)
	}
	tl := run.Timeline
	if len(tl.Hops) != 2 {
		t.Fatalf("hops %+v, want both", tl.Hops)
	}
	down := tl.Hops[1]
	if len(tl.Intervals) != 2 || tl.Intervals[0].DeliveredBytes != 5120 || tl.Intervals[0].PublishedBytes != 10*256 || *tl.Intervals[0].BacklogBytes != 77 || tl.Intervals[0].P99Ns != nil {
		t.Errorf("intervals %+v", tl.Intervals)
	}
	if len(down.Samples) != 4 || !down.Samples[0].At.Equal(at) || down.Samples[1].PacketsLost != 4 || down.Samples[3].At.Sub(at) != 600*time.Millisecond || down.Samples[3].PacketsLost != 9 {
		t.Errorf("samples %+v", down.Samples)
	}
	if !strings.Contains(down.Conn, "broker/c7") || !strings.Contains(tl.Trial, "trial 3") || !strings.Contains(tl.Trial, "valid") {
		t.Errorf("conn %q, trial %q", down.Conn, tl.Trial)
	}
	losses := map[string]string{}
	for _, l := range run.Flow.Losses {
		losses[l.Name] = "unknown"
		if l.Count != nil {
			losses[l.Name] = fmt.Sprint(*l.Count)
		}
	}
	for name, want := range map[string]string{"refused": "5", "dropped by subscriber queues": "7", "dropped by writers": "unknown", "UNACCOUNTED": "3"} {
		if losses[name] != want {
			t.Errorf("%s: %s, want %s", name, losses[name], want)
		}
	}

	t.Run("the record alone", func(t *testing.T) {
		run, err := chart.FromRecord("s", "payload=256", r, fstest.MapFS{})
		if err != nil || len(run.Timeline.Intervals) != 3 || len(run.Timeline.Hops[1].Samples) != 0 || run.Timeline.Intervals[0].BacklogBytes != nil {
			t.Errorf("FromRecord = %+v, %v", run.Timeline, err)
		}
		if run, err = chart.FromRecord("s", "payload=256", r, nil); err != nil || len(run.Timeline.Intervals) != 3 {
			t.Errorf("FromRecord without files = %+v, %v", run.Timeline, err)
		}
	})
	for name, file := range map[string]string{"intervals.json": "[", "connections.jsonl": "{"} {
		t.Run("broken "+name, func(t *testing.T) {
			run, err := chart.FromRecord("s", "payload=256", r, fstest.MapFS{name: {Data: []byte(file)}})
			if err == nil || !strings.Contains(err.Error(), name) || len(run.Timeline.Intervals) == 0 {
				t.Errorf("FromRecord = %d intervals, %v; want an error that names the file, and what the record has", len(run.Timeline.Intervals), err)
			}
		})
	}
	t.Run("many intervals", func(t *testing.T) {
		var many []map[string]int64
		for i := range int64(5000) {
			many = append(many, map[string]int64{"at_ns": (i + 1) * 1e8, "published": 1, "delivered": 2, "delivered_bytes": 512, "max_ns": i})
		}
		b, err := json.Marshal(many)
		if err != nil {
			t.Fatal(err)
		}
		run, err := chart.FromRecord("s", "x", r, fstest.MapFS{"intervals.json": {Data: b}})
		if n := len(run.Timeline.Intervals); err != nil || n > 600 || n < 300 {
			t.Fatalf("%d intervals, %v", n, err)
		}
		last := run.Timeline.Intervals[len(run.Timeline.Intervals)-1]
		if *last.MaxNs != 4999 || last.AtNs != 500e9 || run.Timeline.Intervals[0].DeliveredBytes*1e8 != 512*run.Timeline.Intervals[0].AtNs {
			t.Errorf("first %+v, last %+v", run.Timeline.Intervals[0], last)
		}
	})
}

func TestTimelineShowsBothHops(t *testing.T) {
	const conns = `{"id":"clients/c1","marked":{"at":"2026-03-01T10:00:00Z","mtu_bytes":1200},"final":{"at":"2026-03-01T10:00:01Z","mtu_bytes":1200}}
{"id":"broker/c7","samples":[{"at":"2026-03-01T10:00:00.5Z","mtu_bytes":1436}],"final":{"at":"2026-03-01T10:00:01Z","mtu_bytes":1436,"packets_lost":9}}
`
	r := record(t, workload.Case{Payload: 256}, 0)
	r.TimeZero = time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	run, err := chart.FromRecord("s", "x", r, fstest.MapFS{"connections.jsonl": {Data: []byte(conns)}})
	if err != nil {
		t.Fatal(err)
	}
	panels := run.Timeline.Panels()
	lost := panels[len(panels)-1] // of a connection that was opened during the measurement
	if points := lost.Lines[0].Points; lost.Name != "broker's packets lost between samples" || points[1] != [2]float64{0.5, 9} {
		t.Errorf("the last panel is %+v", lost)
	}
	const want = "publisher's MTU at least 1,200 B, publisher's packets lost between samples 0, broker's MTU 1,436 B."
	if notes := strings.Join(run.Timeline.Remarks(), "\n"); !strings.Contains(notes, want) {
		t.Errorf("no %q in\n%s", want, notes)
	}
}

// FuzzFromRecord checks that no content of the files beside a record causes a panic, and that the picture can be drawn
// or is empty.
func FuzzFromRecord(f *testing.F) {
	f.Add([]byte(`[{"at_ns":100,"p50_ns":-5,"backlog_bytes":-1}]`), []byte(`{"id":"broker/c7","marked":{},"samples":[{"cwnd_bytes":-1}],"final":{"at":"2026-03-01T10:00:00Z"}}`))
	f.Add([]byte(`[{},{}]`), []byte("\n"))
	f.Fuzz(func(t *testing.T, intervals, conns []byte) {
		r := &runrecord.Record{RunID: "x", Conns: []runrecord.Conn{{ID: "broker/c7", Busiest: true}}}
		run, err := chart.FromRecord("s", "x", r, fstest.MapFS{"intervals.json": {Data: intervals}, "connections.jsonl": {Data: conns}})
		if err != nil && errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a file that is there: %v", err)
		}
		for _, figure := range []chart.Figure{&run.Timeline, &run.Flow} {
			out, err := chart.Render(figure, chart.SVG)
			var empty *chart.EmptyError
			if err != nil && !errors.As(err, &empty) {
				t.Error(err)
			}
			if len(out) > 0 && (strings.Contains(string(out[0]), "NaN") || strings.Contains(string(out[0]), "Inf")) {
				t.Error("a coordinate that is no number")
			}
		}
	})
}

// TestLookAtARecord draws a real run, to look at. CHART_RECORD is the path of its JSON. The run's files may be in out/
// beside it.
func TestLookAtARecord(t *testing.T) {
	path := os.Getenv("CHART_RECORD")
	if path == "" || *look == "" {
		racetest.Elsewhere(t, "set CHART_RECORD and -look to draw a run of your own")
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var r runrecord.Record
	if err := json.Unmarshal(b, &r); err != nil {
		t.Fatal(err)
	}
	run, err := chart.FromRecord("a session", r.Case.Key, &r, os.DirFS(filepath.Join(filepath.Dir(path), "out")))
	if err != nil {
		t.Fatal(err)
	}
	g := bycase.NewGrouper()
	g.KeepHistograms = true
	g.Add(&r)
	_, skipped, err := chart.WriteSession(filepath.Join(*look, "record"), chart.SessionData{Name: "a session", Cells: g.Cases(), Runs: []chart.Run{run}})
	if err != nil {
		t.Fatal(err)
	}
	t.Log(skipped)
}
