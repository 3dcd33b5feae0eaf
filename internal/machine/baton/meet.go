package baton

import (
	"io"
	"slices"
)

// Convene is Conduct for trials that run concurrently. Seat.Next then returns when all trials have called it or have left.
func Convene(lines ...io.ReadWriter) {
	var trials []*trial
	for _, line := range lines {
		trials = append(trials, &trial{line: line})
	}
	for len(trials) > 0 {
		for _, t := range trials {
			t.awaitWish()
		}
		trials = slices.DeleteFunc(trials, func(t *trial) bool { return t.gone })
		for _, t := range trials {
			_, _ = t.line.Write([]byte{measure}) // if the trial has gone, the next read fails too
		}
	}
}
