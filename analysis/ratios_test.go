package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// writeMap writes an A/B session of 16 rates and two loops, in which base is head after change. Head is faster at 64 B and
// slower otherwise. Base has no valid trial of case number invalid, one more case only head has run, and another nobody.
// Each process switches twice a delivery in head. In base the clients do so three times, and the server's count is unknown.
func writeMap(t *testing.T, invalid int, change func(*workload.Case)) (dir string) {
	t.Helper()
	var cases []workload.Case
	for _, payload := range []int{64, 256, 1024, 4096} {
		for _, batch := range []int{1, 64} {
			for _, fanout := range []int{1, 10} {
				cases = append(cases, workload.Case{Payload: payload, Batch: batch, Fanout: fanout, Load: workload.LoadSaturate})
			}
		}
	}
	const onlyHead, never = 18, 19
	cases = append(cases,
		workload.Case{Payload: 256, Load: workload.LoadClosed}, workload.Case{Payload: 256, Load: workload.LoadOpen, Rate: 2000},
		workload.Case{Payload: 512, Load: workload.LoadClosed}, workload.Case{Payload: 768, Load: workload.LoadClosed})
	s := &store.Session{SessionID: sampleID(1, 0), Kind: store.SessionKindAB, StartedAt: time.Unix(1, 0), Grid: &store.SessionGrid{Name: "map"}}
	rng := rand.New(rand.NewPCG(1, 1))
	var records []*runrecord.Record
	for _, arm := range []string{"base", "head"} {
		for i, c := range cases {
			name := fmt.Sprintf("load=%s payload=%d batch=%d fanout=%d", c.Load, c.Payload, max(1, c.Batch), max(1, c.Fanout))
			speed := 1.0
			if c.Topology = workload.TopologySplit; arm == "base" {
				change(&c)
			} else if speed = 0.7; c.Payload == 64 {
				speed = 3
			}
			for pair := range 8 {
				r := sample{
					workload: c, session: s.SessionID, id: sampleID(1, len(records)+1), trial: pair + 1,
					build: sampleBuild(sampleTree, false), speed: speed, messages: 1200,
				}.record(rng)
				r.Arm, r.Pair, r.Valid = &arm, &pair, arm == "head" || i != invalid
				for k := range r.Processes {
					p, n := &r.Processes[k], r.Counts.Delivered
					if arm == "head" {
						p.VoluntarySwitches, p.InvoluntarySwitches = ptr(2*n), ptr(int64(0))
					} else if p.Name == "clients" {
						p.VoluntarySwitches, p.InvoluntarySwitches = ptr(2*n), ptr(n)
					}
				}
				if pair == 0 {
					s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: name, Key: r.Case.Key})
				}
				if i != never && (i != onlyHead || arm == "head") {
					records = append(records, r)
				}
			}
		}
	}
	dir = writeSession(t, filepath.Join(t.TempDir(), "results"), s, records)
	x := gate.Experiment{Kind: gate.KindAB, Spec: verdict.Spec{Looks: []int{7}}, Arms: []gate.Arm{{Name: "base"}, {Name: "head"}}}
	x.ArmFactors = []string{"system", "acks"}
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func toNATS(c *workload.Case) { c.System = workload.SystemNATS }

func TestChartOfRatios(t *testing.T) {
	racetest.Heavy(t)
	out := t.TempDir()
	_, pictures := drawn(t, out, "charts", writeMap(t, 15, toNATS), "--out", out, "--run", "none")
	text := textOf(pictures["comparison.svg"])
	want := strings.Join([]string{
		`Against nats, felix is worse in 15 and better in 4 of 20 figures`,
		`← favours felix\nfavours nats →\ndelivered \(higher is better\)\nload=saturate`,
		`\npayload=64 batch=1 fanout=1\n[^\n]* MB/s\n[23]\.\d+ \[[^\n]*\]  n=7\nbetter`,
		`\npayload=64 batch=1 fanout=10\n`,
		`\npayload=4096 batch=64 fanout=10\n[^\n]*\nn/a  n=0\nno valid trial`,
		`← favours felix\nfavours nats →\np50 \(lower is better\)`, `\nload=closed\n`, `\nload=open\n`,
		`p99 \(lower is better\)`,
		`no result`, `payload=512`, `not at nats`, `Planned, but not measured: [^\n]*payload=768`,
	}, ".*")
	if !regexp.MustCompile("(?s)"+want).MatchString(text) || strings.Contains(text, "CPU (") || strings.Contains(text, "closed loop") {
		t.Errorf("want %s, and neither costs nor the load of one row for all, in:\n%s", want, text)
	}
	if costs := textOf(pictures["comparison-2.svg"]); !strings.Contains(costs, "CPU (lower is better)") {
		t.Errorf("the second picture lacks the costs:\n%s", costs)
	}

	_, pictures = drawn(t, out, "charts", writeMap(t, 15, func(c *workload.Case) { c.Topology = workload.TopologyInprocess }), "--out", out, "--run", "none")
	if text := textOf(pictures["comparison.svg"]); !strings.Contains(text, "head / base, inverted for rates") ||
		!strings.Contains(text, "base is topology=inprocess") {
		t.Errorf("the arms are not called base and head, or their setting is missing:\n%s", text)
	}
}

func TestContextSwitches(t *testing.T) {
	dir := writeMap(t, -1, toNATS)
	for _, tt := range []struct{ args, want string }{
		{"explain " + dir, `switches +clients: 33.3 % lower \[.*\]: 3.00 -> 2.00 a delivery, 1.00 -> 0 of them\s+involuntary;\s+n=7\n +broker: unknown`},
		{"explain " + sampleID(1, 2), `switches +clients: 2 voluntary and 1 involuntary a delivery\n +broker: unknown`},
	} {
		var out bytes.Buffer
		run(append(strings.Fields(tt.args), "--results", filepath.Dir(dir)), &out, &out)
		if !regexp.MustCompile(tt.want).MatchString(out.String()) {
			t.Errorf("%s: want %s in:\n%s", tt.args, tt.want, &out)
		}
	}
}
