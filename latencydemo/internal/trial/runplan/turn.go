package runplan

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

// Turn makes concurrent trials publish in alternating time slices, so that they can be compared
// fairly. The speed of a machine can change within a second, for example because another virtual
// machine shares the core. Trials that take turns experience the same changes.
//
// Latency trials need not talk to each other, because all trials on a machine read the same clock. With
// two trials, a round lasts 100 ms: trial 1/2 publishes from 1 to 50 ms of every round, and trial
// 2/2 from 51 to 100 ms.
//
// Throughput trials are Sliced. They leave messages in flight, so a baton tells them when the machine is free.
//
// Trials at a fixed rate run concurrently. They publish all the time, and only wait for each other between their phases.
//
// The zero value is a trial that runs alone. *Turn is the value of the flag --turn.
type Turn struct {
	Number     int  `json:"number"`            // position of this trial, from 1
	Of         int  `json:"of"`                // number of trials that take turns
	Sliced     bool `json:"sliced,omitempty"`  // the flag --slices
	Concurrent bool `json:"abreast,omitempty"` // the flag --abreast
	Lingers    bool `json:"lingers,omitempty"` // the flag --linger
}

// ByClock reports whether the trial shares the machine, and the clock tells its turns.
func (t Turn) ByClock() bool { return t.Of > 1 && !t.Sliced && !t.Concurrent }

const (
	// TurnTime is the length of one trial's turn, including turnPause.
	TurnTime = 50 * time.Millisecond
	// turnPause is an idle period at the start of each turn, in which the last messages of the
	// previous turn can arrive.
	turnPause = time.Millisecond
	// maxTrials is the upper limit for Turn.Of.
	maxTrials = 100
)

// NextPublishTime returns now if this trial may publish now, and otherwise the time at which it may
// begin again. Times are in nanoseconds.
func (t Turn) NextPublishTime(now int64) int64 {
	const publishingTime = int64(TurnTime - turnPause)
	round := int64(t.Of) * int64(TurnTime)
	earlierTurns := int64(t.Number-1) * int64(TurnTime)
	beginInRound := earlierTurns + int64(turnPause)

	sinceBegin := (now - beginInRound) % round
	if sinceBegin < publishingTime {
		return now
	}
	lastBegin := now - sinceBegin
	return lastBegin + round
}

// check returns an error if the benchmark case c cannot take turns. Only a publisher that waits for
// each ack leaves the machine idle as soon as the clock ends its turn. total is the value of --total.
func (t Turn) check(c *workload.Case, total int64) error {
	if t.Sliced && (!runsize.CanSlice(c) || total > 0) {
		return cli.Usagef("leave --slices out", "--slices needs a lossless --load saturate in one process, without --total")
	}
	if t.Concurrent && !c.CanRunAbreast() {
		return cli.Usagef("leave --abreast out", "--abreast needs a steady --rate with --arrival poisson")
	}
	if t.Of > 0 && !t.Sliced && !t.Concurrent && !c.CanTakeTurns() {
		return cli.Usagef("leave --turn out", "--turn %s needs a closed loop of single messages", &t)
	}
	return nil
}

// String returns the flag value, such as "1/2" for the first of two trials, or "" for the zero value.
func (t *Turn) String() string {
	if t.Of == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d", t.Number, t.Of)
}

// Type returns the format of the flag value, for the help text.
func (t *Turn) Type() string { return "NUMBER/TRIALS" }

// Set parses a flag value such as "1/2".
func (t *Turn) Set(s string) error {
	numberText, totalText, _ := strings.Cut(s, "/")
	number, numberErr := strconv.Atoi(numberText)
	total, totalErr := strconv.Atoi(totalText)
	inRange := 1 <= number && number <= total && total <= maxTrials
	if numberErr != nil || totalErr != nil || !inRange {
		return fmt.Errorf("%q: want the number of this trial and the number of trials, as 1/2", s)
	}
	t.Number, t.Of = number, total
	return nil
}
