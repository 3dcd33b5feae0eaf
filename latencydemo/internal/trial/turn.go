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

// Turn lets trials that run at the same time publish one after the other, each for turnTime. A machine can become faster or
// slower within a second, for example because another virtual machine uses the same core. Trials that take turns meet the
// same changes. The zero value is a trial that runs alone.
type Turn struct {
	Number int `json:"number"` // of this trial, from 1
	Of     int `json:"of"`     // how many trials take turns
}

const (
	turnTime = 50 * time.Millisecond
	// turnPause is the time at the beginning of a turn in which nobody publishes. The last messages of the turn before arrive
	// then.
	turnPause = time.Millisecond
	maxTrials = 100
)

// wait blocks a publisher while another trial has its turn, unless publishing is stopped. It returns false if ctx is done.
func (t Turn) wait(ctx context.Context, g *generator) bool {
	if t.Of < 2 {
		return true
	}
	round := int64(t.Of) * int64(turnTime)
	begin := int64(t.Number-1)*int64(turnTime) + int64(turnPause) // of this trial's turn in each round
	for !g.stop.Load() {
		now := g.clock.Now() // the same in all trials on this machine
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

// check returns an error if the case cannot take turns. Only a publisher that waits for each answer leaves the machine idle
// when its turn is over.
func (t Turn) check(c *workload.Case) error {
	if t.Of > 0 && !c.CanTakeTurns() {
		return cli.Usagef("leave --turn out", "--turn %s needs a closed loop of single messages", &t)
	}
	return nil
}

// String, Type and Set make Turn a flag.
func (t *Turn) String() string {
	if t.Of == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d", t.Number, t.Of)
}

func (t *Turn) Type() string { return "NUMBER/TRIALS" }

func (t *Turn) Set(s string) error {
	number, of, _ := strings.Cut(s, "/")
	n, err := strconv.Atoi(number)
	all, err2 := strconv.Atoi(of)
	if err != nil || err2 != nil || n < 1 || n > all || all > maxTrials {
		return fmt.Errorf("%q: want the number of this trial and the number of trials, as 1/2", s)
	}
	*t = Turn{n, all}
	return nil
}
