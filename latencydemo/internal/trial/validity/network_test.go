package validity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/transport"
	"felix/internal/machine/netstat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// connectedTrial returns a finished trial of two publishers and a subscriber. Each of them has a connection to the
// broker's one socket, at port 5000.
func connectedTrial(t *testing.T, edit func(name string, line *transport.Timeline)) *judgement {
	t.Helper()
	p := resolved(t, workload.Case{Payload: 256, Publishers: 2, PubConns: 2, Topology: workload.TopologySplit})
	line := func(name, role, local, remote, pair string, sent uint64) transport.Timeline {
		n := func(v uint64) *uint64 { return &v }
		mtu, on := 1400, true
		l := transport.Timeline{
			Final: transport.ConnStats{
				ID: name, Role: role, Local: "127.0.0.1:" + local, Remote: "127.0.0.1:" + remote, Pair: pair, MTUBytes: &mtu,
				BytesSent: sent, PacketsSent: sent / 1000, PacketsReceived: 500, DatagramsReceived: n(500), SharedSocket: role == "broker",
			},
			Marked: &transport.ConnStats{DatagramsReceived: n(0)},
			Socket: transport.SocketInfo{GRO: &on},
		}
		edit(name, &l)
		return l
	}
	here := role.MachineResult{UDP: netstat.UDP{Drops: map[int]uint64{5000: 0, 6001: 0, 6002: 0, 7001: 0}}}
	return &judgement{Plan: p, Observed: observe.Observed{Timeline: observe.Timeline{MeasureStart: 1}, Machine: here, Results: observe.Results{
		Pubs: &role.Result{Publisher: &role.PublisherCounts{}, Conns: []transport.Timeline{line("p1", "publisher", "6001", "5000", "1", 40_000), line("p2", "publisher", "6002", "5000", "2", 900_000)}},
		Subs: &role.Result{Conns: []transport.Timeline{line("s1", "subscriber", "7001", "5000", "3", 1000)}},
		Broker: &role.Result{Conns: []transport.Timeline{
			line("b1", "broker", "5000", "6001", "1", 2000), line("b2", "broker", "5000", "6002", "2", 3000), line("b3", "broker", "5000", "7001", "3", 800_000),
		}},
		Counters: &role.ServerCounts{},
	}}}
}

func connOf(t *testing.T, r *runrecord.Record, id string) runrecord.Conn {
	t.Helper()
	i := slices.IndexFunc(r.Conns, func(c runrecord.Conn) bool { return strings.HasSuffix(c.ID, "/"+id) })
	if i < 0 {
		t.Fatalf("no connection %s in %+v", id, r.Conns)
	}
	return r.Conns[i]
}

// The kernel's share of the losses must come from the drops of the receiver's socket. Earlier it came from the drops
// of the whole machine, whatever program they belonged to. And one dropped datagram counted as one packet, though
// with GRO it can hold 46. So most losses of a full socket were charged to the path.
func TestLossIsAttributed(t *testing.T) {
	for _, tt := range []struct {
		why   string
		lost  map[string]uint64 // packets, by connection end
		drops map[int]uint64    // by port
		of    string
		want  string // kernel, own queue, path
	}{
		{"nothing is lost", nil, nil, "p1", "0 0 0"},
		{"a full socket of another program", map[string]uint64{"p1": 7}, map[int]uint64{9999: 50}, "p1", "0 0 7"},
		{"a full socket of the broker", map[string]uint64{"p1": 60}, map[int]uint64{5000: 2}, "p1", "60 0 0"},
		{"more than the drops can hold", map[string]uint64{"p1": 100}, map[int]uint64{5000: 2}, "p1", "92 0 8"},
		{"a full socket of the subscriber", map[string]uint64{"b3": 5}, map[int]uint64{7001: 1}, "b3", "5 0 0"},
		{"two that lose on their way to one full socket", map[string]uint64{"p1": 60, "p2": 1}, map[int]uint64{5000: 2}, "p1", "? 0 ?"},
		{"two that lose on their way to a socket that is not full", map[string]uint64{"p1": 60, "p2": 1}, nil, "p2", "0 0 1"},
	} {
		x := connectedTrial(t, func(name string, l *transport.Timeline) { l.Final.PacketsLost = tt.lost[name] })
		for port, n := range tt.drops {
			x.Machine.UDP.Drops[port] = n
		}
		r := x.apply(t, x.judgeNetwork)
		if got := lostBy(t, r, tt.of); got != tt.want {
			t.Errorf("%s: %s lost by kernel, own queue, path: %s, want %s", tt.why, tt.of, got, tt.want)
		}
	}
	// This machine's kernel does not count the drops of a socket on another machine.
	x := connectedTrial(t, func(string, *transport.Timeline) {})
	delete(x.Machine.UDP.Drops, 5000)
	r := x.apply(t, x.judgeNetwork)
	if got, want := lostBy(t, r, "p1"), "? 0 ?"; got != want {
		t.Errorf("a socket on another machine: %s, want %s", got, want)
	}
}

func lostBy(t *testing.T, r *runrecord.Record, id string) string {
	t.Helper()
	text := func(n *int64) string {
		if n == nil {
			return "?"
		}
		return fmt.Sprint(*n)
	}
	by := connOf(t, r, id).LostBy
	return text(by.Kernel) + " " + text(by.OwnQueue) + " " + text(by.Path)
}

// Packets that the receiving connection did not take from its socket were dropped by its own queue. They must not
// count as drops of the kernel.
func TestLossInTheReceiversQueue(t *testing.T) {
	x := connectedTrial(t, func(name string, l *transport.Timeline) {
		switch name {
		case "p1":
			l.Final.PacketsLost = 30
		case "b1":
			l.Final.PacketsReceived -= 20
		}
	})
	x.Machine.UDP.Drops[5000] = 1
	r := x.apply(t, x.judgeNetwork)
	if got, want := lostBy(t, r, "p1"), "10 20 0"; got != want {
		t.Errorf("lost by kernel, own queue, path: %s, want %s", got, want)
	}
}

func TestLossesOfTheWarmup(t *testing.T) {
	x := connectedTrial(t, func(name string, l *transport.Timeline) {
		switch name {
		case "p1":
			l.Marked.PacketsLost, l.Final.PacketsLost = 30, 30
		case "b1":
			l.Marked.DatagramsReceived, l.Marked.PacketsReceived = new(uint64(120)), 100
		}
	})
	r := x.apply(t, x.judgeNetwork)
	got := []*runrecord.WarmupLosses{connOf(t, r, "p1").WarmupLosses, connOf(t, r, "p2").WarmupLosses}
	if diff := cmp.Diff([]*runrecord.WarmupLosses{{Packets: 30, OwnQueue: 20}, nil}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The publishers report before they close their connections, and the broker after that.
func TestClosingPacketIsNoLossInTheReceiversQueue(t *testing.T) {
	x := connectedTrial(t, func(name string, l *transport.Timeline) {
		switch name {
		case "p1":
			l.Final.PacketsLost = 30
		case "b1":
			l.Final.Closed, l.Final.PacketsReceived = true, l.Final.PacketsReceived-1
		}
	})
	if got, want := lostBy(t, x.apply(t, x.judgeNetwork), "p1"), "0 0 30"; got != want {
		t.Errorf("lost by kernel, own queue, path: %s, want %s", got, want)
	}
}

// quic-go does not report a failed send call. So the record must warn of it.
func TestFailedSendCallsAreSaid(t *testing.T) {
	x := connectedTrial(t, func(name string, l *transport.Timeline) {
		if name == "p2" {
			l.Final.SendErrors = map[string]uint64{"EMSGSIZE": 5, "ENOBUFS": 2}
			l.Marked.SendErrors = map[string]uint64{"EMSGSIZE": 1, "ENOBUFS": 2}
		}
	})
	r := x.apply(t, x.judgeNetwork)
	if want := "connection publisher/p2: 4 send calls failed with EMSGSIZE"; !slices.Equal(x.verdict.Findings.Warnings().Texts(), []string{want}) {
		t.Errorf("warnings %q, want %q", x.verdict.Findings.Warnings().Texts(), want)
	}
	if got := connOf(t, r, "p2").SendErrors; len(got) != 1 || got["EMSGSIZE"] != 4 {
		t.Errorf("send errors since the mark: %v, want 4 of EMSGSIZE", got)
	}
}

// Most runs leave some of these fields at 0. Here each has a value of its own.
func TestHeldBackRecord(t *testing.T) {
	x := connectedTrial(t, func(name string, l *transport.Timeline) {
		if name == "p2" {
			l.Final.Held = &transport.Held{Congestion: 11, ConnCredit: 22, StreamCredit: 33, NothingToSend: 144, Idle: 9, Socket: 55, Working: 66, DataBlocked: 77, StreamDataBlocked: 88, Timeouts: 99}
			l.Marked.Held = &transport.Held{Congestion: 1, ConnCredit: 2, StreamCredit: 3, NothingToSend: 50, Idle: 50, Socket: 5, Working: 6, DataBlocked: 7, StreamDataBlocked: 8, Timeouts: 9}
		}
	})
	r := x.apply(t, x.judgeNetwork)
	want := runrecord.Held{CongestionNs: 10, ConnCreditNs: 20, StreamCreditNs: 30, NothingToSendNs: 44, SocketNs: 50, WorkingNs: 60, DataBlocked: 70, StreamDataBlocked: 80, Timeouts: 90}
	if got := connOf(t, r, "p2").Held; got == nil || *got != want {
		t.Errorf("held back by %+v, want %+v", got, want)
	}
	if !slices.Equal(r.Perturbed, []string{"diagnose"}) || connOf(t, r, "p1").Held != nil {
		t.Errorf("perturbed %q, want that only p2 was diagnosed", r.Perturbed)
	}
	x.Diagnose, x.External, x.verdict.Findings = true, &runplan.External{}, nil
	x.apply(t, x.judgeNetwork)
	if len(x.verdict.Findings.Warnings().Texts()) != 1 || !strings.Contains(x.verdict.Findings.Warnings().Texts()[0], "brokerd --set diagnose=true") {
		t.Errorf("a broker that runs already was not diagnosed: warnings %q", x.verdict.Findings.Warnings().Texts())
	}
}

// QUIC counts a packet as sent before its socket has accepted it. And the kernel can drop what it has accepted.
func TestPacketsThatNeverLeftAreSaid(t *testing.T) {
	n := func(v uint64) *uint64 { return &v }
	for _, tt := range []struct {
		why                        string
		packets, datagrams, kernel uint64
		want                       string
	}{
		{"all left", 10_000, 10_000, 2000, ""},
		{"path MTU discovery tried some sizes in vain", 10_000, 9980, 2000, ""},
		{"refused by the kernel", 10_000, 7000, 2000, "connection publisher/p2: QUIC sent 10000 packets, but the kernel accepted only 7000 of them"},
		{"dropped by the kernel", 10_000, 10_000, 900, "the kernel accepted 1000 send calls, but sent only 900 datagrams: the queue of the network interface was full"},
	} {
		x := connectedTrial(t, func(name string, l *transport.Timeline) {
			if name == "p2" {
				l.Final.PacketsSent, l.Final.DatagramsSent, l.Final.SendCalls = tt.packets, n(tt.datagrams), n(1000)
			}
		})
		x.Machine.UDP = netstat.UDP{InDatagrams: n(0), OutDatagrams: n(tt.kernel), InErrors: n(0), RcvbufErrors: n(0), SndbufErrors: n(0)}
		r := x.apply(t, x.judgeNetwork)
		if got := strings.Join(x.verdict.Findings.Warnings().Texts(), "; "); got != tt.want {
			t.Errorf("%s: warnings %q, want %q", tt.why, got, tt.want)
		}
		if r.UDP == nil || r.UDP.SendCalls == nil || *r.UDP.SendCalls != 1000 {
			t.Errorf("%s: %+v, want 1000 send calls", tt.why, r.UDP)
		}
	}
}

// The connection that sent most must be marked as the busiest, and come first in the list.
func TestBusiestConnectionSentMost(t *testing.T) {
	x := connectedTrial(t, func(string, *transport.Timeline) {})
	r := x.apply(t, x.judgeNetwork)
	var got []string
	for _, c := range r.Conns {
		_, name, _ := strings.Cut(c.ID, "/")
		if c.Busiest {
			name += " busiest"
		}
		got = append(got, name)
	}
	if want := []string{"p2 busiest", "b3", "p1", "b2", "b1", "s1"}; !slices.Equal(got, want) {
		t.Errorf("connections %q, want %q", got, want)
	}
}

// Silence in the middle of a run must cause a warning. Earlier, only silence at its end did. An external broker stood
// still for 4 s, and the record was valid without a word about it.
func TestSilenceInTheMiddleIsTold(t *testing.T) {
	began := time.Now()
	state := func(second int, sent, received uint64) transport.ConnStats {
		return transport.ConnStats{At: began.Add(time.Duration(second) * time.Second), PacketsSent: sent, PacketsReceived: received}
	}
	marked := state(2, 10, 10)
	for _, tt := range []struct {
		why     string
		samples []transport.ConnStats
		final   transport.ConnStats
		want    time.Duration
	}{
		{"in the middle", []transport.ConnStats{state(3, 20, 20), state(5, 24, 20), state(7, 25, 20), state(8, 50, 40)}, state(9, 60, 50), 2 * time.Second},
		{"at the end", []transport.ConnStats{state(3, 20, 20), state(5, 24, 20)}, state(9, 30, 20), 4 * time.Second},
		{"before the mark", []transport.ConnStats{state(0, 1, 1), state(2, 9, 1), state(3, 20, 20)}, state(4, 40, 40), 0},
		{"a batch after a rest", []transport.ConnStats{state(3, 20, 20), state(5, 20, 20), state(7, 64, 20)}, state(8, 200, 90), 0},
		{"nothing to answer", []transport.ConnStats{state(3, 20, 20), state(8, 21, 20)}, state(9, 22, 20), 0},
	} {
		if got := silence(&transport.Timeline{Marked: &marked, Samples: tt.samples, Final: tt.final}); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.why, got, tt.want)
		}
	}
}
