package series

import (
	"regexp"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/latencydemo/internal/summary"
)

// The promise of another system once stood only beside the figure of a single run.
func TestPromiseBesideTheMedian(t *testing.T) {
	r := &runrecord.Record{Valid: true, Promise: &runrecord.Promise{Ack: runrecord.AckStored}}
	r.Case.Case, _ = workload.Case{System: workload.SystemJetStream, Payload: 256}.Resolve()
	r.Latency = runrecord.Latency{Kind: workload.KindLatency, EndToEnd: &runrecord.Distribution{P50Ns: new(int64(120_000))}}
	var out strings.Builder
	printStatistics(&out, []*runrecord.Record{r}, false)
	if n := strings.Count(out.String(), "jetstream: ack stored"); n != 1 {
		t.Errorf("%d promises, want one beside the median:\n%s", n, &out)
	}
}

func flood(t *testing.T, payload int) workload.Case {
	t.Helper()
	c, err := workload.Case{Payload: payload, Batch: 64}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func rateTrial(c workload.Case, mbPerSec float64) *runrecord.Record {
	bytes := mbPerSec * 1e6
	msgs := bytes / float64(c.MessageBytes())
	r := &runrecord.Record{Valid: true, SizeGrade: "sized", Case: runrecord.Case{Case: c}}
	r.Rates.DeliveredBytesPerSec, r.Rates.DeliveredMsgsPerSec = &bytes, &msgs
	return r
}

func latencyTrial(c workload.Case, p50, p99 int64) *runrecord.Record {
	r := &runrecord.Record{Valid: true, SizeGrade: "n/a", Case: runrecord.Case{Case: c}}
	r.Latency.Kind = c.LatencyKind()
	d := &runrecord.Distribution{N: 1000, P50Ns: &p50}
	if p99 > 0 {
		d.P99Ns = &p99
	}
	r.Latency.EndToEnd = d
	return r
}

func TestPrintStatistics(t *testing.T) {
	big := flood(t, 4096)
	stamps := flood(t, 0)
	single, err := workload.Case{Payload: 256}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	rates := func(c workload.Case, mb ...float64) (out []*runrecord.Record) {
		for _, v := range mb {
			out = append(out, rateTrial(c, v))
		}
		return out
	}
	bad := rateTrial(big, 9000)
	bad.Valid = false
	warned := func(code finding.Code, text string) *runrecord.Record {
		r := rateTrial(big, 100)
		r.Warn(code.Warning("%s", text))
		return r
	}
	for _, tt := range []struct {
		name   string
		trials []*runrecord.Record
		want   []string // regular expressions, each of a line
		not    string
	}{
		{
			"steady rates", rates(big, 103, 99, 101, 98, 102, 100, 104),
			[]string{
				`^valid       101.0 MB/s   delivered, median of 7 trials, 95 % interval \[98.0, 104.0\]$`,
				`^delivered   median 101.0 MB/s  \[98.0, 104.0\] n=7 \(interval; confidence 98.4 %\)   slowest 98.0$`,
				`^spread      p90/p10 = 1.05  n=7$`,
				`^slow modes  0 of 7 trials: 0 %  \[0, 41\] at 95 %`,
				`^drift       none found \(Spearman's rho \+0.21, p=0.6\d\d, n=7\)$`,
			}, "later trials",
		},
		{
			"rates that fall", rates(big, 110, 108, 104, 103, 99, 95),
			[]string{`^drift       later trials were SLOWER \(Spearman's rho -1.00, p=0.003, n=6\)$`}, "",
		},
		{
			"rates that rise", rates(big, 95, 99, 103, 104, 108, 110),
			[]string{`^drift       later trials were FASTER`}, "",
		},
		{
			"a slow mode that the median hides", rates(big, 100, 101, 30, 102, 100),
			[]string{`^delivered   median 100.0 MB/s .* slowest 30.0$`, `^slow modes  1 of 5 trials: 20 %  \[1, 72\]`}, "",
		},
		{
			"failed and invalid trials are left out", append(rates(big, 100, 100), &runrecord.Record{}, bad),
			[]string{`^INVALID     2 of 4 trials, which are left out of the figures$`, `^delivered   median 100.0 MB/s  \[100.0, 100.0\] n=2 \(range`, `^drift       unknown: fewer than two different`}, "9000",
		},
		{
			"one trial", rates(big, 100),
			[]string{`^valid       100.0 MB/s   delivered, n=1: one trial has no interval$`}, "median",
		},
		{
			"stamps alone are counted in messages", rates(stamps, 32, 32),
			[]string{`^delivered   median 1000k msg/s`}, "MB/s",
		},
		{
			"latencies that rise", []*runrecord.Record{
				latencyTrial(single, 100_000, 900_000), latencyTrial(single, 110_000, 0), latencyTrial(single, 120_000, 1_000_000),
				latencyTrial(single, 130_000, 0), latencyTrial(single, 400_000, 0)},
			[]string{
				`^p50         median 120.0 us  \[82.8, 417.2\] n=5 .* slowest 400.0$`, `^p99         median 950.0 us .* n=2`,
				`^slow modes  1 of 5 trials: 20 % .* more than 1.5 x slower than the fastest tenth\)$`, `^drift       later trials were SLOWER`,
			}, "",
		},
		{
			"warnings with the same code are one",
			[]*runrecord.Record{warned(finding.CodeLongDrain, "late by 1.5 s"), warned(finding.CodeLongDrain, "late by 12 s"), warned(finding.CodePauses, "odd")},
			[]string{`^warning     late by 1.5 s \(2 of 3 trials\)$`, `^warning     odd \(1 of 3 trials\)$`}, "12 s",
		},
		{"nothing", nil, []string{`^$`}, "delivered"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var b strings.Builder
			printStatistics(&b, tt.trials, true)
			for _, want := range tt.want {
				if !regexp.MustCompile("(?m)" + want).MatchString(b.String()) {
					t.Errorf("no line matches %q:\n%s", want, b.String())
				}
			}
			if tt.not != "" && strings.Contains(b.String(), tt.not) {
				t.Errorf("says %q:\n%s", tt.not, b.String())
			}
			if strings.Contains(b.String(), "NaN") {
				t.Errorf("NaN is no figure:\n%s", b.String())
			}
		})
	}
}

func TestPrintTrial(t *testing.T) {
	c := flood(t, 4096)
	others, steal := 0.12, 0.01
	noisy := rateTrial(c, 483.2)
	noisy.Host.Noise = &runrecord.Noise{Grade: "noisy", OthersCPU: &others, Steal: &steal}
	noisy.Perturbed = []string{"pprof"}
	lost := rateTrial(c, 10)
	lost.Valid, lost.Reasons, lost.SizeGrade = false, []string{"lost 3 messages"}, "undersized"
	empty := &runrecord.Record{Case: runrecord.Case{Case: c}, Interrupted: true, Reasons: []string{"interrupted"}, SizeGrade: "n/a"}
	for _, tt := range []struct {
		name string
		r    *runrecord.Record
		want string
	}{
		{"noisy and perturbed", noisy, "trial 3       483.2 MB/s    118.0k msg/s   noisy (others 12 %, steal 1 %)   perturbed by pprof\n"},
		{"invalid", lost, "trial 3        10.0 MB/s      2441 msg/s   INVALID\n            INVALID RUN lost 3 messages\n"},
		{"interrupted before a delivery", empty, "trial 3     delivered n/a   INTERRUPTED\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var b strings.Builder
			summary.PrintTrial(&b, "trial 3    ", tt.r, false)
			if b.String() != tt.want {
				t.Errorf("got  %q\nwant %q", b.String(), tt.want)
			}
		})
	}
}

func TestFirstLineOfASeriesHasWhatItsFigureLeavesOut(t *testing.T) {
	var b strings.Builder
	printStatistics(&b, []*runrecord.Record{
		casetest.Record(casetest.Flood, 480, casetest.DropTenth), casetest.Record(casetest.Flood, 480, casetest.Invalid("crash")),
	}, false)
	if first, _, _ := strings.Cut(b.String(), "\n"); !strings.Contains(first, "100 of 1000 DROPPED (10.0 %); without 1 invalid trial") {
		t.Errorf("the first line hides something:\n%s", &b)
	}
}
