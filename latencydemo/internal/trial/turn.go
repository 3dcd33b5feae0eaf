package trial

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/workload"
)

// Turn makes concurrent trials publish in alternating time slices of turnTime, so that they can be compared fairly. The speed of
// a machine can change within a second, for example because another virtual machine shares the core. Trials that take turns
// experience the same changes. The zero value is a trial that runs alone.
type Turn struct {
	Number int `json:"number"` // position of this trial, from 1
	Of     int `json:"of"`     // number of trials that take turns
}

const (
	turnTime = 50 * time.Millisecond
	// turnPause is an idle period at the start of each turn, in which the last messages of the previous turn can arrive.
	turnPause = time.Millisecond
	maxTrials = 100 // upper limit for Turn.Of
)

// wait blocks the publisher g until it is this trial's turn or g is stopped. It returns false if ctx is done.
func (t Turn) wait(ctx context.Context, g *generator) bool {
	if t.Of < 2 {
		return true
	}
	round := int64(t.Of) * int64(turnTime)                        // one turn of every trial
	begin := int64(t.Number-1)*int64(turnTime) + int64(turnPause) // offset of this trial's turn within a round
	for !g.stop.Load() {
		now := g.clock.Now() // all trials on this machine read the same clock
		sinceBegin := (now - begin) % round
		if sinceBegin < int64(turnTime-turnPause) {
			break
		}
		nextBegin := now - sinceBegin + round
		if !g.sleepUntil(ctx, nextBegin) {
			return false
		}
	}
	return ctx.Err() == nil
}

// check returns an error if the benchmark case c cannot take turns. Only a publisher that waits for each ack leaves the machine
// idle when its turn is over.
func (t Turn) check(c *workload.Case) error {
	if t.Of > 0 && !c.CanTakeTurns() {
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
	*t = Turn{Number: number, Of: total}
	return nil
}
