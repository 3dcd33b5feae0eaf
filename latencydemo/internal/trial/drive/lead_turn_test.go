package drive

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// Behind a server that takes whatever it is sent, publishers wait for the lead. Each then sends a run of messages, all get about
// the same share, and together they keep the limit.
func TestWaitingPublishersTakeTurns(t *testing.T) {
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 4))
		publishers, payload := 2+rng.IntN(20), 64<<rng.IntN(3)
		const messagesPerTurn = 16
		limit := 2 * publishers * messagesPerTurn * payload
		c := workload.Case{Payload: payload, Publishers: publishers, Streams: publishers, Lead: workload.Lead(limit)}
		p := &pipe{rate: steady(float64(50 * limit)), delay: time.Millisecond}
		var order []int // of the streams, as their messages reach the server
		p.lose = func(_ time.Duration, stream int) bool {
			order = append(order, stream)
			return false
		}
		rate, _, err := p.saturate(t, c, runplan.Sizes{Duration: time.Second})
		if err != nil || rate < 0.97*p.rate(0) || p.peak > int64(limit) {
			t.Errorf("seed %d: %.0f of %.0f bytes/s, a backlog of %d with a lead of %d, error %v", seed, rate, p.rate(0), p.peak, limit, err)
		}
		if messages, runs := len(order), len(slices.Compact(order)); messages < runs*messagesPerTurn/4 {
			t.Errorf("seed %d: %d messages were sent in %d runs, want about %d in each", seed, messages, runs, messagesPerTurn)
		}
		if least, most := slices.Min(p.delivered), slices.Max(p.delivered); most > least+least/4+int64(limit) {
			t.Errorf("seed %d: the streams got %d to %d bytes", seed, least, most)
		}
	}
}
