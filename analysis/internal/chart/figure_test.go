package chart_test

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/chart"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
)

var (
	nan    = math.NaN()
	source = chart.SourceOf("20260301T101500Z-latency-1f2e3d4c", &runrecord.Build{Commit: ptr("0941600abcdef0123456789")}, "3fa8c1d2e4b59607aa")
	dirty  = chart.SourceOf("20260301T101500Z-fast-5e6f7a8b", &runrecord.Build{Commit: ptr("f71a96e"), Dirty: ptr(true)}, "3fa8c1d2e4b59607aa")
	single = chart.Shape{Load: "closed loop, acked, 1 in flight"}
	flood  = chart.Shape{Queueing: true, Load: "flood, batch 64"}
)

func of(median, by float64, n int) chart.Value {
	v := between(median, median*(1-by), median*(1+by), n)
	v.Doubtful = n < 5
	return v
}

func absent(median float64, n, invalid int) chart.Value {
	v := between(median, nan, nan, n)
	v.Invalid = invalid
	return v
}

func between(median, low, high float64, n int) chart.Value {
	return chart.Value{Figure: bycase.Figure{Median: median, Low: low, High: high, N: n}}
}

func line(name string, xs []float64, f func(x float64) chart.Value) chart.Line {
	l := chart.Line{Name: name, RepeatsTrials: name == "p99"}
	for _, x := range xs {
		l.Points = append(l.Points, chart.Point{X: x, Value: f(x)})
	}
	return l
}

var payloads = []float64{0, 256, 1024, 4096, 16384, 65536, 1 << 20}

// figures returns pictures of every kind with all sorts of unusual values, by the name of their golden file.
func figures() map[string]chart.Figure {
	latency := func(source string, shape chart.Shape, lines ...chart.Line) *chart.Levels {
		return &chart.Levels{
			About: chart.About{
				Title: "Latency percentiles against payload", Caption: "batch=1 fanout=10 preset=P1_hash", Source: source,
				Shape: shape,
			},
			Unit: chart.Nanoseconds, Factor: "payload", XUnit: chart.Bytes, Lines: lines,
		}
	}
	rates := func(unit chart.Unit, lines ...chart.Line) *chart.Levels {
		return &chart.Levels{
			About: chart.About{
				Title: "Messages delivered against payload", Caption: "fanout=1 preset=P1_hash", Source: dirty, Shape: flood,
			},
			Measure: "delivered, all subscribers", Unit: unit, Factor: "payload", XUnit: chart.Bytes, Lines: lines,
		}
	}
	grow := func(base float64) func(float64) chart.Value {
		return func(x float64) chart.Value { return of(base*(1+x/20000), 0.09, 5) }
	}
	decades := func(x float64) chart.Value { return of(20*math.Pow(10, 5*math.Log10(max(x, 32)/32)/4.5), 0.2, 5) }
	figs := map[string]chart.Figure{
		"latency": latency(source, single, line("p50", payloads, grow(45e3)), line("p99", payloads, grow(160e3))),
		"latency-queueing-absent": latency(dirty, flood, line("p50", payloads, func(x float64) chart.Value {
			switch x {
			case 0:
				return absent(0, 5, 0)
			case 1024:
				return absent(nan, 5, 0)
			case 4096:
				return absent(nan, 0, 5)
			case 65536:
				return absent(nan, 0, 0)
			}
			return of(3e6, 0.1, 5)
		}), line("p99", payloads[2:], func(x float64) chart.Value {
			if x == 1024 {
				return absent(nan, 3, 2)
			}
			return of(9e6+x*20, 0.3, 3)
		})),
		"latency-one-point": latency(source, single, line("p50", []float64{256}, grow(50e3)), line("p99", []float64{256}, grow(160e3))),
		"latency-only-0B":   latency(source, single, line("p50", []float64{0}, grow(50e3))),
		"latency-decades":   latency(source, single, line("p50", payloads, decades)),
		"latency-clipped": latency(source, single, line("p50", payloads[1:], func(x float64) chart.Value {
			switch x {
			case 256:
				return of(3e-4, 0.1, 5) // thirteen decades below the other values
			case 1024:
				return between(1e5, 0, 2e5, 5)
			case 4096:
				return between(math.Inf(1), 1e5, math.Inf(1), 5)
			}
			return of(1e9, 0.2, 5)
		})),
		"rate":       rates(chart.MsgsPerSec, many(8, payloads)...),
		"throughput": throughput(),
		"distribution": &chart.Distribution{
			About:  chart.About{Title: "Whole latency distribution", Caption: "payload=256 batch=1 fanout=1", Source: source, Shape: single},
			Curves: []chart.Curve{curve("preset=P1_hash", 5, 1_000_000, 40e3), curve("preset=P4_rr", 5, 50_000, 90e3), curve("preset=P8_rr", 3, 800, 55e3), {Name: "preset=P16"}},
		},
		"distribution-one-point": &chart.Distribution{
			About:  chart.About{Title: "Whole latency distribution", Caption: "payload=256 batch=1 fanout=1", Source: dirty, Shape: flood},
			Curves: []chart.Curve{{Name: "preset=P1_hash", Trials: 1, N: 1, MaxNs: 52e3, Steps: []chart.Step{{Quantile: 1, Ns: 52e3}}}},
		},
		"distribution-decades": &chart.Distribution{
			About: chart.About{Title: "Whole latency distribution", Caption: "payload=256 batch=1 fanout=1", Source: dirty, Shape: flood},
			Curves: []chart.Curve{{Name: "zero first", Trials: 2, N: 100_000_000, MaxNs: 8e12, Steps: []chart.Step{
				{Quantile: 0.1, Ns: 0}, {Quantile: 0.3, Ns: 100}, {Quantile: 0.5, Ns: 1e4}, {Quantile: 0.9, Ns: 1e6}, {Quantile: 0.999, Ns: 3e9}, {Quantile: 1, Ns: 8e12}}}},
		},
		"trials": trialRows(),
		"trials-one": oneTrialRow(chart.TrialPanel{Shape: single, Measure: "Latency, median", Unit: chart.Nanoseconds},
			&bycase.MeasuredCase{Main: between(51e3, 51e3, 51e3, 1).Figure, Trials: []bycase.Trial{trial(51e3)}, Marks: []bycase.Mark{bycase.MarkFew}}),
		"trials-invalid": oneTrialRow(chart.TrialPanel{Shape: flood, Measure: "Delivered", Unit: chart.BytesPerSec},
			&bycase.MeasuredCase{Main: absent(nan, 0, 0).Figure, Invalid: 3, Trials: []bycase.Trial{invalid(51e6), invalid(49e6), failed()}, Marks: []bycase.Mark{bycase.MarkInvalid}}),
		"stages":            stages(45e3, 60e3, 190e3),
		"stages-shares":     stages(45e3, 900e3),
		"timeline":          timeline(),
		"timeline-episodes": unevenTimeline(),
		"timeline-poor": &chart.Timeline{
			About: chart.About{Title: "A run over time", Caption: "payload=0 batch=1", Source: source, Shape: single},
			Trial: "trial 0, INVALID: nothing was delivered", Unit: chart.MsgsPerSec,
			Intervals: []chart.Interval{{Interval: runrecord.Interval{AtNs: 1e8, Published: 100, P50Ns: ptr(int64(4e5))}}, {Interval: runrecord.Interval{AtNs: 2e8}}},
		},
		"overload":       plateau(false, 5),
		"load":           plateau(true, 5),
		"load-two-rates": plateau(true, 2),
		"ledger":         ledger([]int64{444_000, 444_000, 444_000, 444_000, 444_000, 888_000, 888_000, 888_000}, nil),
		"ledger-dropped": ledger([]int64{444, 444, 440, 420, 420, 763, 760, 690}, []int64{40, 77, 3, 50, 0, 20}),
		"ledger-unknown": ledger([]int64{1_234_567, -1, -1, -1, -1, -1, -1, 2_469_133}, []int64{-1, -1, -1, 0, -1, 1}),
		"forest":         forest(),
		"forest-decades": &chart.Forest{
			About:      chart.About{Title: "Comparison", Caption: "unpaired: sessions share no drift control", Source: dirty, Shape: flood},
			BaseSource: source, Base: "base", Head: "head", HasTimes: true,
			Rows: []chart.ForestRow{
				{Cell: "payload=256", Metric: "delivered bytes/s", Change: contrast.Change{HigherIsBetter: true, Ratio: 0.002, Low: 0.001, High: 0.01}, N: 5},
				{Cell: "payload=1024", Metric: "delivered bytes/s", Change: contrast.Change{HigherIsBetter: true, Ratio: 1.4, Low: 0.7, High: 120}, N: 5},
				{Cell: "payload=4096", Metric: "p99", Change: contrast.Change{Ratio: nan, Low: nan, High: nan}, N: 0, Note: "missing in head"},
				{Cell: "payload=16384", Metric: "p99", Change: contrast.Change{Ratio: 0, Low: nan, High: nan}, N: 5, Note: "head is 0"},
				{Cell: "payload=65536", Metric: "p99", Change: contrast.Change{Ratio: 1, Low: nan, High: nan}, N: 1},
			},
		},
	}
	trend := func(points []chart.TrendPoint, changes ...chart.TrendChange) *chart.Trend {
		return &chart.Trend{
			About: chart.About{
				Title: "p99 through 24 sessions", Caption: "payload=256 batch=1 fanout=1", Source: dirty, Shape: single,
				Notes: []string{"Sessions share no drift control: a change can be the machine's own; matrix ab decides."},
			},
			Measure: "p99", Unit: chart.Nanoseconds, Points: points, Changes: changes,
		}
	}
	var nights, odd []chart.TrendPoint
	for i := range 24 {
		level := 180e3
		switch {
		case i >= 17:
			level = 165e3
		case i >= 9:
			level = 210e3
		}
		nights = append(nights, chart.TrendPoint{Label: fmt.Sprintf("03-%02d %07x", i+1, 0x941600+i), Value: of(level*(1+0.01*math.Sin(float64(i*7))), 0.03, 5)})
	}
	for i, v := range []chart.Value{of(40, 0.1, 5), of(6e6, 0.2, 3), absent(0, 5, 0), absent(nan, 5, 0), absent(nan, 0, 5), absent(nan, 0, 0), of(1e-6, 0.1, 5)} {
		odd = append(odd, chart.TrendPoint{Label: fmt.Sprintf("03-%02d", i+1), Value: v})
	}
	figs["trend"] = trend(nights, chart.TrendChange{At: 9, Before: 180e3, After: 210e3, Text: "x1.167", Worse: true}, chart.TrendChange{At: 17, Before: 210e3, After: 165e3, Text: "x0.786"})
	figs["trend-odd"] = trend(odd)
	figs["trend-one-point"] = trend(nights[:1])
	return figs
}

// plateau returns the load picture of a system that carries 20,000 messages/s, with the given number of rates. At
// higher rates the system drops messages, and the latency stays at the length of its queues.
func plateau(curve bool, rates int) *chart.Load {
	f := &chart.Load{
		About: chart.About{
			Title: "Overload plateau", Caption: "payload=1024 batch=16 slow=*:20MB", Source: dirty,
			Shape: chart.Shape{Load: "open loops"},
		},
		IsLoadCurve: curve,
	}
	for i := range rates {
		offered := 2000 * math.Pow(2.6, float64(i))
		delivered := min(offered, 20e3)
		late := 300e3 * (1 + 1/math.Max(0.02, 1-offered/21e3))
		if offered > 20e3 {
			late = 1.2e9
		}
		c := &bycase.MeasuredCase{N: 5, Publishable: i != 1, Rate: of(2*delivered, 0.03, 5).Figure, P50: of(late/2, 0.1, 5).Figure, P99: of(late, 0.2, 5).Figure}
		c.Case.Rate, c.Case.Fanout = offered, 2
		dropped := 1 - delivered/offered
		for _, by := range []float64{0.95, 1, 1.05} {
			t := trial(0)
			t.DroppedShare = [4]float64{0, 0.8 * dropped * by, 0.2 * dropped * by, nan}
			c.Trials = append(c.Trials, t)
		}
		f.Cells = append(f.Cells, c)
	}
	return f
}

func many(n int, xs []float64) []chart.Line {
	var out []chart.Line
	for i := range n {
		out = append(out, line(fmt.Sprintf("batch=%d", 1<<i), xs, func(x float64) chart.Value {
			if i == 3 && x == 4096 {
				return absent(nan, 0, 5)
			}
			if i == 7 && x > 20000 {
				return absent(nan, 0, 0)
			}
			return of(40e3*math.Pow(1.7, float64(i))/(1+max(x, 32)/3000), 0.06, 5)
		}))
	}
	return out
}

func throughput() *chart.Levels {
	lines := many(3, payloads[1:])
	for i := range lines {
		for j := range lines[i].Points {
			p := &lines[i].Points[j]
			p.Median, p.Low, p.High = p.Median*p.X, p.Low*p.X, p.High*p.X
		}
	}
	return &chart.Levels{
		About: chart.About{
			Title: "Delivered MB/s against payload", Caption: "fanout=1 preset=P1_hash", Source: dirty, Shape: flood,
			Notes: []string{"payload=0 has no bytes but the bench's own stamp and is left out."},
		},
		Measure: "delivered, all subscribers", Unit: chart.BytesPerSec, Factor: "payload", XUnit: chart.Bytes,
		Lines: lines,
	}
}

// curve returns an invented distribution with a heavy tail.
func curve(name string, trials int, n int64, scale float64) chart.Curve {
	c := chart.Curve{Name: name, Trials: trials, N: n}
	for i := 0.0; i <= math.Log10(float64(n)); i += 0.05 {
		q := 1 - math.Pow(10, -i)
		c.Steps = append(c.Steps, chart.Step{Quantile: q, Ns: scale * (0.5 + 0.4*i + 0.05*math.Exp(1.3*i))})
	}
	c.MaxNs = c.Steps[len(c.Steps)-1].Ns * 1.8
	return c
}

// trial returns a valid trial with this main figure.
func trial(v float64) bycase.Trial {
	r := runrecord.Record{Rates: runrecord.Rates{DeliveredBytesPerSec: &v, DeliveredMsgsPerSec: &v}}
	if !math.IsNaN(v) {
		ns := int64(v)
		r.Latency.EndToEnd = &runrecord.Distribution{P50Ns: &ns}
	}
	return bycase.Trial{Outcome: runrecord.Valid, Valid: true, Values: r.Values()}
}

func invalid(v float64) bycase.Trial {
	t := trial(v)
	t.Outcome, t.Valid = runrecord.Invalid, false
	return t
}

func failed() bycase.Trial {
	t := invalid(nan)
	t.Outcome = runrecord.Failed
	return t
}

func oneTrialRow(p chart.TrialPanel, c *bycase.MeasuredCase) *chart.Trials {
	p.Rows = []chart.TrialRow{{Name: "payload=256", Cell: c}}
	return &chart.Trials{
		About:  chart.About{Title: "Every trial", Source: source},
		Panels: []chart.TrialPanel{p},
	}
}

// stages returns bars of the stages of runs whose messages take the given times in all.
func stages(total ...float64) *chart.Bars {
	f := &chart.Bars{
		About: chart.About{Title: "Network out takes 51 % of the latency", Caption: "batch=1", Source: source, Shape: single},
		Unit:  chart.Nanoseconds, SampleSize: "n = traced deliveries, from 1 trial per row",
	}
	for i, ns := range total {
		r := chart.BarRow{Name: fmt.Sprintf("fanout=%d", i+1), Text: fmt.Sprintf("%.0f µs  n=1.11 k", ns/1e3)}
		for k, name := range []string{"client queue", "client write", "network in", "broker ingress", "broker queue", "broker write", "network out", "hand-over"} {
			r.Parts = append(r.Parts, chart.BarPart{Name: name, Value: ns * []float64{0.03, 0.08, 0.25, 0.02, 0.1, 0.009, 0.51, 0.001}[k]})
		}
		f.Rows = append(f.Rows, r)
	}
	return f
}

// trialRows returns a panel of latencies and one of rates, with all sorts of trials.
func trialRows() *chart.Trials {
	latency := chart.TrialPanel{Shape: single, Measure: "Latency, median", Unit: chart.Nanoseconds}
	for i := range 2 {
		base := 90e3 * float64(i+1)
		c := &bycase.MeasuredCase{Main: of(base, 0.1, 5).Figure, P99: of(4*base, 0.2, 5).Figure}
		for j := range 5 {
			c.Trials = append(c.Trials, trial(base*(1+0.05*float64(j-2))))
		}
		latency.Rows = append(latency.Rows, chart.TrialRow{Name: fmt.Sprintf("fanout=%d", i+1), Cell: c})
	}
	f := chart.TrialPanel{Shape: flood, Measure: "Delivered to all subscribers", Unit: chart.BytesPerSec}
	for i := range 9 {
		base := 80e6 * float64(i+2)
		name := fmt.Sprintf("batch=%d preset=P%d_hash", 1<<i, i+1)
		c := &bycase.MeasuredCase{MainIsRate: true, Main: of(base, 0.04, 5).Figure}
		c.Case.Payload = 4096
		for j := range 5 {
			c.Trials = append(c.Trials, trial(base*(1+0.02*float64((j*7+i)%5-2))))
		}
		switch i {
		case 2:
			c.Trials[1] = trial(base / 5.5)
			c.Trials[1].Slow = true
			c.Main.Low, c.SlowModes, c.Marks = base/5.5, stat.Share{K: 1, N: 5, Low: 0.01, High: 0.72}, []bycase.Mark{bycase.MarkSpread}
		case 3:
			c.Trials[4].Noise = "noisy"
			c.Trials = append(c.Trials, trial(base*0.8))
			c.Trials[5].Superseded, c.Marks = true, []bycase.Mark{bycase.MarkNoisy}
		case 4:
			c.Trials = append(c.Trials[:3], invalid(base*0.4), failed())
			c.Main.N, c.Invalid, c.Failed = 3, 1, 1
			c.Marks = []bycase.Mark{bycase.MarkFew, bycase.MarkInvalid, bycase.MarkFailed}
		case 5:
			name = "batch=32 preset=P6_hash broker.subscriber_queue_policy=drop_old transport.packet_size=1452"
		case 6:
			c.Main, c.Trials = absent(nan, 0, 0).Figure, nil
		case 7:
			c.Main = absent(0, 5, 0).Figure
			for j := range c.Trials {
				c.Trials[j] = trial(0)
			}
		}
		f.Rows = append(f.Rows, chart.TrialRow{Name: name, Cell: c})
	}
	return &chart.Trials{
		About: chart.About{
			Title: "Latency 90 µs to 180 µs; delivered 160 MB/s to 800 MB/s", Caption: "payload=4096 fanout=10",
			Source: dirty,
		},
		Panels: []chart.TrialPanel{latency, f},
	}
}

func timeline() *chart.Timeline {
	f := &chart.Timeline{
		About: chart.About{
			Title: "A run over time", Caption: "payload=4096 batch=64 fanout=10 preset=P1_hash", Source: dirty, Shape: flood,
		},
		Trial: "trial 3, valid", Unit: chart.BytesPerSec, Hops: []chart.Hop{{From: "broker", Conn: "broker/7 → 127.0.0.1:40123"}},
	}
	for i := range 82 {
		t := float64(i+1) / 10
		s := chart.Interval{BacklogBytes: ptr(int64(6e6 + 5e6*math.Sin(t))), Interval: runrecord.Interval{
			AtNs: int64(i+1) * 1e8, PublishedBytes: int64(12e6 + 1e6*math.Sin(t*3)), DeliveredBytes: int64(11.8e6 + 1.4e6*math.Sin(t*2.3)),
			P50Ns: ptr(int64(4e6 + 2e6*math.Sin(t))), P99Ns: ptr(int64(2e7 + 1.5e7*math.Sin(t*1.4))),
		}}
		switch {
		case i > 40 && i < 46:
			s.DeliveredBytes, s.P50Ns, s.P99Ns = 0, nil, nil
		case i > 76:
			s.PublishedBytes, s.BacklogBytes = 0, ptr(int64(1e5))
		}
		f.Intervals = append(f.Intervals, s)
	}
	for i := range 33 {
		t := float64(i) / 4
		s := store.ConnSample{
			At: time.Unix(0, int64(t*1e9)), CwndBytes: 40e3 + 30e3*int64(i%9), MTUBytes: ptr(int64(1452)), RTTSmoothedNs: int64(3e5 + 2e5*math.Sin(t)),
			RTTMinNs: 9e4, PacketsLost: int64(i / 5 * 12),
		}
		if i < 3 {
			s.MTUBytes = ptr(int64(1280))
		}
		f.Hops[0].Samples = append(f.Hops[0].Samples, s)
	}
	return f
}

// ledger returns the picture of a ledger, from the counts of the eight stations, where -1 means not counted. Losses are those at
// ingress, subscriber queue, writer and client, those on close, and unexplained ones.
func ledger(counts, losses []int64) *chart.Flow {
	known := func(n int64) *int64 {
		if n < 0 {
			return nil
		}
		return &n
	}
	f := &chart.Flow{
		About: chart.About{Title: "Where the messages went", Caption: "payload=4096 batch=64 fanout=2", Source: source, Shape: flood},
		Trial: "trial 0, valid",
	}
	for i, name := range []string{"offered", "written", "received", "accepted", "published", "queued", "sent", "delivered"} {
		s := chart.Station{Name: name, Count: known(counts[i]), Whole: counts[0], Unit: "messages"}
		if i > 4 {
			s.Whole, s.Unit = 2*counts[0], "deliveries"
		}
		f.Stations = append(f.Stations, s)
	}
	for i, l := range []chart.Loss{{Name: "dropped at ingress", After: 2}, {Name: "dropped by subscriber queues", After: 4}, {Name: "dropped by writers", After: 5}, {Name: "dropped by the client", After: 6}, {Name: "discarded on close", After: 6}, {Name: "UNACCOUNTED", After: 6, Bad: true}} {
		l.Whole = 2 * counts[0]
		if losses != nil {
			l.Count = known(losses[i])
		} else {
			l.Count = new(int64)
		}
		f.Losses = append(f.Losses, l)
	}
	return f
}

func forest() *chart.Forest {
	f := &chart.Forest{
		About:      chart.About{Title: "f71a96e against 0941600", Caption: "paired, order balanced, 20 pairs", Source: dirty, Shape: single},
		BaseSource: source, Base: "base", Head: "head", HasTimes: true,
	}
	for i := range 4 {
		cell := fmt.Sprintf("payload=%d batch=1 fanout=%d", 256<<(2*i), i+1)
		f.Rows = append(f.Rows,
			chart.ForestRow{Cell: cell, Metric: "p50 EndToEnd", Change: contrast.Change{Ratio: 1.01 + 0.05*float64(i), Low: 0.98 + 0.05*float64(i), High: 1.05 + 0.05*float64(i)}, N: 20},
			chart.ForestRow{Cell: cell, Metric: "delivered bytes/s", Change: contrast.Change{HigherIsBetter: true, Ratio: 1.04 - 0.06*float64(i), Low: 0.99 - 0.06*float64(i), High: 1.08 - 0.06*float64(i)}, N: 20},
		)
	}
	slices.SortStableFunc(f.Rows, func(a, b chart.ForestRow) int { return strings.Compare(b.Metric, a.Metric) })
	f.Rows[7].Note = "new slow mode"
	f.Rows[3].Significant, f.Rows[3].Note = true, "worse"
	f.Rows[7].Significant = true
	return f
}

var (
	update = flag.Bool("update", false, "write the golden files anew; look at the pictures before you commit them")
	look   = flag.String("look", "", "directory to write every figure's PNG and SVG to, to be looked at")
)

func TestGolden(t *testing.T) {
	for name, f := range figures() {
		t.Run(name, func(t *testing.T) {
			formats := []chart.Format{chart.SVG, chart.SVG} // drawn twice, to check that the bytes are the same
			if *look != "" {
				formats = append(formats, chart.PNG)
			}
			out, err := chart.Render(f, formats...)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(out[0], out[1]) {
				t.Error("drawn twice, two results")
			}
			if *look != "" {
				for _, format := range []int{0, 2} {
					if err := os.WriteFile(filepath.Join(*look, name+"."+string(formats[format])), out[format], 0o644); err != nil {
						t.Fatal(err)
					}
				}
			}
			got, golden := normal(out[0]), filepath.Join("testdata", name+".svg")
			if *update {
				if err := os.WriteFile(golden, got, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), string(got)); diff != "" {
				t.Errorf("%s (-want +got; if the picture is right, go test -update):\n%s", golden, diff)
			}
		})
	}
}

var decimals = regexp.MustCompile(`-?\d+\.\d+`)

// normal rounds coordinates to a tenth of a point, because processors differ in the last digits.
func normal(svg []byte) []byte {
	return decimals.ReplaceAllFunc(svg, func(b []byte) []byte {
		v, err := strconv.ParseFloat(string(b), 64)
		if err != nil {
			return b
		}
		return strconv.AppendFloat(nil, math.Round(v*10)/10+0, 'f', -1, 64)
	})
}
