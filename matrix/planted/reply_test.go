//go:build unix && !race

package planted_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// A run with replies must find each defect on either way, and say on which way messages are missing.
func TestRepliesFindTheDefect(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	p := &plantation{T: t, dir: t.TempDir(), cwd: t.TempDir()}
	p.build(p.file("bench"), "./testdata/bench", nil)
	p.buildServer()

	const atRate, closed, stores = "--system redis --rate 1000", "--system redis", "--system planted --rate 1000"
	var none finding.Code
	all := runrecord.Ways{Requests: 200, Replies: 200}
	noRequests := runrecord.Ways{Requests: 200, MissingRequests: 10, Replies: 190}
	noReplies := runrecord.Ways{Requests: 200, Replies: 200, MissingReplies: 10}
	for _, tt := range []struct {
		defect, flags string
		fault         finding.Code
		kind          runrecord.AnomalyKind // "" if the defect decides how far the run gets
		count         int64
		ways          runrecord.Ways
		wrong         int64
	}{
		{"late-ack", atRate, none, runrecord.AnomalyLost, 0, all, 0},
		{"stall", closed + " --inflight 4", none, runrecord.AnomalyLost, 0, all, 0},
		{"lose --on requests", atRate, finding.CodeUnaccounted, runrecord.AnomalyLost, 10, noRequests, 0},
		{"lose --on replies", atRate, finding.CodeUnaccounted, runrecord.AnomalyLost, 10, noReplies, 0},
		{"lose --store --on replies", stores, finding.CodeLost, runrecord.AnomalyLost, 10, noReplies, 0},
		{"lose --store --on requests", stores, finding.CodeLost, runrecord.AnomalyLost, 10, noRequests, 0},
		{"lose --on requests", closed, finding.CodeUnaccounted, runrecord.AnomalyLost, 10, noRequests, 0},
		{"lose --on replies", closed, finding.CodeUnaccounted, runrecord.AnomalyLost, 10, noReplies, 0},
		{"refuse --on requests", closed, finding.CodeRefused, runrecord.AnomalyLost, 0, runrecord.Ways{Requests: 190, Replies: 190}, 0},
		{"refuse --on replies", atRate, finding.CodeRefused, runrecord.AnomalyLost, 0, runrecord.Ways{Requests: 200, Replies: 200, UnsentReplies: 10}, 0},
		{"double --on requests", closed, finding.CodeDoubled, runrecord.AnomalyDoubled, 10, all, 0},
		{"double --on replies", closed, finding.CodeDoubled, runrecord.AnomalyDoubled, 10, all, 0},
		{"corrupt --on requests", atRate, finding.CodeCorrupt, runrecord.AnomalyCorrupt, 10, noRequests, 0},
		{"corrupt --on replies", atRate, finding.CodeCorrupt, runrecord.AnomalyCorrupt, 10, noReplies, 0},
		{"reorder --on requests", atRate, finding.CodeReordered, runrecord.AnomalyReordered, 10, all, 0},
		{"reorder --on replies", atRate, finding.CodeReordered, runrecord.AnomalyReordered, 10, all, 0},
		{"misaddress --on requests", atRate, finding.CodeForeign, runrecord.AnomalyMisaddressed, 10, noRequests, 0},
		{"misaddress --on replies", atRate, finding.CodeForeign, runrecord.AnomalyMisaddressed, 10, noReplies, 0},
		{"wrong-client --on replies", atRate + " --publishers 2", finding.CodeForeign, runrecord.AnomalyMisaddressed, 10, noReplies, 10},
		{"crash", closed, finding.CodeCrash, "", 0, all, 0},
		{"hang", closed, finding.CodeStalled, "", 0, all, 0},
	} {
		t.Run(tt.defect+" "+tt.flags, func(t *testing.T) {
			dir := t.TempDir()
			args := strings.Fields(tt.flags + " --reply --warmup 20 --total 200 --idle-timeout 1s --awake off")
			serve := fmt.Sprintf("'%s' --port {port} --in measurement --fault %s", p.file("server"), tt.defect)
			said, _ := p.run("bench", append(args, "--serve", serve, "--json", filepath.Join(dir, "record.json"))...) // the record says more
			var r runrecord.Record
			p.readJSON(dir, "record.json", &r)
			if r.HasFault() != (tt.fault != none) || tt.fault != none && !r.Has(tt.fault) {
				t.Fatalf("want the fault %q\n%s", tt.fault, said)
			}
			got := r.AllAnomalies().Measurement.Tally(tt.kind)
			if tt.kind != "" && (!got.Known || got.Count != tt.count || r.Reply.Measurement != tt.ways || r.Reply.WrongPublisher != tt.wrong) {
				t.Errorf("%s: %v, %+v; want %d, %+v, and %d at the wrong publisher\n%s", tt.kind, got, r.Reply, tt.count, tt.ways, tt.wrong, said)
			}
		})
	}
}
