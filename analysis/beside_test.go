package main

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// night is a session of matrix ab. Its label is n1, n2 and so on, and its head is the commit of that number.
type night struct {
	base  int     // a commit
	ratio float64 // of head to base, in p50
	host  string

	describe func(*gate.Experiment)
	edit     func(*runrecord.Record)
}

func nightsBuild(commit int) runrecord.Build { return buildOf(fmt.Sprintf("%x", commit), false) }

// write stores the session, on a machine whose speed is another one every night.
func (n night) write(t *testing.T, day int) {
	t.Helper()
	rng := rand.New(rand.NewPCG(1, uint64(day)))
	c := pairtest.LatencyCase
	if n.host == "large" {
		c.Key += " cpus=broker=0,pub=1,sub=2"
	}
	x := gate.Experiment{
		Kind: gate.KindAB, Spec: verdict.Spec{Looks: []int{8}}, Plan: &gate.Plan{Pairs: 8, AllPairs: true},
		Arms: []gate.Arm{{Name: "base", Build: nightsBuild(n.base)}, {Name: "head", Build: nightsBuild(day)}},
	}
	if n.describe != nil {
		n.describe(&x)
	}
	s := &store.Session{
		SessionID: sampleID(day, 0xabab0000+day), Kind: store.SessionKindAB, Label: fmt.Sprint("n", day), Build: x.Arms[1].Build,
		StartedAt: time.Date(2026, 3, day, 2, 0, 0, 0, time.UTC),
		Grid:      &store.SessionGrid{Name: "single", Cases: []store.SessionCase{{Name: "fanout=1", Key: c.Key}}},
	}
	var trials []*runrecord.Record
	machine := 0.3 * rng.NormFloat64()
	for pair := 1; pair <= x.Plan.Pairs; pair++ {
		for i, arm := range x.Arms {
			r := pairtest.Trial(c, arm.Name, 0)
			pairtest.Set(r, machine+float64(i)*math.Log(n.ratio)+0.01*rng.NormFloat64(), machine+0.01*rng.NormFloat64())
			r.Build, r.Host.Fingerprint, r.Latency.Kind = arm.Build, "host-"+n.host, c.LatencyKind()
			if n.edit != nil {
				n.edit(r)
			}
			r.Schema, r.RunID, r.SessionID, r.Pair = runrecord.Schema, fmt.Sprint(day, arm.Name, pair), &s.SessionID, new(pair)
			trials = append(trials, r)
		}
	}
	if err := x.Write(writeSession(t, "results", s, trials)); err != nil {
		t.Fatal(err)
	}
}

func TestSessionsBesideABase(t *testing.T) {
	racetest.Heavy(t)
	const (
		judge   = "history --fail-on 8%"
		seventh = "in one step from 60941600f n6 to 70941600f n7"
	)
	type answer struct {
		args string
		code int
		want string
	}
	fromSeventh := func(before, after night) func(int) night {
		return func(day int) night {
			if day < 7 {
				return before
			}
			return after
		}
	}
	step := fromSeventh(night{ratio: 1}, night{ratio: 1.1})
	tests := []struct {
		name    string
		night   func(day int) night
		answers []answer
		inChart string
	}{
		{"a step", step, []answer{
			{judge, 1, seventh},
			{"history --format csv", 0, ",p50_ns,x base,"},
			{"history 10941600f n2", 0, "after 2 sessions"},
			{"compare n1 n12", 0, "n12 is worse than n1"},
			{"compare 10941600f c0941600f", 0, "n12 is worse than n1"},
			{"compare n1 n12", 0, "x base"},
			{"compare n1 n2", 0, "n1 and n2 are equal within"},
			{"compare n1 n2 --format json", 0, `"common_base": "00941600f"`},
			{"compare n1@base n2@base --format json", 0, `"unit": "ns"`},
			{"report n1 n12 --out -", 0, "n12 is worse than n1"},
			{"export n12 --bencher -", 0, `{ "fanout=1 base=00941600f": { "p50-ratio": { "value": 1.`},
			{"export all --bencher -", 0, "base=00941600f session=abab0002"},
		}, "p50 / base"},
		{"a new machine every night", func(day int) night {
			return night{ratio: step(day).ratio, host: fmt.Sprint(day)}
		}, []answer{{judge, 1, seventh}, {"compare n1 n12", 0, "n12 is worse than n1"}}, ""},
		{"a step on two machines that take turns", func(day int) night {
			return []night{{ratio: 1.1 * step(day).ratio}, {ratio: 1.25 * step(day).ratio, host: "large"}}[day%2]
		}, []answer{{judge, 1, seventh}}, "The machines differ"},
		{"an old change is larger on a new machine", fromSeventh(night{ratio: 1.1}, night{ratio: 1.25, host: "large"}), []answer{
			{"history", 0, "NO CHANGE FOUND"},
			{judge, 3, "may come from a change of machine"},
			{"compare n1 n12", 0, "Cannot tell"},
		}, ""},
		{"the base moves on to a measured commit", fromSeventh(night{ratio: 1.2}, night{base: 6, ratio: 1}), []answer{
			{judge, 0, "00941600f, then 60941600f (joined by session abab0006)"},
			{"compare n1 n12", 0, "are equal within"},
			{"compare n12 n1", 0, "are equal within"},
		}, "joined by"},
		{"a step right after the base has moved", fromSeventh(night{ratio: 1.2}, night{base: 6, ratio: 1.1}), []answer{
			{judge, 1, seventh},
			{"compare n6 n7", 0, "n7 is worse than n6"},
			{"report n12 n1 --out -", 0, "n1 is better than n12"},
		}, ""},
		{"each night is the base of the next", func(day int) night { return night{base: day - 1, ratio: 1} }, []answer{
			{"history --fail-on 1%", 0, "NO REGRESSION FOUND"},
		}, ""},
		{"nothing joins the bases", fromSeventh(night{ratio: 1}, night{base: 15, ratio: 1.2}), []answer{
			{judge, 3, "break before 70941600f n7: the base changes from 00941600f to f0941600f"},
			{"compare n1 n12", 0, "the base changes from 00941600f to f0941600f"},
		}, "break before"},
		{"the base gets a setting", fromSeventh(night{ratio: 1}, night{ratio: 1.2, describe: func(x *gate.Experiment) {
			x.Arms[0].Set = []string{"env.GOGC=400"}
		}}), []answer{{judge, 3, "from 00941600f to 00941600f env.GOGC=400"}}, ""},
		{"the base has a hidden word", func(day int) night { return night{ratio: step(day).ratio, describe: serves("4")} }, []answer{{judge, 1, seventh}}, ""},
		{"a hidden word of the base changes", fromSeventh(night{ratio: 1, describe: serves("4")}, night{ratio: 1.2, describe: serves("8")}),
			[]answer{{judge, 3, "built, started or set up otherwise"}}, ""},
		{"the base is built with a newer bench", fromSeventh(night{ratio: 1}, night{ratio: 1.1, describe: func(x *gate.Experiment) {
			x.BenchInBase, x.Arms[0].Build.Dirty, x.Arms[0].Build.TreeDigest = true, new(true), new(treeOf("f"))
		}}), []answer{{judge, 1, seventh}}, ""},
		{"the base is a server that tells no version", func(int) night {
			return night{ratio: 1, describe: func(x *gate.Experiment) { x.Arms[0].Serve = "./server {port}" }}
		}, []answer{{judge, 3, "does not tell which build its base is"}}, ""},
		{"a gate lies among the nights", func(day int) night {
			if day == 12 {
				return night{base: 15, ratio: 1, describe: func(x *gate.Experiment) { x.Plan.AllPairs = false }}
			}
			return night{ratio: 1}
		}, []answer{{judge, 0, "after 11 sessions"}, {"export n12 --bencher -", 0, "arm=head"}}, ""},
		{"the last head crashes", func(day int) night {
			return night{ratio: 1, edit: func(r *runrecord.Record) {
				if day == 12 && *r.Arm == "head" {
					pairtest.Crash(r)
				}
			}}
		}, []answer{{judge, 1, "faults of the system in the last one"}, {"compare n1 n12", 2, "n12 is worse than n1"}}, ""},
		{"the last base crashes", func(day int) night {
			return night{ratio: 1, edit: func(r *runrecord.Record) {
				if day == 12 && *r.Arm == "base" {
					pairtest.Crash(r)
				}
			}}
		}, []answer{{judge, 3, "no valid result"}, {"compare n1 n12", 2, "no pair has a value"}}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for day := 1; day <= 12; day++ {
				tt.night(day).write(t, day)
			}
			if tt.inChart != "" {
				tt.answers = append(tt.answers, answer{"history --charts trends", 0, "x base"})
			}
			for _, a := range tt.answers {
				var stdout, stderr bytes.Buffer
				code := run(strings.Fields(a.args), &stdout, &stderr)
				if code != a.code || !strings.Contains(strings.Join(strings.Fields(stdout.String()), " "), a.want) {
					t.Errorf("%s: exit code %d, want %d and %q:\n%.1200s%.300s", a.args, code, a.code, a.want, &stdout, &stderr)
				}
				for line := range strings.Lines(stdout.String()) {
					if a.args == judge && len(line) > display.Columns+1 {
						t.Errorf("%s: too wide: %s", a.args, line)
					}
				}
			}
			if !strings.Contains(allCharts(t, "trends"), tt.inChart) {
				t.Errorf("no chart has %q", tt.inChart)
			}
		})
	}
}

func allCharts(t *testing.T, dir string) string {
	t.Helper()
	var all []byte
	files, _ := filepath.Glob(filepath.Join(dir, "*.svg"))
	for _, name := range files {
		svg, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, svg...)
	}
	return string(all)
}

// serves describes a base that is built from a commit, and started with a number that is not known to be harmless.
func serves(number string) func(*gate.Experiment) {
	return func(x *gate.Experiment) {
		x.Arms[0].Serve, x.Arms[0].ServeDir = "./server {port} --shards 1"+number, "base"
	}
}
