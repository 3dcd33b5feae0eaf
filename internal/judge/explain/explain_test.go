package explain_test

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/explain"
	"felix/internal/machine/cputime"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

// machine makes records of trials on a noisy machine, as real ones are: each trial has a speed of its own, and the network
// varies most.
type machine struct{ *rand.Rand }

func newMachine(seed uint64) machine { return machine{rand.New(rand.NewPCG(seed, 7))} }

// vary returns v with relative noise.
func (m machine) vary(v, noise float64) *int64 {
	n := int64(v * math.Exp(noise*m.NormFloat64()))
	return &n
}

var stageNames = []string{"client queue", "client write", "network in", "broker ingress", "broker queue", "broker write", "network out", "hand-over"}

// latency returns the record of single messages. extra is what each stage takes longer, in us.
func (m machine) latency(extra map[string]float64) *runrecord.Record {
	c, err := workload.Case{Payload: 256}.Resolve()
	if err != nil {
		panic(err)
	}
	r := &runrecord.Record{Schema: runrecord.Schema, Valid: true, Case: runrecord.Case{Key: c.Key(), Case: c}, CostNs: m.vary(1e9, 0)}
	r.Counts.Delivered = 10_000
	speed, whole := math.Exp(0.1*m.NormFloat64()), 0.0
	for i, us := range []float64{4, 1, 60, 1, 1, 1, 100, 0.4} {
		noise := 0.05
		if strings.HasPrefix(stageNames[i], "network") {
			noise = 0.2
		}
		p50 := m.vary(1e3*(us+extra[stageNames[i]]), noise)
		whole += float64(*p50)
		r.Stages = append(r.Stages, runrecord.Stage{Name: stageNames[i], N: 1000, MeanNs: p50, P50Ns: p50, P99Ns: m.vary(4*float64(*p50), 0.2)})
	}
	r.Latency.EndToEnd = &runrecord.Distribution{N: 10_000, P50Ns: m.vary(whole*speed, 0.02), P99Ns: m.vary(4*whole*speed, 0.2)}
	cpu := 1e4 * 1e3 * (100 + extra["broker ingress"]) // 10,000 messages
	r.Processes = []runrecord.Process{
		{Name: "clients", UserNs: m.vary(5e8*speed, 0.05), SystemNs: m.vary(5e8*speed, 0.05)},
		{Name: "broker", UserNs: m.vary(cpu/2*speed, 0.05), SystemNs: m.vary(cpu/2*speed, 0.05)},
	}
	return r
}

// pairs returns n pairs of trials.
func pairs(n int, base, head func() *runrecord.Record) explain.Trials {
	t := explain.Trials{Name: "cell", Paired: true}
	for range n {
		t.Base, t.Head = append(t.Base, base()), append(t.Head, head())
	}
	t.Case = t.Base[0].Case
	return t
}

func text(t *testing.T, x *explain.Explanation) string {
	t.Helper()
	var b bytes.Buffer
	if err := explained.Of(x).WriteText(&b); err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(b.String(), "\n") {
		if utf8.RuneCountInString(line) > 100 {
			t.Errorf("wider than 100 columns: %s", line)
		}
	}
	return strings.NewReplacer("\\\n"+strings.Repeat(" ", 13), "", "\n"+strings.Repeat(" ", 11), " ", "\\\n", "").Replace(b.String()) // unwrapped
}

// A stage that takes longer must come first, whatever the noise. The explanation must show a rise of the broker's CPU time
// only if it computes there.
func TestLongerStage(t *testing.T) {
	for _, tt := range []struct {
		stage    string
		us       float64
		computes bool
	}{
		{"broker ingress", 60, true},
		{"broker write", 100, false},
		{"network out", 200, false},
	} {
		m := newMachine(1)
		all := pairs(20, func() *runrecord.Record { return m.latency(nil) },
			func() *runrecord.Record { return m.latency(map[string]float64{tt.stage: tt.us}) })
		x := explain.Explain("base", "head", []explain.Trials{all})
		c := &x.Cases[0]
		if !c.Certain() || len(c.Where) == 0 || c.Where[0].At != tt.stage || c.Where[0].Delta < explain.Number(0.9*tt.us) {
			t.Errorf("%s + %v us: %+v", tt.stage, tt.us, c.Where)
		}
		if got := text(t, x); !strings.Contains(got, tt.stage+" takes") || strings.Contains(got, "broker: CPU time") != tt.computes {
			t.Errorf("%s, computes %t:\n%s", tt.stage, tt.computes, got)
		}
		all.Base, all.Head = all.Head, all.Base // the other way round it takes shorter
		if x := explain.Explain("base", "head", []explain.Trials{all}); x.Cases[0].Where[0].At != tt.stage || x.Cases[0].Where[0].Delta > 0 {
			t.Errorf("%s, exchanged: %+v", tt.stage, x.Cases[0].Where)
		}
	}
}

// Messages queue before a stage that has become slower, and can lose far more time there.
func TestSlowerStageComesBeforeItsQueue(t *testing.T) {
	type us = map[string]float64
	for _, tt := range []struct {
		name  string
		extra us
		flood bool
		want  []string
	}{
		{"a queue", us{"broker write": 150, "broker queue": 900}, false, []string{"broker write", "broker queue"}},
		{"a long path, and a side effect", us{"network out": 600, "hand-over": 30}, false, []string{"network out", "hand-over"}},
		{"a flood", us{"broker write": 150, "broker ingress": 7000}, true, []string{"broker write"}},
		{"a flood whose slower step is no stage", us{"broker ingress": 7000}, true, nil},
	} {
		m := newMachine(1)
		trial := func(extra us, msgsPerSec float64) func() *runrecord.Record {
			return func() *runrecord.Record {
				r := m.latency(extra)
				r.Processes, r.Counts.Published, r.Rates.DeliveredMsgsPerSec = nil, r.Counts.Delivered, new(5000.0)
				if tt.flood {
					r.Case.Load, r.Rates.DeliveredMsgsPerSec = workload.LoadFlood, &msgsPerSec
					r.Rates.DeliveredBytesPerSec = new(float64(*m.vary(256*msgsPerSec, 0.02)))
				}
				return r
			}
		}
		c := explain.Explain("base", "head", []explain.Trials{pairs(20, trial(nil, 8000), trial(tt.extra, 5000))}).Cases[0]
		var got []string
		for _, x := range c.Where {
			got = append(got, x.At)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || !c.Certain() {
			t.Errorf("%s: certain %v (-want +got):\n%s", tt.name, c.Certain(), diff)
		}
	}
}

// The stage must be found even if noise hides it in the result.
func TestStageBelowTheNoise(t *testing.T) {
	m := newMachine(2)
	all := pairs(16, func() *runrecord.Record { return m.latency(nil) },
		func() *runrecord.Record { return m.latency(map[string]float64{"broker queue": 3}) })
	x := explain.Explain("base", "head", []explain.Trials{all})
	if c := &x.Cases[0]; c.Certain() || len(c.Where) != 1 || c.Where[0].At != "broker queue" {
		t.Errorf("certain %v, where %+v", c.Certain(), c.Where)
	}
	if got := text(t, x); !strings.Contains(got, "no significant difference") || !strings.Contains(got, "changed    broker queue") {
		t.Error(got)
	}
}

// The result of a ramp is a rate. It must not be read as a latency that makes a change of a stage look small.
func TestStageOfARamp(t *testing.T) {
	m := newMachine(2)
	ramp := func(extra map[string]float64) func() *runrecord.Record {
		return func() *runrecord.Record {
			r := m.latency(extra)
			capacity := float64(*m.vary(1e6, 0.05))
			r.Case.Ramp, r.Rates.CapacityMsgsPerSec = 2, &capacity
			return r
		}
	}
	all := pairs(16, ramp(nil), ramp(map[string]float64{"broker queue": 3}))
	x := explain.Explain("base", "head", []explain.Trials{all})
	if c := &x.Cases[0]; len(c.Where) == 0 || c.Where[0].At != "broker queue" {
		t.Errorf("where %+v, want broker queue", c.Where)
	}
}

// The packets of a flood became smaller, and the rate varies too much to show it. The explanation once named a queueing time,
// which only follows from that.
func TestPacketsBelowTheNoise(t *testing.T) {
	m := newMachine(9)
	packets := func(mtu int) func() *runrecord.Record {
		return func() *runrecord.Record {
			return m.throughput(func(r *runrecord.Record) {
				r.Conns[0].MTUBytes = &mtu
				r.Config.Sockets = []runrecord.Socket{{Process: r.Conns[0].Process, Role: r.Conns[0].Role, GSO: new(true)}}
				r.Stages = []runrecord.Stage{{Name: "network out", P50Ns: m.vary(5e5*float64(mtu)/1436, 0.02)}}
			})
		}
	}
	x := explain.Explain("base", "head", []explain.Trials{pairs(20, packets(1436), packets(1200))})
	if got := text(t, x); x.Cases[0].Certain() || !strings.Contains(got, "changed    publishers to broker: MTU 1436 -> 1200 B") {
		t.Error(got)
	}
}

// Sides that differ only by chance must hardly ever get a story.
func TestNoFalseStories(t *testing.T) {
	racetest.Heavy(t)
	m := newMachine(3)
	same := func() *runrecord.Record { return m.latency(nil) }
	all := []explain.Trials{pairs(20, same, same), pairs(20, same, same)}
	const rounds = 300
	told := 0
	for range rounds {
		for _, a := range all {
			for i := range a.Base {
				if m.IntN(2) == 0 {
					a.Base[i], a.Head[i] = a.Head[i], a.Base[i]
				}
			}
		}
		if c := &explain.Explain("base", "head", all).Cases[0]; c.Certain() || len(c.Where) > 0 {
			told++
		}
	}
	if told > rounds/40 {
		t.Errorf("%d of %d comparisons of the same thing were explained, want at most 2.5 %%", told, rounds)
	}
}

// throughput returns the record of a flood. A system slows down in proportion to its CPU time, and while a queue is full.
func (m machine) throughput(change func(*runrecord.Record)) *runrecord.Record {
	c, err := workload.Case{Payload: 4096, Batch: 64}.Resolve()
	if err != nil {
		panic(err)
	}
	r := &runrecord.Record{Schema: runrecord.Schema, Valid: true, Case: runrecord.Case{Key: c.Key(), Case: c}, CostNs: m.vary(2e9, 0)}
	r.Counts.Delivered, r.Rates.MessagesPerFrame = 200_000, 64
	id, peer := "clients/c1", "broker/c1"
	calls, datagrams := int64(18_000), int64(600_000)
	r.Conns = []runrecord.Conn{
		{ID: "clients/c2", Role: "publisher", BytesSent: 850e6, PacketsSent: datagrams, DatagramsSent: &datagrams, SendCalls: &calls},
		{ID: id, Role: "subscriber", Peer: &peer},
		{ID: peer, Role: "broker", Peer: &id, BytesSent: 850e6, PacketsSent: datagrams, DatagramsSent: &datagrams, SendCalls: &calls},
	}
	size := 16e3
	r.Wakeups = []runrecord.Wakeup{
		{Place: "publish_executor", Count: 50_000, BytesPerWakeup: new(12e3)},
		{Place: "writer_write", Count: 50_000, BytesPerWakeup: &size, ItemsHist: runrecord.Histogram{{1, 5000}, {16, 45_000}}},
	}
	for i := range r.Conns {
		r.Conns[i].CongestionEvents, r.Conns[i].LostBy = m.vary(10, 0.1), &runrecord.LostBy{Kernel: new(int64)}
	}
	r.Processes = []runrecord.Process{{Name: "clients", UserNs: m.vary(1.5e9, 0.05), SystemNs: m.vary(4e8, 0.05)},
		{Name: "broker", UserNs: m.vary(1.5e9, 0.05), SystemNs: m.vary(4e8, 0.05)}}
	r.Checkpoints = []runrecord.Checkpoint{{Name: "ingress admission", BlockedNs: m.vary(1e6, 0.1)}, {Name: "subscriber queue", BlockedNs: m.vary(1e6, 0.1)}}
	r.Processes[0].AllocBytes = m.vary(2e7, 0.01)
	change(r)
	cpu := 0.0
	for _, p := range r.Processes {
		cpu += float64(*p.UserNs + *p.SystemNs)
	}
	working := 1 - float64(*r.Checkpoints[1].BlockedNs)/2e9
	rate := working * 1.9 * 819e6 / (cpu / 1e9) * math.Exp(0.05*m.NormFloat64())
	r.Rates.DeliveredBytesPerSec = &rate
	return r
}

// For a rate, the explanation begins with what makes the work dearer, not with what follows from it.
func TestCauseOfLowerRate(t *testing.T) {
	dearer := func(p *runrecord.Process, times float64) {
		*p.UserNs, *p.SystemNs = int64(float64(*p.UserNs)*times), int64(float64(*p.SystemNs)*times)
	}
	m := newMachine(4)
	for _, tt := range []struct {
		name, first string
		change      func(*runrecord.Record)
	}{
		{"a packet a call", "publishers to broker: datagrams a send call 33.3 -> 1.00", func(r *runrecord.Record) {
			for i := range r.Conns {
				r.Conns[i].SendCalls = r.Conns[i].DatagramsSent
			}
			dearer(&r.Processes[0], 2)
			dearer(&r.Processes[1], 2)
		}},
		{"small writes", "writer write: bytes at once 16.0 -> 2.00 kB", func(r *runrecord.Record) {
			*r.Wakeups[1].BytesPerWakeup = 2000
			dearer(&r.Processes[1], 2)
		}},
		{"small writes, which leave room for small steps", "writer write: bytes at once 16.0 -> 2.00 kB", func(r *runrecord.Record) {
			*r.Wakeups[0].BytesPerWakeup, *r.Wakeups[1].BytesPerWakeup = 2000, 2000
			dearer(&r.Processes[1], 2)
		}},
		{"one message at a time", "writer write: wake-ups for a single item 10.0 -> 100.0 %", func(r *runrecord.Record) {
			r.Wakeups[1].ItemsHist = runrecord.Histogram{{1, 50_000}}
			dearer(&r.Processes[1], 2)
		}},
		{"small writes, and the losses of many packets", "writer write: bytes at once 16.0 -> 2.00 kB", func(r *runrecord.Record) {
			*r.Wakeups[1].BytesPerWakeup = 2000
			r.Conns[2].LostBy.Kernel = m.vary(5_000, 0.001)
			dearer(&r.Processes[1], 2)
		}},
		{"losses again and again", "publishers to broker: congestion events", func(r *runrecord.Record) {
			r.Conns[0].CongestionEvents = m.vary(500, 0.1)
			dearer(&r.Processes[0], 2)
		}},
		{"losses in the kernel", "broker to subscribers: packets lost in the receiving kernel", func(r *runrecord.Record) {
			r.Conns[0].CongestionEvents = m.vary(500, 0.01)
			r.Conns[2].LostBy.Kernel = m.vary(5_000, 0.1)
			dearer(&r.Processes[0], 2)
		}},
		{"a slow subscriber", "subscriber queue: waiting because it is full", func(r *runrecord.Record) {
			r.Checkpoints[0].BlockedNs = m.vary(1.2e9, 0.001) // the ingress waits for this queue, and varies less
			r.Checkpoints[1].BlockedNs = m.vary(1.2e9, 0.1)
		}},
		{"full queues take memory", "subscriber queue: waiting because it is full", func(r *runrecord.Record) {
			r.Checkpoints[1].BlockedNs = m.vary(1e9, 0.1)
			*r.CostNs *= 2 // the same work takes twice as long, so the processors are half as busy
			*r.Processes[0].AllocBytes *= 3
		}},
		{"small frames", "publish writer: messages a frame 64.0 -> 4.00", func(r *runrecord.Record) {
			r.Rates.MessagesPerFrame, *r.Wakeups[1].BytesPerWakeup = 4, 2000
			dearer(&r.Processes[0], 2)
		}},
		{"a busy broker", "broker: CPU time", func(r *runrecord.Record) { dearer(&r.Processes[1], 2) }},
	} {
		all := pairs(12, func() *runrecord.Record { return m.throughput(func(*runrecord.Record) {}) },
			func() *runrecord.Record { return m.throughput(tt.change) })
		got := text(t, explain.Explain("base", "head", []explain.Trials{all}))
		if !strings.Contains(got, "where      "+tt.first) || !strings.Contains(got, "lower [") {
			t.Errorf("%s: want %q first in:\n%s", tt.name, tt.first, got)
		}
	}
}

// The cause of smaller packets was that the clients take more time.
func TestCauseOfARateBeginsWithItsOrigin(t *testing.T) {
	m := newMachine(4)
	trial := func(perCall int64, cpuNs float64) func() *runrecord.Record {
		return func() *runrecord.Record {
			r := m.throughput(func(r *runrecord.Record) {
				r.Conns[0].SendCalls, r.Processes[0].UserNs = new(*r.Conns[0].DatagramsSent/perCall), m.vary(cpuNs, 0.02)
			})
			r.Counts.Published, r.Rates.DeliveredMsgsPerSec = r.Counts.Delivered, new(*r.Rates.DeliveredBytesPerSec/4096)
			return r
		}
	}
	x := explain.Explain("base", "head", []explain.Trials{pairs(14, trial(30, 1.5e9), trial(1, 4e9))})
	const want = "publishers to broker: datagrams a send call 30.0 -> 1.00, and the clients take more time: "
	if got := explained.CauseSentence(&x.Cases[0]); !strings.HasPrefix(got, want) {
		t.Errorf("cause %q, want it to begin with %q", got, want)
	}
}

// If subscribers fall too far behind on one side only, its trials are not valid. Then the explanation must say what limits them.
func TestOneSideFallsBehind(t *testing.T) {
	m := newMachine(9)
	all := pairs(1, func() *runrecord.Record { return m.throughput(func(*runrecord.Record) {}) },
		func() *runrecord.Record { return m.throughput(func(*runrecord.Record) {}) })
	for range 5 {
		all.HeadInvalid = append(all.HeadInvalid, m.throughput(func(r *runrecord.Record) {
			r.Valid, r.Reasons = false, []string{"buffer-absorbed: the slowest subscriber was up to 6 MB behind"}
			r.Bottleneck = &runrecord.Bottleneck{Code: runrecord.BottleneckUnknown, Evidence: "the subscriber queue (5) is full"}
		}))
	}
	all.BaseEnded, all.HeadEnded = 6, 6
	const limit = "their limit is unknown: the subscriber queue (5) is full"
	if got := text(t, explain.Explain("base", "head", []explain.Trials{all})); strings.Contains(got, limit) {
		t.Errorf("5 of 6 trials can be chance, but the explanation says:\n%s", got)
	}
	all.OnlyHeadInvalid = true
	if got := text(t, explain.Explain("base", "head", []explain.Trials{all})); !strings.Contains(got, "5 of 6 trials of head are invalid") || !strings.Contains(got, limit) {
		t.Errorf("want %q in:\n%s", limit, got)
	}
}

// Trials of one side can be invalid by chance. The p-value is then at most 1.
func TestInvalidByChance(t *testing.T) {
	m := newMachine(9)
	latency := func() *runrecord.Record { return m.latency(nil) }
	all := pairs(1, latency, latency)
	all.HeadInvalid, all.BaseEnded, all.HeadEnded, all.OnlyHeadInvalid = all.Head, 8, 9, true
	if p := explain.Explain("base", "head", []explain.Trials{all}).Cases[0].Invalid.P; p != 1 {
		t.Errorf("p = %v, want 1", p)
	}
}

// A process can be profiled on one side only. That must not hide what would have been found in the others.
func TestProcessProfiledOnOneSide(t *testing.T) {
	m := newMachine(9)
	latency := func() *runrecord.Record { return m.latency(nil) }
	all := pairs(1, latency, latency)
	profile := func(process string) explain.Profile {
		cost := &cputime.Cost{Spent: cputime.Spent{Samples: 100, CPU: time.Second}}
		return explain.Profile{Process: process, Work: 1000, Costs: cputime.Costs{{Function: "f"}: cost}}
	}
	all.BaseProfiles = []explain.Profile{profile("broker")}
	all.HeadProfiles = []explain.Profile{profile("broker"), profile("clients")}
	c := explain.Explain("base", "head", []explain.Trials{all}).Cases[0].Code
	if want := explain.Number(160); math.Abs(float64(c.Detectable-want)) > 1e-6 { // 16 samples of 10 ms in 1000 deliveries
		t.Errorf("detectable: %v us, want %v", c.Detectable, want)
	}
}

// The server of another project cannot be profiled. It had become slower, and the explanation said that no function had changed.
func TestServerWithoutProfile(t *testing.T) {
	m := newMachine(9)
	all := pairs(20, func() *runrecord.Record { return m.latency(nil) }, func() *runrecord.Record { return m.latency(nil) })
	all.KnownWorse = []runrecord.Metric{runrecord.P50}
	cost := &cputime.Cost{Spent: cputime.Spent{Samples: 100, CPU: time.Second}}
	all.BaseProfiles = []explain.Profile{{Process: "clients", Work: 1000, Costs: cputime.Costs{{Function: "f"}: cost}}}
	all.HeadProfiles = all.BaseProfiles
	var text bytes.Buffer
	if err := explained.Of(explain.Explain("base", "head", []explain.Trials{all})).WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if want := "no profile of the process broker"; !strings.Contains(text.String(), want) {
		t.Errorf("no %q in\n%s", want, &text)
	}
}

// A setting of the machine that differs must be named, also if only one of several sysctls does.
func TestMachinesDiffer(t *testing.T) {
	m := newMachine(8)
	record := func(backlog string, mtu int) func() *runrecord.Record {
		return func() *runrecord.Record {
			r := m.latency(nil)
			r.Host.Facts = json.RawMessage(`{"cores":2,"sysctls":{"net.core.busy_poll":"0","net.core.netdev_max_backlog":"` + backlog + `"}}`)
			r.Host.Interface = &runrecord.Interface{Name: "eth0", MTUBytes: mtu}
			return r
		}
	}
	x := explain.Explain("base", "head", []explain.Trials{pairs(3, record("1000", 1500), record("16384", 9000))})
	want := []explain.Difference{
		{Kind: "machine", Name: "MTU of the network interface", Base: "1500", Head: "9000"},
		{Kind: "machine", Name: "net.core.netdev_max_backlog", Base: "1000", Head: "16384"},
	}
	if got := x.Cases[0].SetupDifferences; !slices.Equal(got, want) {
		t.Errorf("differences %+v, want %+v", got, want)
	}
}

// Without pairs the trials are compared as samples.
func TestSamples(t *testing.T) {
	m := newMachine(5)
	all := pairs(12, func() *runrecord.Record { return m.latency(nil) },
		func() *runrecord.Record { return m.latency(map[string]float64{"broker ingress": 80}) })
	all.Paired, all.Base = false, all.Base[:9]
	x := explain.Explain("one", "other", []explain.Trials{all})
	if c := &x.Cases[0]; len(c.Where) == 0 || c.Where[0].At != "broker ingress" || c.BaseTrials != 9 {
		t.Errorf("%+v", c.Where)
	}
}

// Whatever the records lack, the explanation must say something, and its JSON must be valid.
func TestSparseRecords(t *testing.T) {
	m := newMachine(6)
	bare := func() *runrecord.Record {
		r := m.latency(nil)
		return &runrecord.Record{Case: r.Case, Valid: true}
	}
	for name, trials := range map[string][]explain.Trials{
		"nothing": nil, "no trials": {{Name: "x"}}, "bare": {pairs(8, bare, bare)},
		"one side": {pairs(8, bare, func() *runrecord.Record { return m.latency(nil) })},
		"one pair": {pairs(1, func() *runrecord.Record { return m.latency(nil) }, func() *runrecord.Record { return m.latency(nil) })},
	} {
		x := explain.Explain("base", "head", trials)
		if got := text(t, x); !strings.HasPrefix(got, "effect") && !strings.Contains(got, "\neffect") || strings.Contains(got, "NaN") {
			t.Errorf("%s: %s", name, got)
		}
		var b bytes.Buffer
		if err := x.WriteJSON(&b); err != nil || !json.Valid(b.Bytes()) {
			t.Errorf("%s: %v", name, err)
		}
		if err := explained.Of(x).WriteMarkdown(&b); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A change from 16 unacknowledged publishes to the default of 1 once read "inflight: 16 -> none".
func TestParameterAtItsDefault(t *testing.T) {
	m := newMachine(9)
	latency := func() *runrecord.Record { return m.latency(nil) }
	all := pairs(1, latency, latency)
	all.Base[0].Case.Key += " inflight=16"
	const want = "case inflight: 16 -> default"
	if got := text(t, explain.Explain("base", "head", []explain.Trials{all})); !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
}

// Three trials once gave "no significant difference: p50 73.2 % lower [71.2, 79.2]". The number of trials that the text
// asks for must be the least that finds a gross difference.
func TestTooFewTrials(t *testing.T) {
	for _, tt := range []struct {
		paired bool
		needed int
		asks   string
	}{{true, 10, "needs 10 pairs"}, {false, 6, "needs 6 trials on each side"}} {
		for n := 1; n <= tt.needed; n++ {
			m := newMachine(3)
			all := pairs(n, func() *runrecord.Record { return m.latency(nil) },
				func() *runrecord.Record { return m.latency(map[string]float64{"broker queue": 5000}) })
			all.Paired = tt.paired
			x := explain.Explain("base", "head", []explain.Trials{all})
			got := strings.Join(explained.Paragraphs(x)[1].Lines, "\n")
			if few := n < tt.needed; x.Cases[0].Certain() == few || strings.Contains(got, tt.asks) != few ||
				strings.Contains(got, "significant") || strings.Contains(got, "[") == few {
				t.Errorf("paired %v, n=%d: %s", tt.paired, n, got)
			}
		}
	}
}

// A server that grew from 10.2 to 12.8 MB was once called "the same within 5 %".
func TestMemoryBelowItsFloor(t *testing.T) {
	for headBytes, want := range map[float64]string{
		10.2e6: "; memory",
		12.8e6: "changed too little to matter: memory",
		16e6:   "broker: peak memory",
	} {
		m := newMachine(1)
		trial := func(rss, slowerUs float64) func() *runrecord.Record {
			return func() *runrecord.Record {
				r := m.latency(map[string]float64{"broker write": slowerUs})
				r.Processes[1].MaxRSSBytes = m.vary(rss, 0.01)
				return r
			}
		}
		x := explain.Explain("base", "head", []explain.Trials{pairs(20, trial(10.2e6, 0), trial(headBytes, 100))})
		if got := text(t, x); !strings.Contains(got, want) || strings.Count(got, "memory") != 1 {
			t.Errorf("%v bytes: want %q and no more about memory in:\n%s", headBytes, want, got)
		}
	}
}
