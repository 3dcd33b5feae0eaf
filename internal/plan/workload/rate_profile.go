package workload

import (
	"cmp"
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

// StepsRun lets the rate follow a RateProfile, and times the recovery after its highest step.
var StepsRun = &RunKind{
	Name:       "steps",
	Joins:      true,
	properties: VaryingRate | CyclingRate,
	has:        func(c *Case) bool { return c.Uneven() },
	refuses: map[Use]Refusal{
		UseTotal: {"--rate with steps cannot be used with --total: its steps go by time", "leave --total out; --duration sets the length"},
	},
}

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
	step, _ := p.StepAround(max(0, elapsed))
	return step
}

// StepAround returns the index of the step at a time that is not negative, and when that step began.
func (p RateProfile) StepAround(elapsed time.Duration) (step int, begin time.Duration) {
	left := elapsed % p.Cycle()
	for ; left >= p[step].Length; step++ {
		left -= p[step].Length
	}
	return step, elapsed - left
}

// TimeIn returns how much of a load of the given length lies in a step.
func (p RateProfile) TimeIn(step int, load time.Duration) time.Duration {
	cycle, length := p.Cycle(), p[step].Length
	return time.Duration(int64(load/cycle)*int64(length)) + min(max(0, load%cycle-p.Start(step)), length)
}

// RestBetween returns how much of the time between two moments of a load lies in steps of rate 0.
func (p RateProfile) RestBetween(from, to time.Duration) (rest time.Duration) {
	for i, step := range p {
		if step.Rate == 0 {
			rest += p.TimeIn(i, max(0, to)) - p.TimeIn(i, max(0, from))
		}
	}
	return rest
}

// PeakEndAfter returns the first time after elapsed at which the rate falls from its highest. ok is false if all rates are equal.
func (p RateProfile) PeakEndAfter(elapsed time.Duration) (at time.Duration, ok bool) {
	return p.peakEdgeAfter(elapsed, false)
}

// PeakStartAfter is like PeakEndAfter for a rise to the highest rate.
func (p RateProfile) PeakStartAfter(elapsed time.Duration) (at time.Duration, ok bool) {
	return p.peakEdgeAfter(elapsed, true)
}

func (p RateProfile) peakEdgeAfter(elapsed time.Duration, rising bool) (at time.Duration, ok bool) {
	peak := p[p.Highest()].Rate
	step, at := p.StepAround(max(0, elapsed))
	for range p {
		next := (step + 1) % len(p)
		at += p[step].Length
		if wasPeak, isPeak := p[step].Rate == peak, p[next].Rate == peak; wasPeak != isPeak && isPeak == rising {
			return at, true
		}
		step = next
	}
	return 0, false
}

// Scaled returns the profile with each rate multiplied by factor.
func (p RateProfile) Scaled(factor float64) RateProfile {
	scaled := slices.Clone(p)
	for i := range scaled {
		scaled[i].Rate *= factor
	}
	return scaled
}

// LongestTimeFor returns a time within which so many further messages are due, wherever in the cycle it begins.
func (p RateProfile) LongestTimeFor(messages float64) (longest time.Duration) {
	perCycle := p.messagesPerCycle()
	for step := range p { // the longest begins or ends at the edge of a step
		edge := p.Start(step)
		before := p.offeredBy(edge)
		cycles := math.Ceil(messages / perCycle)
		later := before + cycles*perCycle
		longest = max(longest, p.dueTime(before+messages)-edge, p.dueTime(later)-p.dueTime(later-messages))
	}
	return longest
}

// Highest returns the index of the step with the highest rate. Of several, it returns the first.
func (p RateProfile) Highest() int { return slices.Index(p, slices.MaxFunc(p, byRate)) }

// Range returns the rates of the lowest and the highest step.
func (p RateProfile) Range() (lowest, peak float64) {
	return slices.MinFunc(p, byRate).Rate, slices.MaxFunc(p, byRate).Rate
}

func byRate(a, b RateStep) int { return cmp.Compare(a.Rate, b.Rate) }

// RateAt returns the rate of the step at the given time after the start.
func (p RateProfile) RateAt(elapsed time.Duration) float64 { return p[p.StepAt(elapsed)].Rate }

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
				within := evenRate(s.Rate).dueTime(max(0, left-slack))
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
	return strconv.FormatFloat(s.Rate, 'f', -1, 64) + ":" + StepLengthText(s.Length)
}

// StepLengthText spells the length of a step as a profile does.
func StepLengthText(d time.Duration) string { return zeroUnits.Replace(levels.ShortDuration(d)) }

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

// JoinSteps undoes what the commas of a list of levels do to a profile. If the factor is the rate, it makes one level of
// adjacent items that are one step each. Within a level of such a list, a plus separates steps.
func JoinSteps(factor string, items []string) (joined []string) {
	afterStep := false
	for _, item := range items {
		isStep := factor == "rate" && strings.Count(item, ":") == 1
		if isStep && afterStep {
			joined[len(joined)-1] += "," + item
		} else {
			joined = append(joined, item)
		}
		afterStep = isStep
	}
	return joined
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

// Stored returns c as files hold it. They have no Rate beside a profile, which an older release would take for an even one.
func (c Case) Stored() Case {
	if c.Uneven() {
		c.Rate = 0
	}
	return c
}

// Restored is the inverse of Stored.
func (c Case) Restored() Case {
	if c.Uneven() {
		c.Rate = c.RateProfile.mean()
	}
	return c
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
	return exclusion{[]string{"ramp", "tenants", "backlog", "connect_rate"}, "rate",
		"with steps cannot be used with %s: leave that out, or give one rate"}.check(c)
}
