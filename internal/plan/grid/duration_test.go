package grid_test

import (
	"testing"
	"time"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
)

func TestEstimateFollowsTheSizeRule(t *testing.T) {
	m := grid.NewModel(map[string]map[string]string{"high_memory": {"conn_recv_window": "256MiB", "stream_recv_window": "64MiB"}})
	trial := func(block string) time.Duration {
		return m.Trial(&parse(t, "why: w\nblocks:\n  - "+block).Cells[0])
	}
	for _, tt := range []struct {
		why       string
		block     string
		low, high time.Duration
	}{
		{"measured: 1.5 to 9 s", "base: {payload: 256}", 1200 * time.Millisecond, 9 * time.Second},
		{"measured: 200 to 260 MB/s, at least 0.6 s", "base: {payload: 4096, batch: 64}", time.Second, 2 * time.Second},
		{"measured: 28 MB/s published", "base: {payload: 4096, batch: 64, fanout: 10}", 2500 * time.Millisecond, 4 * time.Second},
		{"measured: 35 s, of which 30 wait for the window", "base: {payload: 4096, batch: 64, link: rtt=150ms}", 30 * time.Second, 45 * time.Second},
		{"a total ends it before", "{base: {payload: 4096, batch: 64, fanout: 10}, sizes: {total: 1000, warmup: 0}}", 400 * time.Millisecond, time.Second},
		{"and so does a time", "{base: {batch: 64}, sizes: {duration: 20s}}", 20 * time.Second, 22 * time.Second},
		{"an open loop takes as long as its rate says", "{base: {rate: 1000}, sizes: {total: 5000}}", 5 * time.Second, 7 * time.Second},
		{"a slow one at least 1,000 messages", "base: {rate: 50}", 20 * time.Second, 30 * time.Second},
	} {
		if got := trial(tt.block); got < tt.low || got > tt.high {
			t.Errorf("%s: %s takes %v, want %v to %v", tt.why, tt.block, got, tt.low, tt.high)
		}
	}
	const ten = "base: {payload: 4096, batch: 64, fanout: 10"
	few := trial(ten + "}")
	for _, longer := range []string{
		ten + ", pub_conns: 4, pub_streams_per_conn: 2, sharding: rr}",                                     // W is 128 MiB
		ten + ", pub_conns: 2, pub_streams_per_conn: 1, sharding: rr, profile: high_memory}",               // 2 x 64 MiB
		ten + ", transport.stream_recv_window: 128MiB, transport.conn_recv_window: 128MiB, sub_conns: 10}", // 128 MiB
		"{sizes: {send_window: 512MiB}, base: {payload: 4096, batch: 64, fanout: 10}}",                     // 128 MiB
	} {
		if got := trial(longer); float64(got) < 1.7*float64(few) {
			t.Errorf("%s takes %v, want about twice the %v of one QUIC stream: the window is twice 64 MiB", longer, got, few)
		}
	}
	if got := trial(ten + ", pub_conns: 4, pub_streams_per_conn: 2, streams: 8}"); got > few+time.Second {
		t.Errorf("eight streams that keep their order take %v, want about %v: they do not fill their windows", got, few)
	}
}

func TestEstimateLearns(t *testing.T) {
	g := parse(t, "why: w\nblocks:\n  - base: {batch: 64}\n    factors: {payload: [256, 1024, 4096]}\n  - base: {batch: 1}")
	m := grid.NewModel(nil)
	before := make([]time.Duration, len(g.Cells))
	for i := range g.Cells {
		before[i] = m.Trial(&g.Cells[i])
	}
	m.Observe(&g.Cells[0], 3*before[0])
	m.Observe(&g.Cells[0], 5*before[0])
	m.Observe(&g.Cells[1], 0) // must be ignored
	near := func(got, want time.Duration) bool { return (got - want).Abs() < time.Millisecond }
	if got := m.Trial(&g.Cells[0]); !near(got, 4*before[0]) {
		t.Errorf("the observed case takes %v, want its mean of %v", got, 4*before[0])
	}
	if got := m.Trial(&g.Cells[1]).Seconds() / before[1].Seconds(); got < 3.8 || got > 4 { // sqrt(15)
		t.Errorf("a case of its kind takes %.2f times as long, want 3.87", got)
	}
	if got := m.Trial(&g.Cells[3]); got != before[3] {
		t.Errorf("a latency case takes %v, want %v as before: no latency trial was observed", got, before[3])
	}
	if got, want := m.Grid(g, 2), 2*(m.Trial(&g.Cells[0])+m.Trial(&g.Cells[1])+m.Trial(&g.Cells[2])+m.Trial(&g.Cells[3])); got != want {
		t.Errorf("the grid takes %v, want the sum of %v", got, want)
	}
}

func TestEstimateOfHeldCases(t *testing.T) {
	m := grid.NewModel(nil)
	oneCase := func(c workload.Case) *workload.PlannedCase {
		return &workload.PlannedCase{Case: resolved(t, c), Sizes: workload.Sizes{Duration: 4 * time.Second}}
	}
	held := func(factor, level string) *workload.PlannedCase {
		c := workload.PlannedCase{Case: workload.Case{Payload: 1024, Batch: 16, Rate: 40_000}}
		if err := c.Set(factor, level); err != nil {
			t.Fatal(err)
		}
		return oneCase(c.Case)
	}
	free := m.Trial(oneCase(workload.Case{Payload: 1024, Batch: 16, Rate: 40_000}))
	slow := m.Trial(held("slow", "*:20MB"))
	stalled := m.Trial(held("stall", "0:3s:10s"))
	if slow < free+time.Second || stalled < free+8*time.Second {
		t.Errorf("free %v, slow %v, stalled for longer than it publishes %v", free, slow, stalled)
	}
	burst := m.Trial(&workload.PlannedCase{Case: resolved(t, workload.Case{Payload: 1024, Burst: 400})})
	if burst > 3*time.Second {
		t.Errorf("a burst of 400 messages is planned for %v", burst)
	}
}

func resolved(t *testing.T, c workload.Case) workload.Case {
	t.Helper()
	c, err := c.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestTurn(t *testing.T) {
	for _, tt := range []struct {
		c     workload.Case
		sizes workload.Sizes
		pair  time.Duration
	}{
		{c: workload.Case{Payload: 256}, pair: 4 * time.Second}, // as in analysis/testdata/awake
		{c: workload.Case{Payload: 256}, sizes: workload.Sizes{Duration: 10 * time.Second}, pair: 11 * time.Second},
		{c: workload.Case{Payload: 4096, Batch: 16, Load: workload.LoadSaturate}, pair: 2300 * time.Millisecond},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		got := 2 * grid.NewModel(nil).Turn(&workload.PlannedCase{Case: c, Sizes: tt.sizes}, 2)
		if (got - tt.pair).Abs() > tt.pair/8 {
			t.Errorf("%s, %+v: a pair takes %v, want about %v", c.Key(), tt.sizes, got, tt.pair)
		}
	}
}
