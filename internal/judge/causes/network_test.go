package causes_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
)

func TestPacketsThatTheReceiverDrops(t *testing.T) {
	type (
		record = runrecord.Record
		conn   = runrecord.Conn
	)
	const (
		queue, window = runrecord.BottleneckReceiveQueue, runrecord.BottleneckNetworkWindow
		gate          = "--transport-set recv_gate_bytes=60KiB, with which such packets wait in the socket"
		shorter       = "--streams 4 --publishers 4 --pub-conns 4 --sub-conns 4; or --link rtt=1ms"
	)
	lose := func(queue, kernel, path int64, warmup *runrecord.WarmupLosses) func(*record, *conn) {
		return func(_ *record, c *conn) {
			c.PacketsLost, c.LostBy, c.WarmupLosses = queue+kernel+path, &runrecord.LostBy{OwnQueue: &queue, Kernel: &kernel, Path: &path}, warmup
		}
	}
	for _, tt := range []struct {
		why    string
		change func(*record, *conn)
		code   runrecord.BottleneckCode
		try    string
	}{
		{"its queue", lose(16, 0, 0, nil), queue, gate},
		{"its queue, in the warm-up", lose(0, 0, 0, &runrecord.WarmupLosses{Packets: 86, OwnQueue: 84}), queue, gate},
		{"its socket", lose(2, 14, 0, nil), queue, "a larger udp_recv_buffer and net.core.rmem_max at the receiver"},
		{"the gate is there", func(r *record, _ *conn) {
			r.Config.Sockets = []runrecord.Socket{{Role: "broker", RecvGateBytes: 1 << 20}}
		},
			queue, "a lower recv_gate_bytes at the receiver"},
		{"nothing is lost", lose(0, 0, 0, nil), window, shorter},
		{"the path loses too", lose(16, 0, 3, nil), window, shorter},
		{"it did in the warm-up", lose(0, 0, 0, &runrecord.WarmupLosses{Packets: 90, OwnQueue: 80}), window, shorter},
		{"the link drops what the kernel could have", func(r *record, c *conn) { lose(0, 16, 0, nil)(r, c); c.LinkDropped = new(int64(9)) }, window, shorter},
		{"the window has had no time to grow", func(r *record, _ *conn) { r.Case.WarmupNs = 500 * ms }, window, shorter},
		{"the receiver is out of CPU time", func(r *record, _ *conn) { r.Activity.Server.Threads[0].RunNs = r.Rates.WindowNs * 8 / 10 }, window, shorter},
	} {
		r := recorded(t, "network-window/felix-far-cwnd") // whose publisher has lost 16 packets in the broker's queue
		r.Case.Warmup, r.Case.WarmupNs = nil, 0
		tt.change(r, &r.Conns[0])
		b := bottleneckOf(r)
		if diff := cmp.Diff([]string{string(tt.code), tt.try}, []string{string(b.Code), b.Try}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.why, diff)
		}
	}
}
