package recorder

import (
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/runplan"
)

func TestKeepAliveIsNamedWhenItSetsTheStop(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		why         string
		tcp         bool
		run         string
		keepAliveMs int
		down, stop  time.Duration
		want        string
	}{
		{why: "the next ping", keepAliveMs: 10000, down: s / 10, stop: 10 * s, want: "keep_alive_ms=10000"},
		{why: "a short ping", keepAliveMs: 500, down: s / 10, stop: s / 2, want: "keep_alive_ms=500"},
		{why: "half the idle timeout", keepAliveMs: 60000, down: s / 10, stop: 15 * s, want: "keep_alive_ms=15000"},
		{why: "no ping", down: s / 10, stop: 30 * s, want: "idle_timeout_ms=30000"},
		{why: "another key", run: "./restart", keepAliveMs: 10000, down: s, stop: 40 * s, want: "idle_timeout_ms=30000"},
		{why: "an ack was under way", keepAliveMs: 10000, down: s / 10, stop: s / 5},
		{why: "the broker was down so long", keepAliveMs: 10000, down: 10 * s, stop: 10*s + s/5},
		{why: "the command did not wait", run: "./restart &", keepAliveMs: 10000, stop: 20 * s},
		{why: "another system", tcp: true, keepAliveMs: 10000, stop: 10 * s},
	} {
		p := new(runplan.Plan)
		p.Case.Fault, p.Traits.QUIC = workload.Fault{At: s, Run: tt.run}, !tt.tcp
		p.Transport.KeepAlive, p.Transport.IdleTimeout = tt.keepAliveMs, 30000
		f := &runrecord.Fault{EndedAtNs: new(int64(s + tt.down)), DeliveryStop: &runrecord.Stop{AtNs: int64(s), Ns: int64(tt.stop)}}
		if got := quicTimerOf(p, f); got != tt.want {
			t.Errorf("%s: timer %q, want %q", tt.why, got, tt.want)
		}
	}
}
