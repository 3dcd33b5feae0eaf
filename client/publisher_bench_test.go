package client

import (
	"crypto/tls"
	"testing"

	"golang.org/x/sync/semaphore"

	"felix/internal/felix/wire"
)

// unconnected returns a Publisher with one worker that has no stream, so the test takes the place of writeLoop.
func unconnected(t testing.TB, depth int, limits wire.JoinLimits) (*Publisher, *worker) {
	cfg, err := Config{Addr: brokerAddr, TLS: new(tls.Config), Tenant: "t1", Token: "secret", PublishQueueDepth: depth}.resolve()
	if err != nil {
		t.Fatal(err)
	}
	p := &Publisher{cfg: cfg, admission: admission{budget: semaphore.NewWeighted(cfg.PublishInflightBytes)}}
	w := newWorker(p, 0, &authStream{flags: wire.KnownFlags})
	w.queue.setLimits(limits)
	w.encoder.limits = limits
	p.workers = []*worker{w}
	return p, w
}

// BenchmarkPublishSingle measures the client's work for a message, without that of QUIC.
func BenchmarkPublishSingle(b *testing.B) {
	for name, limits := range map[string]wire.JoinLimits{"alone": {}, "joined": {Messages: 64, Bytes: 16000}} {
		b.Run(name, func(b *testing.B) {
			const depth = 64
			p, w := unconnected(b, depth, limits)
			sizes, fill := []int{64}, func([][]byte) {}
			for i := 1; b.Loop(); i++ {
				if _, err := p.PublishFunc(b.Context(), demo, sizes, fill, AckNone); err != nil {
					b.Fatal(err)
				}
				if i%depth == 0 {
					w.group = w.queue.take(w.group)
					out, _ := w.encoder.encode(w.group)
					putBuffer(out)
					for _, f := range w.group {
						p.admission.release(f.budgetBytes)
					}
				}
			}
		})
	}
}
