package summary

import (
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// Some ends of twoHops.
const ofPublisher, toPublisher, ofLossy = 0, 3, 5

// twoHops returns a run with two subscribers, on the way to one of which a twentieth of the packets is lost.
func twoHops() *runrecord.Record {
	end := func(id, role, peer string, packets, lost int64) runrecord.Conn {
		return runrecord.Conn{
			ID: id, Role: role, Peer: &peer, MTUBytes: new(1436), CwndBytes: 38_000, RTTMinNs: 50e3, RTTSmoothedNs: 84e3,
			PacketsSent: packets, PacketsLost: lost, BytesSent: 300 * packets,
		}
	}
	return &runrecord.Record{Conns: []runrecord.Conn{
		end("p", "publisher", "bp", 2094, 0), end("b1", "broker", "s1", 2050, 0), end("b2", "broker", "s2", 2000, 100),
		end("bp", "broker", "p", 1000, 0), end("s1", "subscriber", "b1", 900, 0), end("s2", "subscriber", "b2", 900, 0),
	}}
}

func TestNetworkLinesAreOfBothHops(t *testing.T) {
	const first = "publisher: mtu 1436  cwnd 38 kB  rtt 84 us  lost 0 of 2094 packets"
	const second = "broker, worst of 2: mtu 1436  cwnd 38 kB  rtt 84 us  lost 100 of 2000 packets"
	withoutBroker := func(r *runrecord.Record) {
		r.Case.Topology, r.Conns = workload.TopologyExternal, []runrecord.Conn{r.Conns[ofPublisher], r.Conns[ofLossy]}
	}
	for _, tt := range []struct {
		name   string
		edit   func(*runrecord.Record)
		trials int
		want   []string
	}{
		{"losses towards a subscriber", func(*runrecord.Record) {}, 1, []string{first, second}},
		{"and towards the publisher", func(r *runrecord.Record) { r.Conns[toPublisher].PacketsLost = 50 }, 1,
			[]string{first, "  back to the publisher: lost 50 of 1000 packets", second}},
		{"several trials", func(*runrecord.Record) {}, 3, []string{
			"publisher: mtu 1436  cwnd 38 kB  rtt 84 us  lost 0 of 6282 packets  n=3",
			"broker, worst of 2: mtu 1436  cwnd 38 kB  rtt 84 us  lost 300 of 6000 packets  n=3",
		}},
		{"packets that were never full", func(r *runrecord.Record) { r.Conns[ofPublisher].MTUBytes = new(1200) }, 1,
			[]string{"publisher: mtu >=1200  cwnd 38 kB  rtt 84 us  lost 0 of 2094 packets", second}},
		{"a broker without its page", withoutBroker, 1,
			[]string{first, "broker: losses unknown without --broker-admin; at the subscriber: rtt 50 us (min)"}},
		{"a server elsewhere", func(r *runrecord.Record) {
			r.Conns[ofLossy].TCP = &runrecord.ConnTCP{OutOfOrder: 70, DataSegmentsReceived: 2000}
			withoutBroker(r)
		}, 1, []string{first, "broker: unseen; at the subscriber: rtt 50 us (min)  out of order 70 of 2000 packets"}},
	} {
		var trials []*runrecord.Record
		for range tt.trials {
			r := twoHops()
			tt.edit(r)
			trials = append(trials, r)
		}
		if diff := cmp.Diff(tt.want, networkLines(trials...)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestConnSamplesAreOfBothHops(t *testing.T) {
	const conns = `{"id":"p","marked":{"at":"2026-03-01T10:00:00Z"},"final":{"at":"2026-03-01T10:00:01Z","mtu_bytes":1200,"cwnd_bytes":38000,"rtt_smoothed_ns":84000}}
{"id":"b1","marked":{"at":"2026-03-01T10:00:00Z"},"final":{"at":"2026-03-01T10:00:01Z"}}
{"id":"b2","marked":{"at":"2026-03-01T10:00:00Z","packets_lost":7},"final":{"at":"2026-03-01T10:00:01Z","mtu_bytes":1436,"cwnd_bytes":5000,"rtt_smoothed_ns":90000,"packets_lost":107}}
`
	const want = `conn stats  of the publisher, n=1; --session DIR keeps those of all connections
               1.00 s  mtu >=1200  cwnd 38 kB  rtt 84 us  lost 0
            of the broker, worst of 2, n=1
               1.00 s  mtu 1436  cwnd 5 kB  rtt 90 us  lost 100
`
	page := display.NewPage(io.Discard)
	PrintConnSamples(page, twoHops(), []byte(conns), true)
	if diff := cmp.Diff(want, page.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
