package table_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/table"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/displaytest"
	_ "felix/internal/testkit/hermetic"
)

var update = flag.Bool("update", false, "write the golden tables anew; look at them before they are committed")

// presets are numbers of publishers with names, as grids have them.
var presets = []struct {
	name string
	c    workload.Case
}{
	{"P1_hash", workload.Case{Publishers: 1}},
	{"P4_hash", workload.Case{Publishers: 4, Streams: 4, PubConns: 2, PubStreamsPerConn: 2}},
	{"P8_hash_1stream", workload.Case{Publishers: 8, PubConns: 4, PubStreamsPerConn: 2}},
	{"P8_rr", workload.Case{Publishers: 8, PubConns: 4, PubStreamsPerConn: 2, Sharding: workload.ShardingRR}},
}

// trials returns n trials of a case with small differences, which are the same in every run of the test.
func trials(n int, of func(workload.Case, float64, ...func(*runrecord.Record)) *runrecord.Record, c workload.Case, figure float64, edits ...func(*runrecord.Record)) []*runrecord.Record {
	var rs []*runrecord.Record
	for i := range n {
		rs = append(rs, of(c, figure*(1+0.01*float64((i*3)%5)), edits...))
	}
	return rs
}

// gridRecords returns records for a matrix with both kinds of cases, and the names that a grid gives them.
func gridRecords() (rs []*runrecord.Record, names map[string]string) {
	names = map[string]string{}
	for _, batch := range []int{1, 64} {
		for _, payload := range []int{0, 256, 4096} {
			for _, p := range presets {
				c := p.c
				c.Payload, c.Batch = payload, batch
				resolved, _ := c.Resolve()
				names[resolved.Key()] = fmt.Sprintf("payload=%d batch=%d preset=%s", payload, batch, p.name)
				if batch == 1 {
					rs = append(rs, trials(5, casetest.Latency, c, 180+float64(payload)/100+10*float64(c.Publishers))...)
				} else {
					rs = append(rs, trials(5, casetest.Record, c, 30+float64(payload)/8*(1+0.1*float64(c.Publishers)))...)
				}
			}
		}
	}
	return rs, names
}

// degenerate returns one case for each flaw that a case can have. Their payloads tell them apart.
func degenerate() []*runrecord.Record {
	at := func(payload int) workload.Case { return workload.Case{Payload: payload, Batch: 64} }
	noRates := func(r *runrecord.Record) { r.Rates, r.Latency = runrecord.Rates{}, runrecord.Latency{} }
	rs := trials(6, casetest.Record, at(64), 500)
	rs = append(rs, casetest.Record(at(100), 483.2))                                         // one trial
	rs = append(rs, trials(5, casetest.Record, at(101), 0)...)                               // a rate of 0
	rs = append(rs, trials(5, casetest.Record, at(102), 480, casetest.Invalid("lost 5"))...) // all invalid
	rs = append(rs, trials(5, casetest.Record, at(103), 480, noRates)...)                    // no figure at all
	rs = append(rs, trials(4, casetest.Record, at(104), 480)...)                             // one trial lacks the figure
	rs = append(rs, casetest.Record(at(104), 480, noRates))                                  //
	rs = append(rs, trials(5, casetest.Record, at(0), 32)...)                                // payload 0: messages
	rs = append(rs, trials(4, casetest.Record, at(105), 480)...)                             // a slow mode
	rs = append(rs, casetest.Record(at(105), 87))                                            //
	rs = append(rs, trials(3, casetest.Record, at(106), 480)...)                             // everything at once
	rs = append(rs, casetest.Record(at(106), 100, casetest.Noise("noisy"), casetest.Invalid("undersized: 3 MB"), func(r *runrecord.Record) { r.Host.Noise.Grade = "noisy" }))
	rs = append(rs, casetest.Record(at(106), 100, casetest.Noise("noisy")))
	rs = append(rs, casetest.Record(at(106), 480, func(r *runrecord.Record) { r.Valid, r.Error = false, to("timeout: no answer in 30 s") }))
	rs = append(rs, casetest.Record(at(106), 480, func(r *runrecord.Record) { r.Valid, r.Interrupted = false, true }))
	rs = append(rs, casetest.Record(at(106), 480, func(r *runrecord.Record) { r.SizeGrade = "capped" }))
	rs = append(rs, trials(5, casetest.Record, at(107), 12_345)...) // five figures of MB/s
	rs = append(rs, trials(5, casetest.Record, at(108), 0.00123)...)
	return rs
}

// latencies returns latency cases whose times need different units. It adds a probe with too few samples, and a case
// that shows queueing delay.
func latencies() []*runrecord.Record {
	var rs []*runrecord.Record
	for i, us := range []float64{2.5, 182, 45_000, 2_500_000} {
		rs = append(rs, trials(5, casetest.Latency, workload.Case{Payload: 64 << i}, us)...)
	}
	few := func(r *runrecord.Record) { r.Latency.EndToEnd.P99Ns = nil }
	rs = append(rs, trials(5, casetest.Latency, workload.Case{Payload: 1024}, 200, few)...)
	rs = append(rs, trials(5, casetest.Latency, workload.Case{Payload: 256, Rate: 5000}, 150)...)
	rs = append(rs, trials(5, casetest.Latency, workload.Case{Payload: 256, Acks: workload.AcksNone, Load: workload.LoadClosed}, 900)...)
	return rs
}

// builds returns several cases with the same case key, which differ in other ways.
func builds() []*runrecord.Record {
	var rs []*runrecord.Record
	for _, edit := range []func(*runrecord.Record){
		func(*runrecord.Record) {},
		func(r *runrecord.Record) {
			r.Build.Dirty, r.Build.TreeDigest, r.Build.BinarySHA256 = to(true), to("77aa00112233"), to("0123456789abcdef")
		},
		func(r *runrecord.Record) { r.Build = runrecord.Build{Go: "go1.26.8", Optimized: true} },
		func(r *runrecord.Record) { r.Env = map[string]string{"QUIC_GO_DISABLE_GSO": "true"} },
		func(r *runrecord.Record) { r.Perturbed = []string{"pprof cpu", "qlog"} },
		func(r *runrecord.Record) {
			r.Config.Broker = map[string]runrecord.Setting{"log_capacity": {Value: 7.0}}
		},
	} {
		rs = append(rs, trials(5, casetest.Record, casetest.Flood, 480, edit)...)
	}
	return rs
}

// wide returns cases with more factors, and longer levels, than fit on a line.
func wide() []*runrecord.Record {
	var rs []*runrecord.Record
	for i := range 4 {
		c := workload.Case{Payload: 4096, Batch: 1 << i, Fanout: 1 + i%3, Publishers: 8 - i, Load: workload.LoadFlood, Acks: workload.AcksNone,
			Streams: 1 + i/2, BrokerSet: map[string]string{"event_batch_max_bytes": fmt.Sprint(65536 * (1 + i%2)), "log_capacity": fmt.Sprint(1 + i/3)},
			TransportSet: map[string]string{"stream_recv_window": fmt.Sprint(16777216 / (1 + (i+1)%2))}}
		rs = append(rs, casetest.Record(c, 123_456.7, casetest.Noise("noisy"), func(r *runrecord.Record) { r.SizeGrade = "undersized" }), casetest.Record(c, 12.3),
			casetest.Record(c, 480, casetest.Invalid("x")), casetest.Record(c, 480, func(r *runrecord.Record) { r.Valid, r.Error = false, to("killed") }),
			casetest.Record(c, 480, func(r *runrecord.Record) { r.Rates = runrecord.Rates{} }))
	}
	rs[0].SizeGrade = "capped"
	return rs
}

// crowded returns cases with more figures than fit on a line even without factors, and levels that are longer than a line.
func crowded() []*runrecord.Record {
	troubled := func(r *runrecord.Record) { r.Counts.Lost, r.Counts.Duplicate = 123_456_789, 987_654_321 }
	dropping := func(r *runrecord.Record) {
		n := to(int64(100))
		r.Counts.Expected, r.Counts.Delivered = 1000, 600
		r.Counts.Dropped = runrecord.Dropped{Ingress: n, Subscriber: n, Writer: n, Client: n}
	}
	var rs []*runrecord.Record
	for _, fanout := range []int{1, 10} {
		shared := workload.Case{System: workload.SystemNATS, Fanout: fanout, GroupSize: 2, Rate: 2000}
		shared.SystemSet = map[string]string{"motd": strings.Repeat("long", 30)}
		rs = append(rs, trials(2, casetest.Latency, shared, 1234.5, troubled)...)
		overloaded := workload.Case{Overload: true, Policy: workload.PolicyProduction, Fanout: fanout, Burst: 25_600}
		rs = append(rs, trials(3, casetest.Latency, overloaded, 1234.5, dropping)...)
		rs = append(rs, casetest.Latency(overloaded, 100, casetest.Invalid("unaccounted")))
	}
	return append(rs, trials(5, casetest.Latency, workload.Case{Probe: workload.ProbeEchoRelay}, 100)...)
}

func TestTableGolden(t *testing.T) {
	grid, names := gridRecords()
	names["a key that no record has"] = "payload=65536 batch=64 preset=P1_hash"
	for _, tt := range []struct {
		name    string
		records []*runrecord.Record
		names   map[string]string
	}{
		{"grid", grid, nil},
		{"named", grid, names},
		{"degenerate", degenerate(), nil},
		{"latency", latencies(), nil},
		{"builds", builds(), nil},
		{"wide", wide(), nil},
		{"crowded", crowded(), nil},
		{"single", trials(3, casetest.Record, casetest.Flood, 480, func(r *runrecord.Record) { r.Build.Dirty = to(true) }), nil},
		{"empty", nil, nil},
	} {
		for ext, format := range map[string]display.Format{"txt": display.Text, "md": display.Markdown} {
			var got bytes.Buffer
			if err := (table.Table{Cases: bycase.Group(tt.records), Format: format, Names: tt.names}).Write(&got); err != nil {
				t.Fatal(err)
			}
			golden(t, tt.name+"."+ext, got.Bytes())
			if format != display.Text {
				continue
			}
			for _, line := range strings.Split(got.String(), "\n") {
				if n := utf8.RuneCountInString(line); n > display.Columns {
					t.Errorf("%s: a line of %d: %s", tt.name, n, line)
				}
				if strings.TrimRight(line, " ") != line {
					t.Errorf("%s: spaces at the end of %q", tt.name, line)
				}
			}
			if bytes.Contains(got.Bytes(), []byte("NaN")) || bytes.Contains(got.Bytes(), []byte("Inf")) {
				t.Errorf("%s: a number that is none", tt.name)
			}
			displaytest.WantFit(t, 80, func() string {
				var narrow strings.Builder
				if err := (table.Table{Cases: bycase.Group(tt.records), Names: tt.names}).Write(&narrow); err != nil {
					t.Fatal(err)
				}
				return narrow.String()
			})
		}
	}
}

func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.MkdirAll("testdata", 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs; -update writes it anew.\ngot:\n%s\nwant:\n%s", path, got, want)
	}
}

// full fails every write, like a full disk.
type full struct{}

var errFull = errors.New("no space left")

func (full) Write([]byte) (int, error) { return 0, errFull }

func TestTableWriteError(t *testing.T) {
	for _, records := range [][]*runrecord.Record{nil, casetest.Floods(480)} {
		if err := (table.Table{Cases: bycase.Group(records)}).Write(full{}); !errors.Is(err, errFull) {
			t.Errorf("%d records: %v, want the error of the writer", len(records), err)
		}
	}
}

// A table of several systems must tell what each costs and loses. Losses of invalid trials count too.
func TestTableOfSystems(t *testing.T) {
	uses := func(mb int64) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.Processes = append(r.Processes, runrecord.Process{Name: "broker", MaxRSSBytes: to(mb * 1e6)})
		}
	}
	loses := func(n int64) func(*runrecord.Record) {
		return func(r *runrecord.Record) { r.Counts.Lost = n }
	}
	redis, nats, mqtt := workload.Case{System: workload.SystemRedis}, workload.Case{System: workload.SystemNATS}, workload.Case{System: workload.SystemMQTT}
	all := []*runrecord.Record{
		casetest.Latency(workload.Case{}, 100, uses(34)),
		casetest.Latency(redis, 100, uses(11)), casetest.Latency(redis, 100, uses(13)), casetest.Latency(redis, 100, uses(60), loses(77), casetest.Invalid("lost: 77")),
		casetest.Latency(mqtt, 100, casetest.Invalid("no result"), func(r *runrecord.Record) { r.Error = to("no mosquitto") }),
		casetest.Latency(nats, 100), casetest.Latency(nats, 100, casetest.Invalid("cut short"), func(r *runrecord.Record) { r.Counts.ExpectedUnknown = true }),
	}
	var b strings.Builder
	if err := (table.Table{Cases: bycase.Group(all)}).Write(&b); err != nil {
		t.Fatal(err)
	}
	want := map[string][]string{"felix": {"34", "0"}, "redis": {"12", "77"}, "nats": {"-", "?"}, "mqtt": {"-", "-"}}
	var heads []string
	for line := range strings.Lines(b.String()) {
		words := strings.Fields(strings.ReplaceAll(line, "broker MB", "broker_MB"))
		if len(words) > 0 && words[0] == "system" {
			heads = words
		}
		if len(words) == 0 || want[words[0]] == nil {
			continue
		}
		if !strings.Contains(strings.Join(words, " "), strings.Join(want[words[0]], " ")) {
			t.Errorf("%s: %s, want memory and losses %q", words[0], line, want[words[0]])
		}
		delete(want, words[0])
	}
	if !strings.Contains(strings.Join(heads, " "), "broker_MB lost") || len(want) > 0 {
		t.Errorf("no row of %v, or no column for the memory:\n%s", want, &b)
	}
}

func TestFaultsHaveTheirOwnSection(t *testing.T) {
	killed := workload.Case{Fault: workload.Fault{At: time.Second}}
	struck := func(r *runrecord.Record) {
		r.Fault = &runrecord.Fault{DeliveryStop: &runrecord.Stop{Ns: 750e6}, PublishStop: &runrecord.Stop{Ns: 620e6}, MayLose: true}
		r.Counts.Lost = 21
	}
	all := []*runrecord.Record{
		casetest.Latency(workload.Case{}, 100), casetest.Latency(killed, 333, struck), casetest.Latency(killed, 333, struck),
	}
	var b strings.Builder
	if err := (table.Table{Cases: bycase.Group(all)}).Write(&b); err != nil {
		t.Fatal(err)
	}
	conclusion, sections, _ := strings.Cut(b.String(), "\n\n")
	if !strings.Contains(conclusion, "lost: 42 deliveries") {
		t.Errorf("the conclusion lacks the losses:\n%s", conclusion)
	}
	latencies, faults, _ := strings.Cut(sections, "fault: how long")
	for _, want := range []string{"delivery-stop", "750.0 ms", "publish-stop", "620.0 ms", " 42 "} {
		if !strings.Contains(faults, want) || strings.Contains(latencies, want) || strings.Contains(b.String(), "333") {
			t.Fatalf("want %q in the section of faults alone, and no latency of theirs:\n%s", want, &b)
		}
	}
}

// Promises are long. In a table they must not push out the names of the cases.
func TestLongPromisesBecomeLetters(t *testing.T) {
	var all []*runrecord.Record
	for _, system := range []workload.System{workload.SystemFelix, workload.SystemRedis} {
		for _, c := range []workload.Case{{System: system, Fanout: 10}, {System: system, Payload: 1024, Rate: 2000}} {
			all = append(all, casetest.Latency(c, 100, func(r *runrecord.Record) {
				r.Promise = &runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowBlocks}
				if system == workload.SystemRedis && c.Rate > 0 {
					r.Promise.Ack = runrecord.AckStored
				}
			}))
		}
	}
	var b strings.Builder
	if err := (table.Table{Cases: bycase.Group(all)}).Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"guarantee A: ack received, slow readers: publishers wait", "guarantee B: ack stored, slow readers: publishers wait", "system", "fanout"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the table has no %q:\n%s", want, &b)
		}
	}
}

func TestTableOfCeilings(t *testing.T) {
	relay := workload.Case{Probe: workload.ProbeRelay, Payload: 4096, Batch: 64}
	cs := bycase.Group([]*runrecord.Record{casetest.Record(casetest.Flood, 126), casetest.Record(relay, 200)})
	var b bytes.Buffer
	if err := (table.Table{Cases: cs}).Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"of relay", "63%", "ceiling", "relay probe of the same shape"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, b.String())
		}
	}
	b.Reset()
	if err := (table.Table{Cases: cs[:1]}).Write(&b); err != nil || strings.Contains(b.String(), "relay") {
		t.Errorf("a table without probes speaks of one (%v):\n%s", err, b.String())
	}
}

func to[T any](v T) *T { return &v }

func TestProvisosStandInTheFirstLineAndTheRow(t *testing.T) {
	trials := casetest.Floods(480, 481, 482, 483, 484)
	for _, r := range trials {
		casetest.DropTenth(r)
	}
	var b strings.Builder
	if err := (table.Table{Cases: bycase.Group(trials)}).Write(&b); err != nil {
		t.Fatal(err)
	}
	first, rest, _ := strings.Cut(b.String(), "\n")
	if !strings.HasSuffix(first, "(10.0 % dropped)") || !strings.Contains(strings.Join(strings.Fields(rest), " "), " 10.0 % dropped") {
		t.Errorf("the drops are hidden:\n%s", &b)
	}
}

func TestTableLeavesOutWhatDoesNotApply(t *testing.T) {
	r := casetest.Latency(workload.Case{System: workload.SystemNATS}, 100)
	r.Build.Commit, r.Build.QuicGo = nil, to("v0.67.0")
	var b strings.Builder
	if err := (table.Table{Cases: bycase.Group([]*runrecord.Record{r})}).Write(&b); err != nil {
		t.Fatal(err)
	}
	if got := b.String(); !strings.Contains(got, "measured:") || strings.Contains(got, "commit") || strings.Contains(got, "quic-go") {
		t.Errorf("want the circumstances without commit and quic-go:\n%s", got)
	}
}
