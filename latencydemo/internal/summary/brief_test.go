package summary

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/testkit/casetest"
)

// referenceRecords returns the records of a real latency run and a real throughput run.
func referenceRecords(t *testing.T) []*runrecord.Record {
	t.Helper()
	return readRecords(t, "testdata/reference.jsonl")
}

func readRecords(t *testing.T, file string) []*runrecord.Record {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var all []*runrecord.Record
	err = store.Read(f, f.Name(), func(r *runrecord.Record) error { all = append(all, r); return nil },
		func(e *store.SyntaxError) { t.Error(e) })
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// The first line has the verdict and the figure that the case is about. However much went wrong, the summary fits a screen
// of 100 columns.
func TestBriefSummary(t *testing.T) {
	latency, flood := 0, 1
	for _, tt := range []struct {
		name  string
		of    int
		edit  func(*runrecord.Record)
		first string
		has   []string
		not   []string
	}{
		{
			"latency", latency, func(*runrecord.Record) {}, "valid       212 us   median latency of 10000 messages",
			[]string{"█", "stages      network out 60 %", "p99 884 us", "\nnetwork     ", "\npublished   5372 msg/s "}, []string{"unaccounted", "ledger", "flow", "waited", "NOT per-message"},
		},
		{
			"own delays", latency, casetest.ObscureP99,
			"valid       212 us   median latency of 10000 messages; 50.0 ms of p99 may be from our clients", nil, nil,
		},
		{
			"throughput", flood, func(*runrecord.Record) {}, "valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber",
			[]string{"over time   ▆", "NOT per-message latency", " x the send window of 64MiB; 0 of 90304 deliveries unaccounted\n"}, []string{"waited"},
		},
		{
			"alone", flood, func(r *runrecord.Record) {
				r.Case.Fanout, r.Case.NoSubscribers, r.Case.Acks = 0, true, workload.AcksPerBatch
				r.Counts.FinalRead = &runrecord.FinalRead{Stored: r.Counts.Expected}
			},
			"valid       181.2 MB/s   44.2k msg/s acked, without subscribers", []string{"the server holds 90304 of 90304 acked"}, []string{"unchecked"},
		},
		{
			"small", flood, func(r *runrecord.Record) {
				r.Valid, r.Reasons = false, []string{"undersized: too short", "b", "c", "d", "e"}
			},
			"INVALID RUN undersized: too short", []string{"and 2 more reasons", "do not use  178.0 MB/s"}, []string{"valid  "},
		},
		{
			"burst with drops", latency, func(r *runrecord.Record) {
				r.Case.Burst, r.Counts.Expected, r.Counts.Delivered, r.Counts.Lost = 400, 400, 300, 100
				r.Counts.Dropped.Writer = new(int64(100))
			},
			"valid       300 of 400   deliveries of a burst arrived", []string{"100 dropped: 100 at the writer (6)"}, nil,
		},
		{
			"refusals under overload", latency, func(r *runrecord.Record) {
				r.Counts.Published, r.Counts.Refused = 40000, map[string]int64{"full": 30000}
			},
			"valid       212 us   30000 of 40000 REFUSED (75.0 %); median latency of 10000 messages", nil, nil,
		},
		{
			"delivery collapses under overload", latency, func(r *runrecord.Record) {
				r.Case.Load, r.Case.Rate, r.Case.Overload, r.Rates.DeliveredMsgsPerSec = workload.LoadOpen, 2000, true, new(4.0)
				r.Warn(finding.CodeRateNotSustained.Warning("the backlog kept growing"))
			},
			"valid       212 us   subscribers FELL BEHIND; median latency of 10000 messages",
			[]string{"\ndelivered   4 msg/s ", "the load asks for 2000 msg/s"}, nil,
		},
		{
			"perturbed", latency, func(r *runrecord.Record) { r.Perturbed = []string{"pprof cpu"} },
			"valid       212 us   perturbed; median latency of 10000 messages", []string{"\nperturbed   by pprof cpu: do not compare"}, nil,
		},
		{
			"too few messages", latency, func(r *runrecord.Record) { r.Latency.EndToEnd.P50Ns, r.Counts.Delivered = nil, 3 },
			"valid       no median   of only 3 deliveries", nil, nil,
		},
		{
			"nothing", latency, func(r *runrecord.Record) {
				*r = runrecord.Record{Case: r.Case, Reasons: []string{"nothing was measured"}}
			},
			"INVALID RUN nothing was measured", nil, []string{"latency", "stages", "do not use"},
		},
		{
			"the reason for a caveat comes late", flood, func(r *runrecord.Record) {
				r.Tenants = make([]runrecord.Tenant, 30)
				r.Warn(finding.CodeUnsteadyFlow.Warning("the rate has halved"))
			},
			"valid       178.0 MB/s   unsteady; 43.5k msg/s delivered to 1 subscriber",
			[]string{"the rate has halved", "\nnetwork ", "\nsize ", "\ncase ", "more lines"}, []string{"\ncost "},
		},
		{
			"a send window of which the one stream gets a quarter", flood, func(r *runrecord.Record) {
				r.Case.SendWindow, r.Rates.SendWindowBytes, r.Rates.RunBytes = 256<<20, 64<<20, 512<<20
			},
			"valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber", []string{"536.9 MB published, 2.0 x the send window of 256MiB;"}, nil,
		},
		{
			"a drain that is faster than the load", flood, func(r *runrecord.Record) {
				r.Intervals = nil
				for i, published := range []int64{9, 9, 9, 9, 1, 0} {
					delivered := []int64{100e6, 180e6, 170e6, 175e6, 300e6, 422e6}[i]
					r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: int64(i+1) * 1e9, Published: published, DeliveredBytes: delivered})
				}
			},
			"valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber", []string{"up to 180.0 MB/s, in 4"}, nil,
		},
		{
			"deliveries that nobody waited for", flood, func(r *runrecord.Record) { r.Counts.NotAwaited = 5 },
			"valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber", []string{"send window"}, []string{"unaccounted"},
		},
		{
			"everything at once", latency, func(r *runrecord.Record) {
				for i := range 30 {
					r.Tenants = append(r.Tenants, runrecord.Tenant{Name: fmt.Sprint("tenant-", i)})
					r.Warnings = append(r.Warnings, strings.Repeat("a long warning ", 20))
				}
				r.Case.Load, r.Case.Tenants = workload.LoadOpen, []workload.Tenant{{}, {}}
			},
			"valid       212 us   median latency of 10000 messages", []string{"more lines: -v shows everything"}, nil,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := referenceRecords(t)[tt.of]
			tt.edit(r)
			var b strings.Builder
			Print(&b, r, false)
			text := b.String()
			if first, _, _ := strings.Cut(text, "\n"); first != tt.first {
				t.Errorf("first line %q, want %q", first, tt.first)
			}
			for _, want := range tt.has {
				if !strings.Contains(text, want) {
					t.Errorf("no %q", want)
				}
			}
			for _, not := range tt.not {
				if strings.Contains(text, not) {
					t.Errorf("has %q", not)
				}
			}
			lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
			for _, line := range lines {
				if n := utf8.RuneCountInString(line); n > 100 {
					t.Errorf("a line of %d characters: %s", n, line)
				}
			}
			if len(lines) > MaxLines {
				t.Errorf("%d lines, want at most %d", len(lines), MaxLines)
			}
			if t.Failed() {
				t.Log("\n" + text)
			}
		})
	}
}

// Under a quota, Kafka delivered 1,098 of 1,500 messages a second, and that rate was said to be set by the load.
func TestMissedRateIsNotSetByTheLoad(t *testing.T) {
	for code, want := range map[finding.Code]bool{
		finding.CodeNoise: true, finding.CodeRateNotSustained: false, finding.CodeRateNotAchieved: false, finding.CodeLongDrain: false,
	} {
		r := &runrecord.Record{SizeGrade: string(runsize.GradeNone)}
		r.Warn(code.Warning("found"))
		if got := rateCaveat(r); strings.Contains(got, "set by the load") != want {
			t.Errorf("%v: %q", code, got)
		}
	}
}

// Whatever its kind, a run with everything to say fits a screen, and keeps its verdict, its limit and its warning.
func TestEveryKindFitsAScreen(t *testing.T) {
	for _, c := range []workload.Case{
		{}, {Batch: 64}, {Rate: 100, Ramp: workload.Ramp(time.Second)}, {Reply: true}, {IdleConns: 10}, {Churn: 10}, {Burst: 100},
	} {
		r := referenceRecords(t)[0]
		c.Payload = 256
		r.Case.Case, _ = c.Resolve()
		r.Tenants, r.Drift = make([]runrecord.Tenant, 30), make([]runrecord.Drift, 30)
		r.Episodes, r.EpisodeTotals = make([]runrecord.Episode, 9), &runrecord.EpisodeTotals{Count: 9}
		r.Warn(finding.CodeNagle.Warning("the one warning"))
		var b strings.Builder
		PrintWith(&b, r, false, Extras{Limits: func(p *display.Page) { p.Line("LIMIT", "broken") }})
		labels := regexp.MustCompile(`(?m)^(valid|LIMIT|warning|case) `).FindAllString(b.String(), -1)
		if diff := cmp.Diff([]string{"valid ", "LIMIT ", "warning ", "case "}, labels); diff != "" || strings.Count(b.String(), "\n") > MaxLines {
			t.Errorf("%s (-want +got):\n%s\n%s", r.Case.Case.Key(), diff, &b)
		}
	}
}

// One noisy moment filled the first line, a warning, the episodes and the line about the machine.
func TestADisturbanceIsToldOnce(t *testing.T) {
	light := func(r *runrecord.Record) { r.Host.Noise = noiseOf("noisy", 0.09, 0) }
	heavy := func(r *runrecord.Record) { r.Host.Noise = noiseOf("contaminated", 0.4, 0) }
	late := func(r *runrecord.Record) {
		casetest.ObscureP99(r)
		r.Warn(finding.CodeOwnDelays.Warning("the bench was late"))
	}
	onlyAcks := func(r *runrecord.Record) { r.OwnDelays = &runrecord.OwnDelays{AckRTT: r.OwnDelays.EndToEnd} }
	others := func(r *runrecord.Record) { r.Bottleneck = &runrecord.Bottleneck{Code: runrecord.BottleneckOthers} }
	pause := func(r *runrecord.Record) { r.Warn(finding.CodePauses.Warning("2 pauses")) }
	episode := func(cause runrecord.EpisodeCause) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.Episodes = append(r.Episodes, runrecord.Episode{Cause: cause})
			r.EpisodeTotals = &runrecord.EpisodeTotals{Count: len(r.Episodes)}
		}
	}
	machine, server := episode(runrecord.EpisodeMachine), episode(runrecord.EpisodeServerStopped)
	for _, tt := range []struct {
		edits []func(*runrecord.Record)
		want  []string
	}{
		{[]func(*runrecord.Record){light}, []string{"noisy: other programs used 9 %"}},
		{[]func(*runrecord.Record){late, onlyAcks}, nil},
		{[]func(*runrecord.Record){light, pause, machine}, []string{"slow period"}},
		{[]func(*runrecord.Record){light, pause, machine, late}, []string{"from our clients"}},
		{[]func(*runrecord.Record){heavy, pause, machine, late, others}, []string{"NOISY"}},
		{[]func(*runrecord.Record){heavy, machine, server}, []string{"NOISY", "slow period", "server stopped"}},
	} {
		r := referenceRecords(t)[0]
		for _, edit := range tt.edits {
			edit(r)
		}
		told := regexp.MustCompile(`NOISY|noisy: .* %|from our clients|own delays|pauses|slow period|server stopped|bottleneck`)
		if diff := cmp.Diff(tt.want, told.FindAllString(printed(r, false), -1)); diff != "" {
			t.Errorf("(-want +got):\n%s\n%s", diff, printed(r, false))
		}
	}
}
