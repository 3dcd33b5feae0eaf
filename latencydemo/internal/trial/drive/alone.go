package drive

import (
	"context"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// publishAlone lets each message end with its ack or its write.
func publishAlone(s *publishers) {
	s.completing = true
	s.hooks.added.add(func(g *generator) {
		g.succeeded.add(func(done success) {
			g.sender.Completed(done.batch, done.at)
			s.hooks.pulse.Beat(done.at)
		})
	})
	s.polled.add(func(p *role.Progress) {
		for _, g := range s.generators {
			done, sum := g.sender.Completions(), &p.Completed
			sum.Warmup, sum.Measured, sum.Bytes = sum.Warmup+done.Warmup, sum.Measured+done.Measured, sum.Bytes+done.Bytes
			sum.Passed, sum.WarmupLatencies = sum.Measured, sum.WarmupLatencies+done.WarmupLatencies
			sum.Latency += int64(float64(done.Latency-sum.Latency) * float64(done.Measured) / float64(max(1, sum.Measured)))
		}
	})
}

func subscribeNobody(s *Subscribers) {
	s.hooks.dial = func(*role.Access) (driver.Subscribers, error) { return nobody{}, nil }
}

// nobody stands in for the driver's clients in a case without subscribers, which never subscribes.
type nobody struct{ driver.Subscribers }

func (nobody) Close(context.Context) error { return nil }
