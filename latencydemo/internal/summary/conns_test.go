package summary

import (
	"io"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// The summary must show what held the senders back: a line for each role, with the longest first and nothing below 1 %.
func TestSummaryShowsWhatHeldTheSendersBack(t *testing.T) {
	events := int64(9)
	r := &runrecord.Record{Valid: true, Counts: runrecord.Counts{Published: 1}, Conns: []runrecord.Conn{
		{Role: "publisher", CongestionEvents: &events, Held: &runrecord.Held{CongestionNs: 620, WorkingNs: 300, SocketNs: 75, NothingToSendNs: 5}},
		{Role: "broker", Held: &runrecord.Held{ConnCreditNs: 10, StreamCreditNs: 990, Timeouts: 3}},
		{Role: "broker", Held: &runrecord.Held{NothingToSendNs: 1000}},
		{Role: "subscriber", Held: &runrecord.Held{}},
	}}
	var out strings.Builder
	Print(&out, r, false)
	want := "held back   publisher: congestion window 62 %  not held back 30 %  socket 8 %  9 congestion events\n" +
		"            broker: credit of the QUIC stream 99 %  credit of the connection 1 %  3 timeouts\n"
	if !strings.Contains(out.String(), want) {
		t.Errorf("no %q in\n%s", want, out.String())
	}
	if _, heldBack, _ := strings.Cut(out.String(), "held back"); strings.Contains(heldBack, "subscriber") {
		t.Errorf("a line for an end that sent nothing:\n%s", out.String())
	}
	for i := range r.Conns {
		r.Conns[i].Held = nil
	}
	out.Reset()
	if Print(&out, r, false); strings.Contains(out.String(), "held back") {
		t.Errorf("a line without a diagnosis:\n%s", out.String())
	}
}

// Beside "this machine's CPUs", a full congestion window read like a second answer.
func TestWindowThatWaitsForACPUIsNoSecondAnswer(t *testing.T) {
	for _, tt := range []struct {
		code        runrecord.BottleneckCode
		rttNs, lost int64
		want        string
	}{
		{runrecord.BottleneckMachine, 150e3, 0, "the receiver's CPU"},
		{runrecord.BottleneckMachine, 150e3, 900, "congestion window"},
		{runrecord.BottleneckMachine, 10e6, 0, "congestion window"},
		{runrecord.BottleneckUnknown, 150e3, 0, "congestion window"},
	} {
		r := &runrecord.Record{Valid: true, Counts: runrecord.Counts{Published: 1}, Bottleneck: &runrecord.Bottleneck{Code: tt.code}}
		r.Conns = []runrecord.Conn{{Role: "publisher", RTTMinNs: tt.rttNs, PacketsSent: 9000, PacketsLost: tt.lost, Held: &runrecord.Held{CongestionNs: 1}}}
		var out strings.Builder
		if Print(&out, r, false); !strings.Contains(out.String(), "held back   publisher: "+tt.want+" 100 %") {
			t.Errorf("%+v:\n%s", tt, &out)
		}
	}
}

func TestLongInvestigationCanBePasted(t *testing.T) {
	command := runrecord.Investigation + strings.Repeat(" --broker-set core_shards=1", 6)
	p := display.NewPage(io.Discard)
	PrintBottleneck(p, (&runrecord.Bottleneck{Code: runrecord.BottleneckUnknown, Try: command}).Lines())
	_, printed, _ := strings.Cut(p.String(), "try ")
	first, _, _ := strings.Cut(strings.ReplaceAll(printed, "\\\n", ""), "\n")
	if got := strings.Join(strings.Fields(first), " "); got != command {
		t.Errorf("a shell reads %q in\n%s", got, p.String())
	}
}

func TestFullSummaryShowsAllOfAConnection(t *testing.T) {
	mtu, datagrams, calls, kernel, own := 1441, int64(9000), int64(450), int64(5), int64(7)
	rtt, cwnd, queue := int64(2_000_000), int64(310_000), int64(210_000)
	r := &runrecord.Record{Valid: true, Conns: []runrecord.Conn{
		{Process: "clients", Role: "subscriber", CwndBytes: 40_000},
		{Process: "clients", Role: "publisher", CwndBytes: 77_000, CwndMeanBytes: &cwnd, RTTMeanNs: &rtt, RTTSmoothedNs: 1, StandingQueueBytes: &queue, MTUBytes: &mtu, BytesSent: 12_000_000, DatagramsSent: &datagrams, SendCalls: &calls,
			PacketsSent: 9000, PacketsLost: 12, LostBy: &runrecord.LostBy{Kernel: &kernel, OwnQueue: &own}, Busiest: true},
		{Process: "broker", Role: "broker", CwndBytes: 50_000},
	}}
	r.Warnings = []string{"connection clients/c2: 4 send calls failed with EMSGSIZE"}
	var out strings.Builder
	Print(&out, r, true)
	for _, want := range []string{
		"network     publisher: mtu 1441  cwnd 310 kB  rtt 2000 us",
		"lost 12 of 9000 packets (receiver's own queue 7, kernel 5, path ?)",
		"12.0 MB in 9000 datagrams, 20.0 per send call   210 kB queued in flight",
		"warning     connection clients/c2: 4 send calls failed with EMSGSIZE",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	if n := strings.Count(out.String(), "\nnetwork "); n != 1 {
		t.Errorf("%d lines have the label, want one:\n%s", n, out.String())
	}
}

func TestClientsNameTheirConnections(t *testing.T) {
	for _, tt := range []struct {
		c      workload.Case
		memory *runrecord.ServerMemory
		want   string
	}{
		{workload.Case{Publishers: 1000, Streams: 1000}, nil, "1000 publishers share 1 connection, 1000 subscribers on 1000 connections"},
		{workload.Case{Fanout: 8, SubConns: 2}, nil, "1 publisher on 1 connection, 8 subscribers share 2 connections"},
		{workload.Case{Fanout: 999}, &runrecord.ServerMemory{Conns: 1000, BeforeBytes: 5e6, ConnectedBytes: 25e6, BytesPerConn: 20_000},
			"server memory 20.0 kB per connection (5 to 25 MB, n=1000)"},
		{workload.Case{Fanout: 999}, &runrecord.ServerMemory{Conns: 1000, BeforeBytes: 25e6, ConnectedBytes: 24e6, BytesPerConn: -1000},
			"did not grow from 25 MB"},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		s := &summary{Page: display.NewPage(io.Discard), run: &runrecord.Record{Case: runrecord.Case{Case: c}, ServerMemory: tt.memory}}
		s.briefClients()
		if !strings.Contains(s.String(), tt.want) {
			t.Errorf("%s:\n%swant %q", c.Key(), s.String(), tt.want)
		}
	}
}

func TestBusiestTCPConnection(t *testing.T) {
	r := &runrecord.Record{Valid: true, Conns: []runrecord.Conn{{
		Role: "publisher", Busiest: true, MTUBytes: new(576), CwndBytes: 77_000, RTTMinNs: 12e3, RTTSmoothedNs: 20e6, BytesSent: 12e6,
		TCP: &runrecord.ConnTCP{Ns: 1000, RwndLimitedNs: 760, SndbufLimitedNs: 2, DataSegmentsSent: 900, Retransmitted: 463},
	}}}
	const want = `network     publisher: mtu 576  cwnd 77 kB  rtt min 12 us (20.0 ms with queues and delayed ACKs)
            12.0 MB in 900 TCP segments, 463 retransmitted
            held by the receive window for 76 % of the time
`
	var out strings.Builder
	if Print(&out, r, true); !strings.Contains(out.String(), want) {
		t.Errorf("no\n%sin\n%s", want, &out)
	}
}
