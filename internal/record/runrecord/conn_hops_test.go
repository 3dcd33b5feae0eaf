package runrecord_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// connection returns both ends of the connection of a client, whose messages go in so many packets.
func connection(name, role string, packets int64) (sender, receiver runrecord.Conn) {
	client := runrecord.Conn{ID: name, Role: role, Peer: new("to-" + name), RTTSmoothedNs: 1e6}
	broker := runrecord.Conn{ID: "to-" + name, Role: "broker", Peer: new(name), RTTSmoothedNs: 1e6}
	if sender, receiver = client, broker; role == "subscriber" {
		sender, receiver = broker, client
	}
	sender.PacketsSent, sender.BytesSent, sender.BytesReceived = packets, 1000*packets, 20*packets
	receiver.PacketsSent, receiver.BytesSent, receiver.BytesReceived = packets/2, 20*packets, 1000*packets
	return sender, receiver
}

func shownBy(r *runrecord.Record) (hops []string) {
	for _, h := range r.Hops() {
		hops = append(hops, fmt.Sprintf("%s of %d", h.Shown().ID, h.Among))
	}
	return hops
}

func TestEachHopIsShownByItsWorstConnection(t *testing.T) {
	const p1, toS1, toS2, toIdle, toP1, s1, s2 = 0, 1, 2, 3, 4, 5, 6
	type record = runrecord.Record
	for _, tt := range []struct {
		name string
		edit func(*record)
		want []string
	}{
		{"nothing is lost", func(*record) {}, []string{"p1 of 1", "to-s1 of 3"}},
		{"the less busy one loses", func(r *record) { r.Conns[toS2].PacketsLost = 50 }, []string{"p1 of 1", "to-s2 of 3"}},
		{"fewer losses are a larger share", func(r *record) { r.Conns[toS1].PacketsLost, r.Conns[toS2].PacketsLost = 60, 50 }, []string{"p1 of 1", "to-s2 of 3"}},
		{"a lost ping", func(r *record) { r.Conns[toS1].PacketsLost, r.Conns[toIdle].PacketsLost = 450, 1 }, []string{"p1 of 1", "to-s1 of 3"}},
		{"losses on the way back", func(r *record) { r.Conns[s2].PacketsLost = 9 }, []string{"p1 of 1", "to-s2 of 3"}},
		{"a far subscriber", func(r *record) { r.Conns[toS2].RTTSmoothedNs = 50e6 }, []string{"p1 of 1", "to-s2 of 3"}},
		{"a late answer to a ping", func(r *record) { r.Conns[toIdle].RTTSmoothedNs = 50e6 }, []string{"p1 of 1", "to-s1 of 3"}},
		{"lost acks of publishes", func(r *record) { r.Conns[toP1].PacketsLost = 900 }, []string{"p1 of 1", "to-s1 of 3"}},
		{"a client of a crowd", func(r *record) { r.Conns[toS2].Peer, r.Conns[toS2].PacketsLost = nil, 50 }, []string{"p1 of 1", "to-s1 of 2"}},
		{"an older record without the subscribers' ends", func(r *record) { r.Conns = r.Conns[:toP1+1] }, []string{"p1 of 1", "to-s1 of 3"}},
		{"an older record with the publishers alone", func(r *record) { r.Conns = r.Conns[:1] }, []string{"p1 of 1"}},
		{"a broker out of sight", func(r *record) { r.Conns = []runrecord.Conn{r.Conns[p1], r.Conns[s1]} }, []string{"p1 of 1", "s1 of 1"}},
		{"a probe of one hop", func(r *record) {
			r.Case.Probe, r.Conns = workload.ProbeRaw, []runrecord.Conn{r.Conns[p1], r.Conns[s1]}
		}, []string{"p1 of 1"}},
	} {
		r := &record{Conns: make([]runrecord.Conn, 8)}
		r.Conns[p1], r.Conns[toP1] = connection("p1", "publisher", 10_000)
		r.Conns[toS1], r.Conns[s1] = connection("s1", "subscriber", 9000)
		r.Conns[toS2], r.Conns[s2] = connection("s2", "subscriber", 1000)
		r.Conns[toIdle], r.Conns[s2+1] = connection("idle", "subscriber", 3)
		tt.edit(r)
		if diff := cmp.Diff(tt.want, shownBy(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// However far a record is trimmed, it must still show the one connection of each hop that was given a bad path.
func TestTrimmingKeepsTheWorstConnections(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := &runrecord.Record{}
		var want []string
		for _, role := range []string{"publisher", "subscriber"} {
			conns := 1 + random.IntN(40)
			bad := random.IntN(conns)
			for i := range conns {
				sender, receiver := connection(fmt.Sprint(role, i), role, 1000+random.Int64N(50_000))
				if sender.PacketsLost = random.Int64N(sender.PacketsSent / 200); i == bad {
					sender.PacketsLost = sender.PacketsSent / 20
					want = append(want, fmt.Sprintf("%s of %d", sender.ID, conns))
				}
				r.Conns = append(r.Conns, sender, receiver)
			}
		}
		random.Shuffle(len(r.Conns), func(i, j int) { r.Conns[i], r.Conns[j] = r.Conns[j], r.Conns[i] })
		r.MarkWorstConns()
		for _, keep := range []int{24, 4, 0} {
			r.KeepConns(keep)
			if diff := cmp.Diff(want, shownBy(r)); diff != "" || len(r.Conns) > keep+2 {
				t.Fatalf("seed %d, %d ends left for %d (-want +got):\n%s", seed, len(r.Conns), keep, diff)
			}
		}
	}
}

func TestPacketSizeThatWasNotSeenIsNoMTU(t *testing.T) {
	type record = runrecord.Record
	noDiscovery := func(r *record) { r.Config.Transport = map[string]runrecord.Setting{"mtu_discovery": {Value: false}} }
	for _, tt := range []struct {
		name  string
		bytes int
		edit  func(*record)
		known bool
	}{
		{"small messages without GSO", 1200, func(*record) {}, false},
		{"messages that nearly fill a packet", 1390, func(*record) {}, false},
		{"the largest that discovery finds", 1436, func(*record) {}, true},
		{"a segment size", 1200, func(r *record) { r.Config.Sockets[1].GSO = new(true) }, true},
		{"GSO at the other end", 1200, func(r *record) { r.Config.Sockets[0].GSO = new(true) }, false},
		{"no discovery", 1200, noDiscovery, true},
		{"no discovery in our clients", 1200, func(r *record) { noDiscovery(r); r.Case.Topology = workload.TopologyExternal }, false},
		{"TCP", 576, func(r *record) { r.Conns[0].TCP = &runrecord.ConnTCP{} }, true},
	} {
		r := &record{Conns: []runrecord.Conn{{Role: "broker", MTUBytes: &tt.bytes}}}
		r.Config.Sockets = []runrecord.Socket{{Role: "publisher", GSO: new(false)}, {Role: "broker", GSO: new(false)}}
		tt.edit(r)
		if known := r.KnownMTU(&r.Conns[0]) != nil; known != tt.known {
			t.Errorf("%s: known %v, want %v", tt.name, known, tt.known)
		}
	}
}
