package explain

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"

	"felix/internal/cputime"
)

// codeSentences turns the comparison of CPU profiles into text: one sentence per function whose CPU
// time changed, and one per process that has no profile. It returns nil if no profiles were compared.
func (c *Cell) codeSentences() []string {
	if c.Code == nil {
		return nil
	}
	unit := cmp.Or(c.unit, "delivery") // c.unit is empty if head has no valid trial
	sampleSize := fmt.Sprintf("n=%d and %d profiled trials", c.Code.BaseRuns, c.Code.HeadRuns)
	unprofiled := c.Code.unprofiledSentences()
	if len(c.Code.Functions) == 0 {
		noChange := fmt.Sprintf("%s (%s)", c.Code.noChangeSentence(unit), sampleSize)
		return append(unprofiled, noChange)
	}
	changed := firstFew(c.Code.Functions, func(f *Function) string { return f.sentence(unit) })
	changed[0] += "; " + sampleSize // stated once, after the largest change
	return append(changed, unprofiled...)
}

func (c *Code) unprofiledSentences() []string {
	var lines []string
	for _, process := range c.Unprofiled {
		lines = append(lines, "no profile of the process "+process+", so its functions are unknown")
	}
	return lines
}

// noChangeSentence says that no function changed, and how large a change would have had to be.
func (c *Code) noChangeSentence(unit string) string {
	subject := "no function"
	if len(c.Unprofiled) > 0 {
		subject = "no function in the other processes"
	}
	return fmt.Sprintf("%s changed significantly; a new cost of %s us per %s would have been found",
		subject, digits(float64(c.Detectable)), unit)
}

// sentence describes the change in CPU time per unit of work, which is "delivery" or "MB". For example:
//
//	felix/broker.checksum (broker/checksum.go:7) takes 18.1 us more CPU time a delivery [13.7, 22.4]: 0 -> 18.1 us
func (f *Function) sentence(unit string) string {
	moreOrLess := "more"
	low, high := f.Low, f.High
	if f.Delta < 0 { // a decrease is given as a positive amount, so its interval is mirrored
		moreOrLess = "less"
		low, high = -f.High, -f.Low
	}
	size := digits(math.Abs(float64(f.Delta)))
	interval := fmt.Sprintf("[%s, %s]", digits(float64(low)), digits(float64(high)))
	baseToHead := fmt.Sprintf("%s -> %s us", digits(float64(f.Base)), digits(float64(f.Head)))
	text := fmt.Sprintf("%s takes %s us %s CPU time a %s %s: %s",
		f.label(), size, moreOrLess, unit, interval, baseToHead)
	switch {
	case f.Counterpart != "" && f.Delta > 0:
		text += "; moved from " + f.Counterpart
	case f.Counterpart != "":
		text += "; moved to " + f.Counterpart
	}
	return text
}

// label returns the display name of the function, followed by its hottest source line. It also
// names the kind of work if the time went to sockets, copying, memory management or scheduling
// rather than to the function's own code.
func (f *Function) label() string {
	var details []string
	switch f.Purpose {
	case cputime.Sockets, cputime.Copies, cputime.Memory, cputime.Scheduling:
		details = append(details, string(f.Purpose))
	}
	if f.Line != "" {
		details = append(details, strings.TrimPrefix(f.Line, "felix/"))
	}
	name := cmp.Or(f.Name, "the Go runtime")
	if len(details) == 0 {
		return name
	}
	return fmt.Sprintf("%s (%s)", name, strings.Join(details, ", "))
}

// nextCommands suggests what the user should run next. Without profiles, it returns the commands
// that take them. With profiles, it returns a pprof command that shows the callers of the function
// that changed most. The result may be empty.
func (x *Explanation) nextCommands(c *Cell) []string {
	if c.Code == nil {
		if c.Paired && x.ProfileCommand != "" {
			return []string{x.ProfileCommand}
		}
		return c.TakeProfiles
	}
	if len(c.Code.Functions) == 0 {
		return nil
	}
	largest := &c.Code.Functions[0]
	if largest.Name == "" || largest.file == "" {
		return nil
	}
	return []string{fmt.Sprintf("go tool pprof -peek '^%s$' %s", regexp.QuoteMeta(largest.Name), largest.file)}
}
