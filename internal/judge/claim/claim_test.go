package claim_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/claim"
	"felix/internal/judge/gate"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func to[T any](v T) *T { return &v }

// trial returns a valid record with a rate in MB/s, a p50 in microseconds and a p99 of three times as much.
func trial(c workload.Case, id string, rate, p50 float64) *runrecord.Record {
	c, err := c.Resolve()
	if err != nil {
		panic(err)
	}
	return &runrecord.Record{
		Schema: runrecord.Schema, RunID: id, StartedAt: noon, Kind: c.Kind(), Valid: true,
		Case:    runrecord.Case{Key: c.Key(), Case: c, MaxDeliveries: workload.DefaultMaxDeliveries},
		Command: []string{"--against"}, Host: runrecord.Host{Fingerprint: "f", Facts: []byte("{}")},
		Rates:   runrecord.Rates{DeliveredBytesPerSec: to(rate * 1e6)},
		Latency: runrecord.Latency{EndToEnd: &runrecord.Distribution{P50Ns: to(int64(p50 * 1e3)), P99Ns: to(int64(3e3 * p50))}},
	}
}

var (
	single  = workload.Case{Payload: 256}
	batches = workload.Case{Payload: 4096, Batch: 64}
)

// against returns the records of latencydemo --against. The case takes share times half the round trip of its probe, and
// has share times its rate.
func against(c workload.Case, probe workload.Probe, pairs int, share float64) []*runrecord.Record {
	var all []*runrecord.Record
	p := c
	p.Probe = probe
	way := 1.0
	if probe.Echo() {
		way = 2
	}
	for i := 1; i <= pairs; i++ {
		drift := 1 + float64(i)/10
		wobble := 1 + 0.01*float64(i%3-1)
		kase, base := trial(c, fmt.Sprintf("c%d", i), 300*share*wobble/drift, 100*share*wobble*drift), trial(p, fmt.Sprintf("p%d", i), 300/drift, way*100*drift)
		kase.Pair, base.Pair = to(i), to(i)
		all = append(all, base, kase)
	}
	return all
}

func claimed(t *testing.T, records []*runrecord.Record, x *gate.Experiment, choice claim.Choice) *claim.Claim {
	t.Helper()
	c, err := claim.New(records, x, choice)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAgainstProbe(t *testing.T) {
	records := against(single, workload.ProbeEchoRelay, 12, 0.8)
	records[4].Valid = false
	c := claimed(t, records, nil, claim.Choice{})
	if c.Metric != runrecord.P50 || c.N != 11 || math.Abs(*c.Ratio-0.8) > 0.01 || !(c.Interval[0] <= 0.8 && c.Interval[1] >= 0.8) {
		t.Errorf("a delivery in 0.8 of half the round trip: %s", c)
	}
	if c.Head.Name != "case" || c.Base.Name != "echo-relay" || math.Abs(c.Head.Median/c.Base.Median-0.8) > 0.02 {
		t.Errorf("medians: %s", c)
	}
	if c := claimed(t, records, nil, claim.Choice{Metric: runrecord.P99}); !strings.Contains(c.String(), ": p99 case / echo-relay 0.800 [") {
		t.Errorf("p99: %s", c)
	}
}

// arms returns a session of matrix ab with two cases and three arms. The arm fix is a quarter faster than the others.
func arms() ([]*runrecord.Record, *gate.Experiment) {
	x := &gate.Experiment{ArmFactors: []string{"broker.pub_queue_depth"}}
	var all []*runrecord.Record
	for _, name := range []string{"before", "fix", "reverted"} {
		grid := &grid.Grid{}
		for _, fanout := range []int{1, 10} {
			c := batches
			c.Fanout = fanout
			rate := 100.0
			if name == "fix" {
				rate, c.BrokerSet = 125, map[string]string{"pub_queue_depth": "8"}
			}
			c, err := c.Resolve()
			if err != nil {
				panic(err)
			}
			grid.Cells = append(grid.Cells, workload.PlannedCase{Case: c, Sizes: workload.Sizes{TraceEvery: to(int64(0))}})
			for pair := range 10 {
				r := trial(c, fmt.Sprintf("%s %d %d", name, fanout, pair), rate, 1)
				r.Arm, r.Pair = to(name), to(pair)
				all = append(all, r)
			}
		}
		x.Arms = append(x.Arms, gate.Arm{Name: name, Grid: grid})
	}
	return all, x
}

// The words of one case can all be words of another. Then only the whole key tells them apart.
func TestChosenByItsKey(t *testing.T) {
	long := single
	long.Topology = workload.TopologySplit
	short := trial(single, "short", 1, 100)
	records := []*runrecord.Record{short, trial(long, "long", 1, 200)}
	if c := claimed(t, records, nil, claim.Choice{Words: []string{short.Case.Key}}); c.Head.Runs[0] != "short" {
		t.Errorf("run %s, want the one with this key", c.Head.Runs[0])
	}
}

func TestBetweenArms(t *testing.T) {
	records, x := arms()
	c := claimed(t, records, x, claim.Choice{Words: []string{"fanout=10"}, Arms: "fix/before"})
	if math.Abs(*c.Ratio-1.25) > 1e-9 || c.N != 9 || c.Head.Case.BrokerSet["pub_queue_depth"] != "8" || c.Base.Case.BrokerSet != nil {
		t.Errorf("fix against before, without the discarded pair: %s, settings %v", c, c.Head.Case.BrokerSet)
	}
	if c.Head.Sizes.TraceEvery == nil {
		t.Error("the sizes of the grid are gone")
	}
	for _, tt := range []struct {
		choice claim.Choice
		want   string
	}{
		{claim.Choice{}, "arms head/base: want two of before, fix, reverted"},
		{claim.Choice{Arms: "fix/fix"}, "want two of"},
		{claim.Choice{Arms: "fix/before"}, "2 cases match, want one of:\n  payload=4096 batch=64 fanout=1 "},
		{claim.Choice{Arms: "fix/before", Words: []string{"fanout=1,10", "payload=4KiB", "streams=1"}}, "2 cases match"},
		{claim.Choice{Arms: "fix/before", Words: []string{"fanout=3"}}, "0 cases match"},
		{claim.Choice{Arms: "fix/before", Words: []string{"fanout=1"}, Metric: runrecord.P90}, "no trial has a value of p90_ns"},
	} {
		if _, err := claim.New(records, x, tt.choice); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: %v, want %q", tt.choice, err, tt.want)
		}
	}
}

// A claim must keep the warning of its comparison. And reproducing it must not measure the stock server in place of a user's own.
func TestOtherSystems(t *testing.T) {
	records, x := arms()
	for _, r := range records {
		r.Case.System, r.Promise = workload.SystemJetStream, &runrecord.Promise{Ack: runrecord.AckSynced}
		if *r.Arm == "fix" {
			r.Promise.Ack = runrecord.AckStored
		}
	}
	choice := claim.Choice{Words: []string{"fanout=10"}, Arms: "fix/before"}
	if c := claimed(t, records, x, choice); !strings.Contains(c.String(), "UNEQUAL guarantees: before guarantees: ack synced") {
		t.Errorf("no warning in %s", c)
	}
	x.Arms[0].Serve = "./server --port {port}"
	if _, err := claim.New(records, x, choice); err == nil || !strings.Contains(err.Error(), "another repository") {
		t.Errorf("a claim about a server of another repository: %v, want it refused", err)
	}
}

func TestSingleRuns(t *testing.T) {
	var records []*runrecord.Record
	for i := range 7 {
		records = append(records, trial(single, fmt.Sprint(i), 1, float64(100+i)))
	}
	if c := claimed(t, records, nil, claim.Choice{}); c.Figure() != "103.0 us [100.0, 106.0] n=7" || c.Base != nil || c.Ratio != nil {
		t.Errorf("%s", c)
	}
	if c := claimed(t, records[:1], nil, claim.Choice{}); c.Figure() != "100.0 us n=1" {
		t.Errorf("%s", c)
	}
}

func TestRefused(t *testing.T) {
	pairs := against(batches, workload.ProbeRelay, 8, 1)
	file := against(batches, workload.ProbeRelay, 8, 1)
	file[1].Config.Broker = map[string]runrecord.Setting{"pub_queue_depth": {Value: 8, From: "yaml my.yml:3"}}
	other := trial(single, "b", 1, 100)
	other.Build.TreeDigest = to("changed")
	noProbe := against(batches, workload.ProbeRelay, 8, 1)
	for _, r := range noProbe {
		r.Interrupted = r.Case.Probe != workload.ProbeNone
	}
	profiled := trial(single, "a", 1, 100)
	profiled.Perturbed = []string{"cpu profile"}
	for name, tt := range map[string]struct {
		records []*runrecord.Record
		want    string
	}{
		"two builds":                 {[]*runrecord.Record{trial(single, "a", 1, 100), other}, "several builds, settings or hosts"},
		"profiled":                   {[]*runrecord.Record{profiled}, "all trials were perturbed (cpu profile)"},
		"nothing":                    {nil, "0 cases match"},
		"too few pairs":              {pairs[:10], "5 valid pairs: want at least 6"},
		"two comparisons":            {append(against(batches, workload.ProbeRelay, 8, 1), pairs...), "two comparisons of payload=4096"},
		"a single run beside pairs":  {append(pairs[:16:16], trial(single, "x", 1, 1)), "both pairs and single runs"},
		"a probe with one hop":       {against(batches, workload.ProbeRaw, 8, 1), "one hop"},
		"settings from a file":       {file, "--broker-set pub_queue_depth=…"},
		"only the probe's trials":    {[]*runrecord.Record{pairs[0]}, "no valid trial"},
		"only the case's trials":     {noProbe, "no trial of the probe has ended"},
		"a trial without the figure": {[]*runrecord.Record{{Valid: true}}, "no trial has a value"},
	} {
		if _, err := claim.New(tt.records, nil, claim.Choice{}); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", name, err, tt.want)
		}
	}
}

// A claim must come back as it was written, and a changed figure must be noticed.
func TestRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "relay-4k.json")
	c := claimed(t, against(batches, workload.ProbeRelay, 8, 0.9), nil, claim.Choice{})
	c.Session = "sessions/one"
	if err := c.Write(file); err != nil {
		t.Fatal(err)
	}
	back, err := claim.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(c, back); d != "" {
		t.Error(d)
	}
	if dir := back.SessionDir(file); dir != filepath.Join(filepath.Dir(file), "sessions", "one") || claim.Name(file) != "relay-4k" {
		t.Errorf("session in %s, name %s", dir, claim.Name(file))
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ old, with, want string }{
		{fmt.Sprint(*c.Ratio), "0.95", "does not follow"},
		{`"n": 8`, `"n": 80`, "does not follow"},
		{strconv.FormatFloat(c.Head.Values[3], 'f', -1, 64), "-1", "want more than 0"},
		{`"c3",`, "", "8 values of 7 runs"},
		{`"unit"`, `"units"`, "unknown field"},
		{"felix.claim/1", "felix.claim/2", "this build reads"},
		{"delivered_bytes_per_sec", "speed", "want one of"},
	} {
		changed := strings.Replace(string(text), tt.old, tt.with, 1)
		if _, err := claim.Parse([]byte(changed)); err == nil || !strings.Contains(err.Error(), tt.want) || changed == string(text) {
			t.Errorf("%s in place of %s: %v, want %q", tt.with, tt.old, err, tt.want)
		}
	}
	if _, err := claim.Parse(append(text, text...)); err == nil {
		t.Error("two claims in one file")
	}
}

// What is parsed must be written the same again.
func FuzzParse(f *testing.F) {
	for _, probe := range []workload.Probe{workload.ProbeRelay, workload.ProbeNone} {
		records := against(batches, workload.ProbeRelay, 6, 0.9)
		if probe == workload.ProbeNone {
			records = []*runrecord.Record{trial(single, "1", 1, 100)}
		}
		c, err := claim.New(records, nil, claim.Choice{})
		if err != nil {
			f.Fatal(err)
		}
		text, err := c.Encode()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Add([]byte(`{"schema":"felix.claim/1","metric":"p50_ns","head":{"values":[1],"runs":["a"]},"base":{}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		c, err := claim.Parse(text)
		if err != nil {
			return
		}
		_ = c.String()
		once, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		again, err := claim.Parse(once)
		if err != nil {
			t.Fatalf("%v:\n%s", err, once)
		}
		if twice, err := again.Encode(); err != nil || string(twice) != string(once) {
			t.Errorf("%v:\n%s\nbecame\n%s", err, once, twice)
		}
	})
}
