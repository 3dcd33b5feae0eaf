package workload

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// BacklogRun pauses its subscribers, and measures how they catch up.
var BacklogRun = &RunKind{
	Name:       "backlog",
	properties: RateResult | PlannedPileUp | PausedSubscribers,
	has:        func(c *Case) bool { return c.Backlog != 0 },
	excludes:   []exclusion{{[]string{"ramp"}, "backlog", "cannot be used with %s: subscribers catch up with a constant --rate"}},
	refuses: map[Use]Refusal{
		UseTotal: {
			"--backlog cannot be used with --total: the run ends when the subscribers have caught up",
			"leave --total out; --duration sets the time before the pause",
		},
		UseReconnecting: {Text: "an outage would pass for a slow drain"},
		UseCanary:       {"it slows publishers, not the drain", "leave --canary out"},
	},
	check: checkBacklog,
	Length: func(c *Case, duration time.Duration) time.Duration {
		return LeadInOf(duration) + 2*c.Backlog.FillTime(c) // assuming that the drain takes as long as the fill
	},
	Shorten: "lower --backlog, or raise --rate",
}

// Backlog is how many payload bytes the system must store, over all streams, before paused subscribers read on. A message
// counts once, whatever the fanout. 0 means that subscribers do not pause. A negative value is a number of messages, which
// Case.Resolve turns into bytes, so both ways to say it are the same case.
type Backlog int64

// countUnits may follow a number of messages. The first is the usual one.
var countUnits = []string{"msgs", "msg", "messages", "message"}

// String returns the text that Set can parse.
func (b Backlog) String() string {
	switch {
	case b == 0:
		return "none"
	case b < 0:
		return fmt.Sprint(int64(-b), countUnits[0])
	}
	return levels.ShortSize(int64(b))
}

// Set parses "none", 0, a size, or a number of messages such as 6000msgs.
func (b *Backlog) Set(s string) error {
	if levels.IsWord(s, "none") || s == "0" {
		*b = 0
		return nil
	}
	if count, isCount := cutCountUnit(s); isCount {
		n, err := quantity.ParseCount(count)
		if err != nil || n < 1 {
			return errors.New("want 1 or more whole messages, as 6000msgs or 20kmsgs") // the advice of err would lack the unit
		}
		*b = Backlog(-n)
		return nil
	}
	bytes, err := levels.ParseSize(s, StampBytes)
	if err != nil {
		return fmt.Errorf("%w, a count such as 6000msgs, or none", err)
	}
	*b = Backlog(bytes)
	return nil
}

// cutCountUnit returns what precedes one of countUnits, in any letter case, at the end of s.
func cutCountUnit(s string) (count string, found bool) {
	s = strings.TrimSpace(s)
	for _, unit := range countUnits {
		if at := len(s) - len(unit); at >= 0 && strings.EqualFold(s[at:], unit) {
			return s[:at], true
		}
	}
	return "", false
}

// resolveBacklog turns a number of messages into bytes.
func resolveBacklog(c *Case) error {
	count, size := -int64(c.Backlog), int64(c.MessageBytes())
	switch {
	case count <= 0:
		return nil
	case count < int64(c.Batch):
		return FactorErrorf("backlog", "%s: want at least one batch, %s", c.Backlog, Backlog(-c.Batch))
	case count > math.MaxInt64/size:
		return FactorErrorf("backlog", "%s: want at most %s of %d bytes", c.Backlog, Backlog(-math.MaxInt64/size), size)
	}
	c.Backlog = Backlog(count * size)
	return nil
}

// BacklogHint returns advice if b, as the user has given it for the resolved case c, looks like a number of messages without its
// unit. Otherwise it returns "". Nobody counts messages in multiples of 1,024.
func BacklogHint(b Backlog, c *Case) string {
	const few, largestCount = 100, 1e6
	if b <= 0 || b >= largestCount || b%1024 == 0 || b.Messages(c) >= few {
		return ""
	}
	return fmt.Sprintf("--backlog is in bytes, so %d is only %s: for a count, write %s",
		int64(b), phrase.Plural(b.Messages(c), "message", "messages"), -b)
}

// Type returns the format, for the flag's help.
func (b Backlog) Type() string { return "none|bytes" }

// LeadInOf returns how long a case with a backlog is measured before its subscribers pause, given Sizes.Duration.
func LeadInOf(duration time.Duration) time.Duration { return cmp.Or(duration, 3*time.Second) }

// maxFillTime is the longest time that storing a backlog may take at the rate of its case.
const maxFillTime = 7 * 24 * time.Hour

// FillTime returns how long the publishers of the resolved case c need to store b. Without a rate, that is a guess.
func (b Backlog) FillTime(c *Case) time.Duration {
	if b == 0 {
		return 0
	}
	seconds := float64(b) / (cmp.Or(c.Rate, assumedFillRate(c)) * float64(c.MessageBytes()))
	return time.Duration(min(seconds, 2*maxFillTime.Seconds()) * float64(time.Second))
}

// checkBacklog rejects a backlog that is too small to publish, or too large to wait for.
func checkBacklog(c *Case) error {
	batchBytes := int64(c.Batch * c.LargestMessage())
	switch {
	case int64(c.Backlog) < batchBytes:
		return FactorErrorf("backlog", "%s: want at least one batch, %s; a count needs its unit, as in 6000msgs",
			c.Backlog, levels.ShortSize(batchBytes))
	case c.Backlog.FillTime(c) > maxFillTime:
		return FactorErrorf("backlog", "%s: storing it at %v messages a second would take more than 7 days",
			c.Backlog, cmp.Or(c.Rate, assumedFillRate(c)))
	}
	return nil
}

// ConsumeRun fills the store while its subscribers pause, stops publishing, and measures only how they read.
var ConsumeRun = &RunKind{
	Name:       "consuming alone",
	properties: RateResult | PreparatoryLoad | PlannedPileUp | PausedSubscribers,
	has:        (*Case).ConsumesAlone,
	excludes:   []exclusion{{[]string{"burst", "stall", "slow", "lead"}, "backlog", "without --rate cannot be used with %s"}},
	refuses: map[Use]Refusal{
		UseTotal:    {"--backlog cannot be used with --total: its size sets the number of messages", "leave --total out"},
		UseDuration: {"--backlog without --rate has no --duration: the run ends when all is read", "leave --duration out, or give --rate"},
		UseAgainst:  {"--against cannot be used with --backlog: a probe stores nothing", WithoutProbeHint},
		UseCanary:   {"it slows publishers, not the reading", "leave --canary out"},
		UseCeiling:  {Text: "a probe stores nothing"},
	},
	resolve:   resolveConsuming,
	check:     checkConsuming,
	batchAcks: AcksPerBatch,
	Length: func(c *Case, _ time.Duration) time.Duration {
		return c.Backlog.FillTime(c) * time.Duration(1+min(c.Fanout, mostReadersInEstimate))
	},
	Overtime: 10 * time.Minute, // a server that syncs each message is far slower than any estimate
	Shorten:  "lower --backlog",
}

// mostReadersInEstimate keeps the estimate of a ConsumeRun from overflowing.
const mostReadersInEstimate = 1000

// ConsumesAlone reports whether the case has a backlog, and no rate at which publishers go on while it is read.
func (c Case) ConsumesAlone() bool { return c.Backlog != 0 && c.Rate == 0 }

// Messages returns how many messages of the resolved case c make up b.
func (b Backlog) Messages(c *Case) int64 { return (int64(b)-1)/int64(c.MessageBytes()) + 1 }

// assumedFillRate returns a guess at the messages per second that a server stores.
func assumedFillRate(c *Case) float64 {
	const msgsPerSec, bytesPerSec = 100e3, 100e6
	return min(msgsPerSec, bytesPerSec/float64(c.MessageBytes()))
}

// resolveConsuming makes the publishers flood. A saturating load would wait for subscribers that do not read.
func resolveConsuming(c *Case) {
	if c.Load == LoadAuto || c.Load == LoadSaturate {
		c.Load = LoadFlood
	}
}

func checkConsuming(c *Case) error {
	if c.Load != LoadFlood {
		return FactorErrorf("backlog", "%s cannot be used with --load %s: it is stored at --rate, or else at full speed", c.Backlog, c.Load)
	}
	return checkBacklog(c)
}
