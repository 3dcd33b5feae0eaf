package main

import (
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/servertest"
)

// pairsInSlices compares a saturating case on each kind of server. Whether slices go on after the first pair depends on the
// machine's load.
func pairsInSlices(t *testing.T, bin string) {
	t.Parallel()
	running := func(t *testing.T) string {
		return servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true}).URL
	}
	for name, server := range map[string]func(*testing.T) []string{
		"felix": func(*testing.T) []string { return []string{"aa"} },
		"serve": func(*testing.T) []string {
			return []string{"aa", "--system", "redis", "--serve", "redis-server --bind 127.0.0.1 --port {port} --save ''"}
		},
		"two running": func(t *testing.T) []string {
			return []string{"ab", "--base-target", running(t), "--head-target", running(t)}
		},
		"one running": func(t *testing.T) []string { return []string{"aa", "--broker", running(t)} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			flags := b.shortGate()
			b.file("g.yml", "why: a test\nsizes: {duration: 100ms, warmup: 0, idle_timeout: 30s, allow_undersized: true}\n"+
				"blocks:\n- base: {payload: 1024, batch: 4, load: saturate}\n")
			b.file("gate.yml", "grids: [g.yml]\nlooks: [6]\nmetrics: [delivered_bytes_per_sec]\nfail_margin: 10\npass_margin: 10\n")
			_, stdout, stderr := b.call(slices.Concat(server(t), []string{"-v", "--bin", bin}, flags)...)
			if !strings.Contains(stderr, "pair 1 of") {
				t.Fatalf("no second pair:\n%s%s", stdout, stderr)
			}
			records, _ := b.records(filepath.Join(b.dir, "s"))
			for _, r := range records[:2] {
				wantSlices(t, r)
			}
			for pair := range slices.Chunk(records, 2) {
				if (pair[0].Slices == nil) != (pair[1].Slices == nil) {
					t.Errorf("pair %d has slices in only one arm", *pair[0].Pair)
				}
			}
			if name == "one running" {
				const line = "runs one trial after the other, so its pairs vary more: the arms share one server process"
				if strings.Count(stderr, line) != 1 || records[2].Slices != nil || records[2].Together != nil {
					t.Errorf("pair 1 has slices %+v, want none and one line that says why:\n%s", records[2].Slices, stderr)
				}
			}
		})
	}
}

// wantSlices checks the figures of a trial in two slices against each other.
func wantSlices(t *testing.T, r *runrecord.Record) {
	t.Helper()
	s := r.Slices
	if !r.Valid || s == nil || s.Count != 2 || s.ServerRestCPUNs == nil || s.ClientsRestCPUNs == nil || s.LongRateShare <= 0 {
		t.Fatalf("%s: reasons %q, slices %+v, want two with the CPU time at rest, and a long one", *r.Arm, r.Reasons, s)
	}
	bytes := float64(r.Counts.Delivered) * 1024
	if got, want := *r.Rates.DeliveredBytesPerSec, bytes/float64(s.OwnNs)*1e9; math.Abs(got/want-1) > 1e-9 {
		t.Errorf("%s: %v B/s, want %v", *r.Arm, got, want)
	}
	if got, want := runrecord.CPUSecondsPerGB.Value(r), (r.UserNs()+r.SystemNs())/bytes; !(math.Abs(got/want-1) < 1e-9) {
		t.Errorf("%s: %v s/GB, want %v", *r.Arm, got, want)
	}
	if s.OwnNs-s.DrainNs < 99e6 || *r.CostNs != s.OwnNs || strings.Contains(r.Rerun, "--slices") {
		t.Errorf("%s: %+v, costs over %d ns, rerun %q", *r.Arm, s, *r.CostNs, r.Rerun)
	}
}
