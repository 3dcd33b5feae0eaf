package compare_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// route describes the way of a message in a session. Its times are in microseconds.
type route struct {
	queue, in, ingress, write, out float64
	mtu                            int
	noGSO                          bool
	cwnd, lost                     int64
	cases, trials                  int
	scatter, luck                  float64 // of each stage, between trials and between sessions
	noise                          string
	outOfLastCase                  float64 // added to out
	wakeNs                         int64
	load                           workload.Case
}

func routeWith(edit func(*route)) route {
	r := route{queue: 3, in: 37, ingress: 1, write: 1, out: 42, mtu: 1436, cwnd: 320e3, cases: 1, trials: 5, scatter: 0.02, noise: "quiet"}
	edit(&r)
	return r
}

func unchanged(*route) {}

func (w route) session(rng *rand.Rand, label string) compare.Side {
	draw := func(deviation float64) float64 { return math.Exp(deviation * rng.NormFloat64()) }
	names := []string{"client queue", "network in", "broker ingress", "broker write", "network out"}
	times := []float64{w.queue, w.in, w.ingress, w.write, w.out}
	for i := range times {
		times[i] *= draw(w.luck)
	}
	var records []*runrecord.Record
	byID := map[string]*runrecord.Record{}
	for trial := range w.cases * w.trials {
		var stages []runrecord.Stage
		var total float64
		for i, us := range times {
			if isLastCase := trial/w.trials == w.cases-1; isLastCase && names[i] == "network out" {
				us += w.outOfLastCase
			}
			us *= draw(w.scatter)
			stages, total = append(stages, runrecord.Stage{Name: names[i], P50Ns: to(int64(1000 * us))}), total+us
		}
		w.load.Payload = 64 + trial/w.trials
		r := casetest.Latency(w.load, total, casetest.Noise(w.noise))
		r.Host.WakeNs = &w.wakeNs
		r.Stages, r.Conns = stages, []runrecord.Conn{{
			Role: "publisher", BytesSent: 1e6, PacketsSent: 1000, MTUBytes: &w.mtu, CwndBytes: w.cwnd, LostBy: &runrecord.LostBy{Path: &w.lost},
		}}
		r.Config.Sockets = []runrecord.Socket{{Role: "publisher", GSO: new(!w.noGSO)}}
		records, byID[r.RunID] = append(records, r), r
	}
	s := side(label, records)
	s.Records = func() (map[string]*runrecord.Record, error) { return byID, nil }
	return s
}

func TestWhere(t *testing.T) {
	figuresOfStage := regexp.MustCompile(` takes \S+ us( \w+).*`)
	for _, tt := range []struct {
		name string
		head func(*route)
		want string
	}{
		{"nothing", unchanged, ""},
		{"work", func(r *route) { r.ingress += 21 }, "broker ingress longer"},
		{"work that does not matter", func(r *route) { r.ingress += 2 }, ""},
		{"work beside slow wake-ups", func(r *route) { r.write, r.out = 22, 84 }, "broker write longer"},
		{"slow wake-ups", func(r *route) { r.out *= 2 }, ""},
		{"a slow machine", func(r *route) { r.queue, r.in, r.ingress, r.write, r.out = 15, 185, 5, 5, 210 }, ""},
		{"a busy neighbour", func(r *route) { r.queue, r.noise = 300, "contaminated" }, ""},
		{"a slow network", func(r *route) { r.in += 500 }, "network in longer"},
		{"a fast network", func(r *route) { r.in = 3 }, "network in shorter"},
		{"too few trials", func(r *route) { r.ingress, r.trials = 100, 4 }, ""},
		{"MTU", func(r *route) { r.mtu = 1200 }, "publishers to broker: MTU 1436 -> 1200 B, n=5"},
		{"packets that were never full", func(r *route) { r.mtu, r.noGSO = 1200, true }, ""},
		{"another probe of the MTU", func(r *route) { r.mtu = 1440 }, ""},
		{"cwnd", func(r *route) { r.cwnd = 40e3 }, "publishers to broker: congestion window 320.0 -> 40.0 kB, n=5"},
		{"loss", func(r *route) { r.lost = 10 }, "publishers to broker: packets lost on the path 0 -> 10.0 per 1000, n=5"},
	} {
		rng := rand.New(rand.NewPCG(1, 2))
		c := compared(t, routeWith(unchanged).session(rng, "a"), routeWith(tt.head).session(rng, "b"))
		if diff := cmp.Diff(tt.want, figuresOfStage.ReplaceAllString(strings.Join(c.Where(), "\n"), "$1")); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
		if tt.want != "" && !beginsWithDifference(c) {
			t.Errorf("%s: %s", tt.name, c.Conclusion())
		}
	}
}

func TestPlacesOfEqualSessions(t *testing.T) {
	const comparisons = 500
	rng, restless := rand.New(rand.NewPCG(3, 4)), routeWith(func(r *route) { r.queue, r.ingress, r.scatter, r.luck = 30, 30, 0.2, 0.12 })
	named := 0
	for range comparisons {
		named += min(1, len(compared(t, restless.session(rng, "a"), restless.session(rng, "b")).Where()))
	}
	t.Logf("%d of %d comparisons name a place", named, comparisons)
	if named > 2 {
		t.Error("want at most 0.4 %")
	}
}

func TestWholeMatrixFitsOneScreen(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	base, head := routeWith(func(r *route) { r.cases = 120 }), routeWith(func(r *route) { r.cases, r.ingress = 120, 41 })
	report := compare.Report{Comparisons: []*compare.Comparison{compared(t, base.session(rng, "a"), head.session(rng, "b"))}}
	var text strings.Builder
	if err := report.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if got := text.String(); strings.Count(got, "\n") > 24 || !strings.Contains(got, "broker ingress") || !strings.Contains(got, "232 more figures: 232 worse") {
		t.Errorf("want the stage and the number of further rows, in at most 24 lines:\n%s", got)
	}
}

// Ingress has grown in all three cases, but the largest change is in the last.
func TestWhereBeginsWithTheCaseOfTheHeadline(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	base := routeWith(func(r *route) { r.cases = 3 }).session(rng, "base")
	head := routeWith(func(r *route) { r.cases, r.ingress, r.outOfLastCase = 3, 40, 400 }).session(rng, "head")
	c, err := compare.Sessions(base, head)
	if err != nil {
		t.Fatal(err)
	}
	if headline, where := c.LargestChanges()[0].Case, c.Where()[0]; headline != "payload=66" || !strings.Contains(where, "(lone messages, 66 B") {
		t.Errorf("the headline is about %s, and the first place is %q", headline, where)
	}
}

func TestManyHeadsFitOneScreen(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	base := routeWith(func(r *route) { r.cases = 6 }).session(rng, "base")
	var report compare.Report
	for i := range 8 {
		name := fmt.Sprint("head", i)
		head := routeWith(func(r *route) { r.cases, r.ingress = 6, 41 }).session(rng, name)
		report.Comparisons = append(report.Comparisons, compared(t, base, head))
		d := report.Document()
		if text := d.Text(false); strings.Count(text, "\n") > 24 || !strings.HasPrefix(text, "head0 is worse") || !strings.Contains(text, name+" is worse") {
			t.Errorf("want every head, in at most 24 lines:\n%s", text)
		}
		if got := strings.Count(d.Text(true), "broker ingress takes"); got != i+1 {
			t.Errorf("-v has the stage of %d of %d heads", got, i+1)
		}
	}
}
