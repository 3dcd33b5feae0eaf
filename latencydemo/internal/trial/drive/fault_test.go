package drive

import (
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
)

// Kafka's client takes messages while its server is gone. Without acks, the stop then seemed to be that between two calls.
func TestStopWithoutAcksIsBetweenWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _, clock := newFlood(t, 256, 1, &taker{})
		fault := &faultTime{after: time.Second, clock: clock}
		fault.mark(clock.Now())
		stops := fault.newStopWatch()
		g.succeeded.add(stops.published)

		var answers []*driver.Answer
		for i := range 10 { // one a second; the client writes the first two at once, and the others after 10 s
			answers = append(answers, driver.NewAnswer(1))
			g.pending.push(pendingPublish{ack: answers[i], batch: measure.Batch{Intended: clock.Now(), Sent: clock.Now()}})
			if i < 2 {
				answers[i].Resolve(nil)
			}
			time.Sleep(time.Second)
		}
		for _, a := range answers[2:] {
			a.Resolve(nil)
		}
		g.settleFinished(t.Context())
		if got := time.Duration(stops.longest.Ns); got != 9*time.Second {
			t.Errorf("a stop of %v, want 9s", got)
		}
	})
}

// The fault is at 1 s. Each delivery is its time, and when its oldest and its newest message were intended, in seconds.
func TestStopIsTheWholeOutage(t *testing.T) {
	for why, deliveries := range map[string][][3]int64{
		"old messages in its middle":     {{1, 1, 1}, {11, 1, 1}, {21, 1, 21}},
		"those, and the others are lost": {{1, 1, 1}, {11, 1, 1}, {21, 21, 21}},
		"another partition flows":        {{1, 1, 1}, {8, 8, 8}, {15, 15, 15}, {21, 1, 21}},
	} {
		fault := &faultTime{after: 1}
		fault.mark(0)
		w := fault.newStopWatch()
		for _, d := range deliveries {
			w.progress(d[0], measure.Span{Oldest: d[1], Newest: d[2]})
		}
		if w.longest.AtNs != 1 || w.longest.Ns != 20 {
			t.Errorf("%s: %+v, want 20 from 1", why, w.longest)
		}
	}
}

// The load rests from 10 to 30, and the fault is at 1.
func TestRestIsNoStop(t *testing.T) {
	for _, tt := range []struct{ before, intended, arrived, want int64 }{{9, 30, 30, 1}, {5, 32, 32, 7}, {8, 9, 20, 12}} {
		fault := &faultTime{after: 1, steps: workload.RateProfile{{Rate: 1, Length: 10}, {Length: 20}}}
		fault.mark(0)
		w := fault.newStopWatch()
		w.last.Store(tt.before)
		if w.progress(tt.arrived, measure.Span{Oldest: tt.intended, Newest: tt.intended}); w.longest.Ns != tt.want {
			t.Errorf("%+v: a stop of %d", tt, w.longest.Ns)
		}
	}
}
