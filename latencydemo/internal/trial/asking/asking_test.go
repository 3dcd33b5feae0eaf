package asking_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/asking"
)

const (
	ms     = time.Millisecond
	warmup = 1500 * ms
	memory = 50e6
)

// node is a server that keeps half a CPU busy. Its times count from the start of the trial.
type node struct {
	name       string
	takes      time.Duration // for an answer
	network    time.Duration // the part of that which is the round trip
	unverified bool
	edit       func(at time.Duration, r *driver.SelfReport) error

	start time.Time
	asked []time.Duration
}

func (n *node) Name() string    { return "page" }
func (n *node) Admin() *url.URL { return &url.URL{Host: "node:1"} }
func (n *node) Close()          {}

func (n *node) Ping(context.Context) (time.Duration, error) { return n.network, nil }

func (n *node) Ask(ctx context.Context) (driver.SelfReport, error) {
	n.asked = append(n.asked, time.Since(n.start))
	select {
	case <-time.After(max(n.takes, ms)):
	case <-ctx.Done():
		return driver.SelfReport{}, ctx.Err()
	}
	at := time.Since(n.start)
	r := driver.SelfReport{Process: "p" + n.name, CPU: new(time.Hour + at/2), Resident: memory}
	if n.edit == nil {
		return r, nil
	}
	err := n.edit(at, &r)
	return r, err
}

// result is what a simulated trial has found.
type result struct {
	asking.Story
	measured asking.Span
	waited   time.Duration // for the nodes, in all
}

func trial(t *testing.T, length time.Duration, ofServer int, nodes ...*node) (r result) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		now := func() int64 { return int64(time.Since(start)) }
		var sources []asking.Node
		for _, n := range nodes {
			n.start = start
			sources = append(sources, asking.Node{Source: n, Unverified: n.unverified})
		}
		a := asking.Start(sources, now)
		time.Sleep(warmup)
		a.Begin(t.Context(), length)
		r.measured.From = now()
		time.Sleep(length)
		r.measured.To = now()
		a.End(t.Context(), length)
		heard := asking.Heard{Accounts: a.Stop(), Nodes: ofServer}
		r.Story, r.waited = heard.Tell(r.measured, r.measured.From), time.Since(start)-warmup-length
	})
	return r
}

// load returns the CPUs that the whole server has used, to two digits, or "unknown".
func (r *result) load() string {
	if r.Usage.CPUNs == nil {
		return "unknown"
	}
	return fmt.Sprintf("%.2f", float64(*r.Usage.CPUNs)/float64(r.measured.Length()))
}

func TestWhichAnswersAreBelieved(t *testing.T) {
	type report = driver.SelfReport
	epoch := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	always := func(edit func(time.Duration, *report)) func(time.Duration, *report) error {
		return func(at time.Duration, r *report) error { edit(at, r); return nil }
	}
	failsBetween := func(from, to time.Duration, err error) func(time.Duration, *report) error {
		return func(at time.Duration, _ *report) error {
			if from <= at && at < to {
				return err
			}
			return nil
		}
	}
	for _, tt := range []struct {
		name        string
		node        node
		load, doubt string
	}{
		{"sound", node{}, "0.50", ""},
		{"sound page", node{unverified: true}, "0.50", ""},
		{"slow page", node{takes: 100 * ms, unverified: true}, "0.50", ""},
		{"clock years behind", node{edit: always(func(at time.Duration, r *report) { r.At = epoch.Add(at) })}, "0.50", ""},
		{"gauge", node{edit: always(func(_ time.Duration, r *report) { r.CPU, r.Load = nil, new(0.5) })}, "0.50", ""},
		{"gauge that is no number", node{edit: always(func(_ time.Duration, r *report) { r.CPU, r.Load = nil, new(math.NaN()) })}, "unknown", "too little"},
		{"some failures", node{edit: failsBetween(4*time.Second, 8*time.Second, errors.New("reset"))}, "0.50", "for 4.00 s: reset"},
		{"one refusal", node{edit: failsBetween(9*time.Second, 10*time.Second, driver.ErrUnknown)}, "0.50", "for 1.00 s"},
		{"gone halfway", node{edit: failsBetween(15*time.Second, time.Hour, errors.New("refused"))}, "unknown", "s: refused"},
		{"no right", node{edit: failsBetween(0, time.Hour, driver.ErrUnknown)}, "unknown", "does not tell"},
		{"too large", node{edit: failsBetween(0, time.Hour, driver.ErrPageTooLarge)}, "unknown", "8 MiB"},
		{"silent", node{takes: time.Hour}, "unknown", "deadline"},
		{"restart", node{edit: always(func(at time.Duration, r *report) {
			if at > 9*time.Second {
				r.Process = "new"
			}
		})}, "unknown", "restart"},
		{"restart without a name", node{edit: always(func(at time.Duration, r *report) {
			if r.Process = ""; at > 9*time.Second {
				*r.CPU -= time.Hour
			}
		})}, "unknown", "restart"},
		{"two processes", node{edit: always(func(at time.Duration, r *report) { r.Process = fmt.Sprint(at / (3 * time.Second) % 2) })}, "unknown", "several"},
		{"two without names", node{edit: always(func(at time.Duration, r *report) {
			r.Process, r.CPU = "", new(*r.CPU+10*(at%(2*time.Second)).Truncate(time.Second))
		})}, "unknown", "several"},
		{"cache", node{edit: always(func(at time.Duration, r *report) { r.CPU = new(at.Truncate(15*time.Second) / 2) })}, "unknown", "cache"},
		{"cache with an old time", node{edit: always(func(at time.Duration, r *report) {
			taken := (at + 10*time.Second).Truncate(15 * time.Second)
			r.At, r.CPU = epoch.Add(taken), new(taken/2)
		})}, "unknown", "too little"},
		{"clock that stands", node{edit: always(func(_ time.Duration, r *report) { r.At = epoch })}, "unknown", "two answers"},
		{"clock that races", node{edit: always(func(at time.Duration, r *report) { r.At = epoch.Add(2 * at) })}, "unknown", "two answers"},
		{"exporter", node{unverified: true, takes: 10 * ms, edit: always(func(at time.Duration, r *report) { r.CPU = new(at / 200) })}, "unknown", "exporter"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := trial(t, 30*time.Second, 1, &tt.node)
			if r.load() != tt.load {
				t.Errorf("load %s, want %s", r.load(), tt.load)
			}
			if len(r.Doubts) != min(1, len(tt.doubt)) || tt.doubt != "" && !strings.Contains(r.Doubts[0].Text, tt.doubt) {
				t.Errorf("doubts %+v, want %q", r.Doubts, tt.doubt)
			}
			for _, report := range slices.Concat(r.Reports...) {
				if load := optional.OrNaN(serverstats.Known(report.ServerCPUNs)) / float64(report.Ns); math.Abs(load-0.5) > 0.05 {
					t.Errorf("a wrong load of %.2f in %+v", load, report)
				}
			}
		})
	}
}

func TestPace(t *testing.T) {
	large := func(_ time.Duration, r *driver.SelfReport) error { r.Bytes = 1 << 20; return nil }
	refuses := func(time.Duration, *driver.SelfReport) error { return driver.ErrUnknown }
	for _, tt := range []struct {
		name   string
		node   node
		length time.Duration
		// The questions within the measurement, those of them that could make an episode, and the longest wait for the node.
		asked, costly int
		waited        time.Duration
	}{
		{"quick", node{}, 30 * time.Second, 29, 0, 2 * ms},
		{"far away", node{takes: 80 * ms, network: 79 * ms}, 30 * time.Second, 27, 0, 160 * ms},
		{"slow", node{takes: 10 * ms}, 30 * time.Second, 14, 0, 20 * ms},
		{"large", node{edit: large}, 30 * time.Second, 3, 0, 2 * ms},
		{"costly", node{takes: 200 * ms}, 30 * time.Second, 0, 0, 400 * ms},
		{"costly in a long run", node{takes: 200 * ms}, 10 * time.Minute, 9, 9, 400 * ms},
		{"costly in a short trial", node{takes: 200 * ms}, time.Second, 0, 0, 0},
		{"silent in a short trial", node{takes: time.Hour}, time.Second, 0, 0, 200 * ms},
		{"refusing", node{edit: refuses}, 30 * time.Second, 3, 0, 0},
		{"slow page without figures", node{takes: 200 * ms, edit: refuses}, time.Minute, 1, 1, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := trial(t, tt.length, 1, &tt.node)
			asked, costly := 0, 0
			for _, at := range tt.node.asked {
				if r.measured.From <= int64(at) && int64(at) < r.measured.To {
					asked++
				}
			}
			for _, question := range r.Questions {
				if 0 <= question.From && question.From < r.measured.Length() {
					costly++
				}
			}
			if asked != tt.asked || costly != tt.costly || r.waited != tt.waited {
				t.Errorf("%d questions, %d costly, waited %v; want %d, %d, %v", asked, costly, r.waited, tt.asked, tt.costly, tt.waited)
			}
		})
	}
}

func TestOnlyAllNodesMakeTheServer(t *testing.T) {
	refuses := func(time.Duration, *driver.SelfReport) error { return driver.ErrUnknown }
	onlyMemory := func(_ time.Duration, r *driver.SelfReport) error { r.CPU = nil; return nil }
	for _, tt := range []struct {
		name     string
		ofServer int
		nodes    []*node
		load     string
		bytes    int64
	}{
		{"both", 2, []*node{{name: "a"}, {name: "b"}}, "1.00", 2 * memory},
		{"one of two", 2, []*node{{name: "a"}}, "unknown", 0},
		{"one refuses", 1, []*node{{name: "a"}, {name: "b", edit: refuses}}, "unknown", 0},
		{"one under two names", 2, []*node{{name: "a"}, {name: "a"}}, "unknown", 0},
		{"cluster of unknown size", 0, []*node{{name: "a"}}, "unknown", 0},
		{"its own source and a page", 1, []*node{{name: "a"}, {name: "b", unverified: true}}, "0.50", memory},
		{"only the page has the CPU time", 1, []*node{{name: "a", edit: onlyMemory}, {name: "b", unverified: true}}, "0.50", memory},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := trial(t, 5*time.Second, tt.ofServer, tt.nodes...)
			if bytes := optional.OrZero(r.Usage.MaxRSSBytes); r.load() != tt.load || bytes != tt.bytes || (len(r.Samples) > 0) != (bytes > 0) {
				t.Errorf("load %s, %d bytes, %d samples; want %s, %d", r.load(), bytes, len(r.Samples), tt.load, tt.bytes)
			}
		})
	}
}

func TestOthersCountOnlyDuringTheMeasurement(t *testing.T) {
	keys := driver.Holdup{Kind: driver.HoldupCommand, Length: 200 * ms, Command: "KEYS"}
	var before time.Duration
	var total driver.CommandTotal
	r := trial(t, 5*time.Second, 1, &node{edit: func(at time.Duration, r *driver.SelfReport) error {
		for _, ran := range []time.Duration{warmup - 100*ms, warmup + 2500*ms} {
			if before < ran && ran <= at {
				total, r.Holdups = driver.CommandTotal{Calls: total.Calls + 1, Time: total.Time + keys.Length}, []driver.Holdup{keys}
			}
		}
		before, r.Others = at, map[string]driver.CommandTotal{"KEYS": total}
		return nil
	}})
	if diff := cmp.Diff([]runrecord.OthersWork{{Command: "KEYS", Calls: 1, Ns: 200e6}}, r.Nodes[0].Others); diff != "" {
		t.Error(diff)
	}
	want := []causes.Event{{Within: causes.Span{From: 2001e6, To: 3003e6}, Ns: 200e6, Kind: causes.OthersCommand, Command: "KEYS"}}
	if diff := cmp.Diff(want, r.Events); diff != "" {
		t.Error(diff)
	}
}
