package report

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"felix/internal/judge/explain"
	"felix/internal/machine/cputime"
	_ "felix/internal/testkit/hermetic"
)

// profileOf stores a profile with the given samples of 10 ms by stack, such as "main;loop".
func profileOf(t *testing.T, work float64, samples map[string]int64) []explain.Profile {
	t.Helper()
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, {Type: "cpu", Unit: "nanoseconds"}}}
	for stack, n := range samples {
		s := &profile.Sample{Value: []int64{n, n * 1e7}}
		for _, name := range slices.Backward(strings.Split(stack, ";")) {
			id := uint64(len(p.Function) + 1)
			f := &profile.Function{ID: id, Name: name}
			l := &profile.Location{ID: id, Line: []profile.Line{{Function: f}}}
			p.Function, p.Location, s.Location = append(p.Function, f), append(p.Location, l), append(s.Location, l)
		}
		p.Sample = append(p.Sample, s)
	}
	var b strings.Builder
	file := filepath.Join(t.TempDir(), "server.cpu.pprof")
	if err := p.WriteUncompressed(&b); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return []explain.Profile{{Process: "server", File: file, Work: work, Costs: cputime.Costs{}}}
}

func pageOf(t *testing.T, base, head []explain.Profile) (*Flames, string) {
	t.Helper()
	var p Page
	x := explain.Explain("base", "head", []explain.Trials{{Name: "a case", BaseProfiles: base, HeadProfiles: head}})
	if err := addFlames(&p, x); err != nil || p.Flames == nil {
		t.Fatalf("no flame graph: %v", err)
	}
	var b strings.Builder
	if err := p.Write(&b, ""); err != nil {
		t.Fatal(err)
	}
	return p.Flames, b.String()
}

// Both sides use the same CPU time, but head delivers half as much.
func TestFlamesPerUnitOfWork(t *testing.T) {
	const cpp = `Queue<T&>::push</title>`
	flames, page := pageOf(t,
		profileOf(t, 1e6, map[string]int64{"main;send": 800, "main;old": 200}),
		profileOf(t, 5e5, map[string]int64{"main;send": 400, "main;" + cpp: 600}))
	for _, tt := range []struct {
		graph               FlameGraph
		label, width, shade string
	}{
		{flames.Head, "head: 20 µs per delivery", "100.00%", "more2"},
		{flames.Head, "send", "40.00%", "same"},
		{flames.Head, cpp, "60.00%", "more3"},
		{flames.Base, "base: 10 µs per delivery", "50.00%", "more2"},
		{flames.Base, "send", "40.00%", "same"},
		{flames.Base, "old", "10.00%", "less3"},
	} {
		if !slices.ContainsFunc(tt.graph.Boxes, func(b FlameBox) bool {
			return b.Label == tt.label && b.Width == tt.width && b.Shade == tt.shade
		}) {
			t.Errorf("no box %s of width %s and shade %s in %+v", tt.label, tt.width, tt.shade, tt.graph.Boxes)
		}
	}
	if strings.Contains(page, cpp) || !strings.Contains(page, "Queue&lt;T&amp;&gt;::push") {
		t.Errorf("the page does not escape %s", cpp)
	}
}

func TestFlamesOfLargeProfiles(t *testing.T) {
	base := map[string]int64{}
	for i := range 200 {
		stack := "main"
		for depth := range 60 {
			stack += fmt.Sprintf(";f%d_%d%s", i, depth, strings.Repeat("<&>", 100))
		}
		base[stack] = 10
	}
	deep := "main"
	for depth := range 500 {
		deep += fmt.Sprint(";level", depth)
	}
	baseProfile := profileOf(t, 1e6, base)
	base[deep+";culprit"] = 400
	flames, page := pageOf(t, baseProfile, profileOf(t, 1e6, base))
	if len(page) > 3*maxFlameBytes || flames.Head.Height > 50*flameRowHeight || !strings.Contains(page, ">culprit</text>") {
		t.Errorf("%d bytes and %d pixels: want a small graph that shows the culprit", len(page), flames.Head.Height)
	}
}

// A box cuts off the end of its label, so a narrow one must begin with the function's own name.
func TestLabelOf(t *testing.T) {
	const method = "github.com/quic-go/quic-go.(*packetPacker).appendPacket"
	for _, tt := range []struct {
		function string
		room     int
		want     string
	}{
		{method, 40, "quic-go.(*packetPacker).appendPacket"},
		{method, 30, "(*packetPacker).appendPacket"},
		{method, 5, "appendPacket"},
		{"felix/broker.(*conn).run.func2", 5, "run.func2"},
		{"felix/fifo.(*Queue[go.shape.*felix/broker.T]).Push", 5, "Push"},
		{"github.com/nats-io/nats%2ego.(*Conn).flush", 40, "nats.go.(*Conn).flush"},
		{"broker::Router::route", 5, "route"},
		{"[unknown in libc.so.6]", 5, "[unknown in libc.so.6]"},
	} {
		if got := labelOf(tt.function, tt.room); got != tt.want {
			t.Errorf("labelOf(%s, %d) = %q, want %q", tt.function, tt.room, got, tt.want)
		}
	}
}
