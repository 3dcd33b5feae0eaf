package explain_test

import (
	stdcmp "cmp"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/explain"
	"felix/internal/judge/pairing"
	"felix/internal/machine/cputime"
	"felix/internal/machine/waitfor"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
)

// server describes one side of a comparison. Times are in us per message. Zero values stand for a sound server.
type server struct {
	p50, p99, rate                          float64
	cpu, clientCPU, disk, runQueue, rtt, mb float64 // beyond those of the sound server
	bottleneck                              runrecord.BottleneckCode
	waits                                   []wait
	functions                               map[string]float64 // CPU time in the profile

	loopback  bool    // the connection is over it
	ownEndRTT float64 // what the server's end of the connection sees; 0 if that end is unknown
}

type wait struct {
	function      string
	kind          waitfor.Kind
	perSecond, us float64
}

// record returns a trial of one second.
func (s server) record() *runrecord.Record {
	r, rate := newMachine(1).latency(nil), stdcmp.Or(s.rate, 1000)
	total := func(us float64) int64 { return int64(us * 1e3 * rate) }
	r.SessionID = new("session")
	otherRepository(r)
	r.Counts.Published, r.Counts.Delivered = int64(rate), int64(rate)
	r.Rates.PublishedMsgsPerSec, r.Rates.DeliveredMsgsPerSec = &rate, &rate
	r.Latency.EndToEnd.P50Ns, r.Latency.EndToEnd.P99Ns = new(int64(1e3*stdcmp.Or(s.p50, 100))), new(int64(1e3*stdcmp.Or(s.p99, 5000)))
	r.Processes = []runrecord.Process{
		{Name: "clients", UserNs: new(total(40 + s.clientCPU)), SystemNs: new(int64)},
		{Name: "broker", UserNs: new(total(40 + s.cpu)), SystemNs: new(int64), MaxRSSBytes: new(int64(1e6 * (10 + s.mb)))},
	}
	r.Conns = []runrecord.Conn{{Role: "publisher", RTTMinNs: int64(1e3 * (10 + s.rtt))}}
	if s.loopback {
		r.Conns[0].Remote = "127.0.0.1:5000"
	}
	if s.ownEndRTT > 0 {
		r.Conns[0].Peer = new("broker/c1")
		r.Conns = append(r.Conns, runrecord.Conn{ID: "broker/c1", Role: "broker", RTTMinNs: int64(1e3 * s.ownEndRTT)})
	}
	r.Activity = &runrecord.Activity{Server: &runrecord.ProgramActivity{
		Looks: 100, Threads: []runrecord.Thread{{RunQueueNs: total(s.runQueue)}},
		Waits: []runrecord.Wait{{Kind: waitfor.Disk, Call: "fdatasync", Ns: total(s.disk), Looks: 50}},
	}}
	if s.bottleneck != "" {
		r.Bottleneck = &runrecord.Bottleneck{Code: s.bottleneck}
	}
	return r
}

func (s server) profiles() []explain.Profile {
	rate := stdcmp.Or(s.rate, 1000)
	p := explain.Profile{
		Process: "broker", File: "broker.cpu.pprof", Work: rate, MsgsPerSec: rate, UsedNs: (40 + s.cpu) * 1e3 * rate,
		Costs: cputime.Costs{}, Waits: &cputime.Waits{Covered: time.Second, ByWaiter: map[cputime.Waiter]cputime.Waited{}},
	}
	for name, us := range s.functions {
		cpu := time.Duration(us * 1e3 * rate)
		p.Costs[cputime.Spender{Function: name}] = &cputime.Cost{Spent: cputime.Spent{Samples: cpu.Milliseconds(), CPU: cpu}}
	}
	for _, w := range s.waits {
		waited := cputime.Waited{Count: int64(w.perSecond), Time: time.Duration(w.perSecond * w.us * 1e3)}
		waiter := cputime.Waiter{Function: w.function, Kind: w.kind}
		if w.kind == waitfor.File {
			waiter.Call = "write"
		}
		p.Waits.ByWaiter[waiter] = waited
	}
	return []explain.Profile{p, p, p}
}

func explainServers(base, head server, failed runrecord.Metric) *explain.Explanation {
	all := pairs(4, base.record, head.record)
	all.BaseProfiles, all.HeadProfiles, all.KnownWorse = base.profiles(), head.profiles(), []runrecord.Metric{failed}
	return explain.Explain("base", "head", []explain.Trials{all})
}

// The explanation once knew only CPU time, and blamed the scheduler for a sleep.
func TestCauseSentence(t *testing.T) {
	const p50, rate = runrecord.P50, runrecord.DeliveredMsgsPerSec
	nap, ticker := wait{"nap", waitfor.Sleep, 1000, 260}, wait{"sweep", waitfor.Sleep, 100, 10_000}
	for _, tt := range []struct {
		name       string
		base, head server
		failed     runrecord.Metric
		want       string
	}{
		{"a sleep", server{}, server{p50: 424, cpu: 58, waits: []wait{nap}}, p50,
			"the server sleeps in nap: 260 us of the 324 us by which the median latency rose"},
		{"a sleep that is gone", server{p50: 424, waits: []wait{nap}}, server{}, p50,
			"the server sleeps less in nap: 260 us of the 324 us by which the median latency fell"},
		{"a sleep that nothing has seen", server{}, server{p50: 424, cpu: 58}, p50,
			"the cause is unknown: no measured time accounts for 266 us of the 324 us by which the median latency rose"},
		{"one sync for several messages", server{rate: 5000}, server{rate: 5000, p50: 900, disk: 150}, p50,
			"the server waits for the disk in fdatasync: 600 us of the 800 us by which the median latency rose"},
		{"a sync under a lock", server{},
			server{p50: 600, waits: []wait{{"store", waitfor.Disk, 1000, 400}, {"enter", waitfor.Lock, 3000, 400}}}, p50,
			"the server waits for the disk in store: 400 us of the 500 us by which the median latency rose"},
		{"writes to the page cache", server{}, server{p50: 200, cpu: 90, waits: []wait{{"log", waitfor.File, 1000, 90}}}, p50,
			"the server uses more CPU time: 90 us of the 100 us by which the median latency rose"},
		{"a full pipe", server{}, server{p50: 500, waits: []wait{{"log", waitfor.File, 1000, 390}}}, p50,
			"the server waits to write to a pipe or file in log (write): 350 us of the 400 us by which the median latency rose"},
		{"work beside a new ticker", server{}, server{p50: 200, cpu: 90, waits: []wait{ticker}, functions: map[string]float64{"crc": 90}}, p50,
			"the server uses more CPU time in crc: 90 us of the 100 us by which the median latency rose"},
		{"work beside a renamed sleep", server{p50: 400, waits: []wait{nap}},
			server{p50: 500, cpu: 90, waits: []wait{{"rest", waitfor.Sleep, 1000, 260}}}, p50,
			"the server uses more CPU time: 90 us of the 100 us by which the median latency rose"},
		{"a lower rate beside a ticker", server{rate: 20_000, waits: []wait{ticker}}, server{rate: 10_000, cpu: 50, waits: []wait{ticker}}, rate,
			"the server uses more CPU time: all of the 50 us by which the time per published message rose"},
		{"a rare pause", server{}, server{p99: 45_000, waits: []wait{{"snapshot", waitfor.Lock, 1, 40_000}}}, runrecord.P99,
			"the server waits for a lock in snapshot: 30 ms of the 40 ms by which the p99 latency rose"},
		{"a busy CPU", server{}, server{p50: 200, runQueue: 80}, p50,
			"the server waits for a CPU: 80 us of the 100 us by which the median latency rose"},
		{"a longer path", server{}, server{p50: 1100, rtt: 950}, p50,
			"the network takes more time: 950 us of the 1000 us by which the median latency rose"},
		{"a longer path that both ends see", server{ownEndRTT: 10}, server{p50: 1100, rtt: 950, ownEndRTT: 960}, p50,
			"the network takes more time: 950 us of the 1000 us by which the median latency rose"},
		{"a path in place of loopback", server{loopback: true}, server{p50: 1100, rtt: 950}, p50,
			"the network takes more time: 950 us of the 1000 us by which the median latency rose"},
		{"work that delays QUIC's ACKs on loopback", server{loopback: true}, server{loopback: true, p50: 250, cpu: 140, rtt: 120}, p50,
			"the server uses more CPU time: 140 us of the 150 us by which the median latency rose"},
		{"work that delays QUIC's ACKs on a path", server{ownEndRTT: 10}, server{ownEndRTT: 10, p50: 250, cpu: 140, rtt: 120}, p50,
			"the server uses more CPU time: 140 us of the 150 us by which the median latency rose"},
		{"losses", server{rate: 2000}, server{bottleneck: runrecord.BottleneckLoss}, rate,
			"the network takes more time, because of packet loss: all of the 500 us by which the time per published message rose"},
		{"a quota", server{rate: 2000}, server{bottleneck: runrecord.BottleneckQuota}, rate, "the bottleneck has become a quota"},
		{"the same clients", server{}, server{p50: 200, clientCPU: 70}, p50,
			"the cause is unknown: no measured time accounts for all of the 100 us by which the median latency rose"},
		{"memory", server{}, server{mb: 30}, runrecord.PeakRSSBytes, "the cause is unknown: there are no heap profiles"},
	} {
		c := &explainServers(tt.base, tt.head, tt.failed).Cases[0]
		if diff := cmp.Diff(tt.want, explained.CauseSentence(c)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		if explained.NextStep(c) == "" {
			t.Errorf("%s: no next step", tt.name)
		}
	}
}

// A head that sleeps for longer than the gap between two messages has no valid trial.
func TestCauseOfFallingBehind(t *testing.T) {
	for want, head := range map[string]server{
		"the server sleeps in nap: 900 us of the 1000 us that each message now takes, so it falls behind": {
			cpu: 58, waits: []wait{{"nap", waitfor.Sleep, 1000, 900}},
		},
		"": {cpu: 58},
	} {
		base, behind := server{rate: 1050}, head.record()
		behind.Invalidate(finding.CodeRateNotSustained.Reason("the backlog kept growing"))
		pair := pairing.Pair{Base: base.record(), Head: behind}
		all := explain.PairsOf(&pairing.PairedCase{Case: behind.Case, Pairs: []pairing.Pair{pair, pair, pair}})
		all.BaseProfiles, all.HeadProfiles, all.OnlyHeadInvalid = base.profiles(), head.profiles(), true
		if diff := cmp.Diff(want, explained.CauseSentence(&explain.Explain("base", "head", []explain.Trials{all}).Cases[0])); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestPartsAddUp(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	us := func() float64 { return float64(random.IntN(2) * random.IntN(400)) }
	side := func() server {
		return server{p50: 50 + us(), cpu: us(), clientCPU: us(), disk: us(), runQueue: us(), rtt: us(),
			waits: []wait{{"nap", waitfor.Sleep, us(), us()}, {"enter", waitfor.Lock, us(), us()}}}
	}
	for range 100 {
		base, head := side(), side()
		parts, change := explainServers(base, head, runrecord.P50).Cases[0].Parts, 1e3*(head.p50-base.p50)
		left := change
		for i, p := range parts {
			left -= p.Ns
			inOrder := i == 0 || math.Abs(p.Ns) <= math.Abs(parts[i-1].Ns)
			if p.Kind == explain.PartUnexplained {
				inOrder = i == len(parts)-1
			}
			if !inOrder || p.Ns*change <= 0 {
				t.Errorf("part %d of %+v is out of order or against a change of %v ns", i, parts, change)
			}
		}
		if !(math.Abs(left) < 1) {
			t.Errorf("%+v leave %v of %v ns", parts, left, change)
		}
	}
}

// Profiles with a tenth of the CPU time once supported "a new cost of 6.4 us per delivery would have been found".
func TestProfilesThatLackTime(t *testing.T) {
	type us = map[string]float64
	for _, tt := range []struct {
		base, head  us
		cpu         float64
		want, wrong string
	}{
		{us{"parse": 40}, us{"parse": 40}, 0, "would have been found", "rule out"},
		{us{"parse": 4}, us{"parse": 4}, 0, "hold only 10 % of the measured CPU time", "a new cost"},
		{us{"parse": 4}, us{"parse": 39, "trace": 101}, 100, "trace takes 101 us more", "parse"},
	} {
		x := explainServers(server{functions: tt.base}, server{p50: 200, cpu: tt.cpu, functions: tt.head}, runrecord.P50)
		if got := text(t, x); !strings.Contains(got, tt.want) || strings.Contains(got, tt.wrong) {
			t.Errorf("want %q and no %q in:\n%s", tt.want, tt.wrong, got)
		}
	}
}

func TestCauseOfAWatchedFigure(t *testing.T) {
	sideOf := func(s server, churnNs, clientBytes int64) func() *runrecord.Record {
		return func() *runrecord.Record {
			r := s.record()
			r.Crowd = &runrecord.Crowd{Churn: &runrecord.Arrivals{Latency: &runrecord.Distribution{P50Ns: &churnNs}}}
			r.Processes[0].MaxRSSBytes = &clientBytes
			return r
		}
	}
	for _, tt := range []struct {
		head                 server
		churnNs, clientBytes int64
		failed               runrecord.Metric
		want                 string
	}{
		{server{waits: []wait{{"subscribe", waitfor.Sleep, 100, 30_000}}}, 36e6, 40e6, runrecord.ChurnP50,
			"the server sleeps in subscribe: 30 ms of the 32 ms by which the median time to a new client's message rose"},
		{server{cpu: 3000}, 36e6, 40e6, runrecord.ChurnP50,
			"the cause is unknown: no measured time accounts for all of the 32 ms by which the median time to a new client's message rose"},
		{server{}, 4e6, 170e6, runrecord.ClientPeakDataBytes, "the cause is unknown: there are no heap profiles"},
		{server{clientCPU: 120}, 4e6, 40e6, runrecord.ClientCPUPerDelivery,
			"the cause is unknown: no single function has much of the 120 us by which the CPU time per published message rose"},
	} {
		all := pairs(4, sideOf(server{}, 4e6, 40e6), sideOf(tt.head, tt.churnNs, tt.clientBytes))
		all.Case.Churn, all.KnownWorse = 100, []runrecord.Metric{tt.failed}
		all.BaseProfiles, all.HeadProfiles = server{}.profiles(), tt.head.profiles()
		if diff := cmp.Diff(tt.want, explained.CauseSentence(&explain.Explain("base", "head", []explain.Trials{all}).Cases[0])); diff != "" {
			t.Errorf("%s: %s", tt.failed, diff)
		}
	}
}
