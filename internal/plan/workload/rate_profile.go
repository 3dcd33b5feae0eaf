package workload

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/quantity"
)

// RateProfile is a rate that changes in steps, as in `--rate 100:3s,2000:1s`. Its steps make up one cycle, which repeats for as
// long as the measurement lasts. Empty means an even rate. The methods need a profile that Case.Resolve accepts.
type RateProfile []RateStep

// RateStep is one step of a RateProfile.
type RateStep struct {
	Rate   float64 // messages/s over all publishers; may be 0
	Length time.Duration
}

// Limits of a RateProfile.
const (
	MaxRateSteps  = 48 // each has its own latencies in the record
	minStepLength = 10 * time.Millisecond
	maxStepLength = 7 * 24 * time.Hour
	minStepRate   = 1e-6 // unless it is 0
	maxStepRate   = 1e9
)

// Messages returns how many messages the step offers.
func (s RateStep) Messages() float64 { return s.Rate * s.Length.Seconds() }

// Cycle returns the length of all steps together.
func (p RateProfile) Cycle() time.Duration { return p.Start(len(p)) }

// Start returns when a step begins within a cycle.
func (p RateProfile) Start(step int) time.Duration {
	var start time.Duration
	for _, s := range p[:step] {
		start += s.Length
	}
	return start
}

// StepAt returns the index of the step at the given time after the start. Any time before the start belongs to the first.
func (p RateProfile) StepAt(elapsed time.Duration) int {
	left := max(0, elapsed) % p.Cycle()
	step := 0
	for ; left >= p[step].Length; step++ {
		left -= p[step].Length
	}
	return step
}

// Highest returns the index of the step with the highest rate. Of several, it returns the first.
func (p RateProfile) Highest() int {
	highest := 0
	for i, s := range p {
		if s.Rate > p[highest].Rate {
			highest = i
		}
	}
	return highest
}

// mean returns the messages/s over one cycle.
func (p RateProfile) mean() float64 { return p.messagesPerCycle() / p.Cycle().Seconds() }

func (p RateProfile) messagesPerCycle() float64 {
	messages := 0.0
	for _, s := range p {
		messages += s.Messages()
	}
	return messages
}

// offeredBy returns how many messages are due from the start until elapsed.
func (p RateProfile) offeredBy(elapsed time.Duration) float64 {
	cycle := p.Cycle()
	messages, left := float64(elapsed/cycle)*p.messagesPerCycle(), elapsed%cycle
	for _, s := range p {
		part := min(left, s.Length)
		messages += s.Rate * part.Seconds()
		left -= part
	}
	return messages
}

// dueTime returns when the message is due that has so many before it. It is the inverse of offeredBy. The result never lies in a
// step of rate 0.
func (p RateProfile) dueTime(before float64) time.Duration {
	const slack = 1e-6 // of a message: rounding must not move the first one of a step to the end of an earlier step
	const never = math.MaxInt64 / 4
	perCycle := p.messagesPerCycle()
	left := math.Mod(before+slack, perCycle)
	cycles := math.Round((before + slack - left) / perCycle)
	if cycles*float64(p.Cycle()) > never {
		return never
	}
	start := time.Duration(cycles) * p.Cycle()
	for {
		for _, s := range p {
			if left < s.Messages() {
				within := time.Duration(math.Round(max(0, left-slack) / s.Rate * float64(time.Second)))
				return start + min(within, s.Length-1)
			}
			left -= s.Messages()
			start += s.Length
		}
	}
}

// String returns the text that Set can parse.
func (p RateProfile) String() string { return levels.JoinList(p) }

// String returns RATE:TIME. It avoids exponents, because a plus also separates steps.
func (s RateStep) String() string {
	return strconv.FormatFloat(s.Rate, 'f', -1, 64) + ":" + zeroUnits.Replace(levels.ShortDuration(s.Length))
}

// zeroUnits turns 1m0s into 1m, and 1h0m0s into 1h.
var zeroUnits = strings.NewReplacer("h0m0s", "h", "m0s", "m")

func (p RateProfile) MarshalText() ([]byte, error)     { return []byte(p.String()), nil }
func (p *RateProfile) UnmarshalText(text []byte) error { return p.Set(string(text)) }

// Set parses a list of RATE:TIME, separated by commas or by pluses, and replaces all steps.
func (p *RateProfile) Set(s string) error {
	var profile RateProfile
	for _, text := range splitSteps(s) {
		step, err := parseStep(text)
		if err != nil {
			return fmt.Errorf("step %q: %w", text, err)
		}
		profile = append(profile, step)
	}
	if err := profile.check(); err != nil {
		return err
	}
	*p = profile
	return nil
}

// stepEnd matches the time of a step and the separator after it. A rate may contain either separator, as 1,000,000 and 1e+06 do.
// A decimal comma stays in its time, whose parser names the readings.
var stepEnd = regexp.MustCompile(`:\s*([0-9]+,[0-9]+\s*\pL+\s*([,+]|$)|[^,+]*([,+]|$))`)

func splitSteps(s string) []string {
	var steps []string
	for s = strings.TrimSpace(s); s != ""; s = strings.TrimSpace(s) {
		end := len(s)
		if match := stepEnd.FindStringIndex(s); match != nil {
			end = match[1]
		}
		steps = append(steps, strings.TrimRight(s[:end], ",+ "))
		s = s[end:]
	}
	return steps
}

func parseStep(text string) (RateStep, error) {
	rateText, lengthText, _ := levels.CutTrimmed(text, ":")
	if strings.Count(text, ":") != 1 {
		return RateStep{}, errors.New("want RATE:TIME, with commas between steps, as 100:3s,2000:1s")
	}
	rate, err := quantity.ParseRateOrZero(rateText)
	if err != nil {
		return RateStep{}, err
	}
	length, err := levels.ParseDuration(lengthText, time.Nanosecond)
	return RateStep{Rate: rate, Length: length}, err
}

func (p RateProfile) check() error {
	for _, s := range p {
		switch {
		case s.Length < minStepLength || s.Length > maxStepLength:
			return fmt.Errorf("step %q: want a time of %v to %.0fh", s, minStepLength, maxStepLength.Hours())
		case s.Rate != 0 && !(minStepRate <= s.Rate && s.Rate <= maxStepRate):
			return fmt.Errorf("a step has the rate %g: want 0, or %g to %g messages per second", s.Rate, minStepRate, maxStepRate)
		}
	}
	switch {
	case !slices.ContainsFunc(p, func(s RateStep) bool { return s.Rate > 0 }):
		return errors.New("no step publishes anything: want a rate of more than 0 in one, as 0:3s,2000:1s")
	case len(p) == 1:
		return errors.New("one step is an even rate: give its time as --duration, or add a step, as 100:3s,2000:1s")
	case len(p) > MaxRateSteps:
		return fmt.Errorf("%d steps: want at most %d", len(p), MaxRateSteps)
	}
	return nil
}

// rateValue binds the factor rate, whose level is an even rate or a profile.
type rateValue struct{ c *Case }

func (v rateValue) even() *levels.PerSecond { return (*levels.PerSecond)(&v.c.Rate) }
func (v rateValue) Type() string            { return v.even().Type() }

func (v rateValue) String() string {
	if v.c.Uneven() {
		return v.c.RateProfile.String()
	}
	return v.even().String()
}

func (v rateValue) Set(s string) error {
	if strings.Contains(s, ":") {
		err := v.c.RateProfile.Set(s)
		if err == nil {
			v.c.Rate = v.c.RateProfile.mean()
		}
		return err
	}
	err := v.even().Set(s)
	if err == nil {
		v.c.RateProfile = nil
	}
	return err
}

// Uneven reports whether the rate follows a profile.
func (c Case) Uneven() bool { return len(c.RateProfile) > 0 }

// PeakRate returns the rate of the highest step of a profile, and otherwise Rate.
func (c Case) PeakRate() float64 {
	if c.Uneven() {
		return c.RateProfile[c.RateProfile.Highest()].Rate
	}
	return c.Rate
}

// resolveRateProfile validates a profile, and sets Rate to its mean.
func resolveRateProfile(c *Case) error {
	if !c.Uneven() {
		return nil
	}
	if err := c.RateProfile.check(); err != nil {
		return FactorErrorf("rate", "%s: %w", c.RateProfile, err)
	}
	c.Rate = c.RateProfile.mean()
	return exclusion{[]string{"ramp", "tenants", "backlog", "fault", "connect_rate"}, "rate",
		"with steps cannot be used with %s: leave that out, or give one rate"}.check(c)
}
