package drive

import (
	"testing"
	"testing/synctest"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
)

// Kafka's client takes messages while its server is gone. Without acks, the stop then seemed to be that between two calls.
func TestStopWithoutAcksIsBetweenWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _, clock := newFlood(t, 256, 1, &taker{})
		fault := &faultTime{after: time.Second, clock: clock}
		fault.mark(clock.Now())
		g.stops = fault.newStopWatch()

		var answers []*driver.Answer
		for i := range 10 { // one a second; the client writes the first two at once, and the others after 10 s
			answers = append(answers, driver.NewAnswer(1))
			g.pending.push(pendingPublish{ack: answers[i], batch: measure.Batch{Sent: clock.Now()}})
			if i < 2 {
				answers[i].Resolve(nil)
			}
			time.Sleep(time.Second)
		}
		for _, a := range answers[2:] {
			a.Resolve(nil)
		}
		g.settleFinished(t.Context())
		if got := time.Duration(g.stops.longest.Ns); got != 9*time.Second {
			t.Errorf("a stop of %v, want 9s", got)
		}
	})
}
