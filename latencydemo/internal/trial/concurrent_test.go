package trial

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/machine/baton"
	"felix/latencydemo/internal/trial/runplan"
)

// A trial that takes turns by the clock waits for the others, but not for ever.
func TestLinger(t *testing.T) {
	for otherNeeds, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: longestLinger} {
		synctest.Test(t, func(t *testing.T) {
			var seats []*baton.Seat
			var lines []io.ReadWriter
			for range 2 {
				ours, theirs := net.Pipe()
				seats, lines = append(seats, baton.NewSeat(theirs)), append(lines, ours)
			}
			first := &concurrent{turn: runplan.Turn{Number: 1, Of: 2, Lingers: true}, log: newJournal(), others: seats[0]}
			time.AfterFunc(otherNeeds, seats[1].Leave)
			go func() {
				began := time.Now()
				defer first.leave()
				if first.lineUp(t.Context()); time.Since(began) != want {
					t.Errorf("waited for %v before the measurement, want %v", time.Since(began), want)
				}
			}()
			baton.Convene(lines...)
		})
	}
}
