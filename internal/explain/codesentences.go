package explain

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"

	"felix/internal/cputime"
)

// codeSentences turns the comparison of CPU profiles into text: one sentence per function whose CPU time changed, and one
// per process that has no profile. It returns nil if no profiles were compared.
func (c *Cell) codeSentences() []string {
	if c.Code == nil {
		return nil
	}
	unit := cmp.Or(c.unit, "delivery")
	trials := fmt.Sprintf("n=%d and %d profiled trials", c.Code.BaseRuns, c.Code.HeadRuns)
	var lines []string
	scope := ""
	for _, process := range c.Code.Unprofiled {
		lines = append(lines, "no profile of the process "+process+", so its functions are unknown")
		scope = " in the other processes"
	}
	if len(c.Code.Functions) == 0 {
		return append(lines, fmt.Sprintf("no function%s changed for certain; %s us a %s would have been found (%s)",
			scope, digits(float64(c.Code.Detectable)), unit, trials))
	}
	changed := firstFew(c.Code.Functions, func(f *Function) string { return f.sentence(unit) })
	changed[0] += "; " + trials
	return append(changed, lines...)
}

// sentence describes the change in CPU time per unit of work, which is "delivery" or "MB". For example:
//
//	felix/broker.checksum (broker/checksum.go:7) takes 18.1 us more CPU time a delivery [13.7, 22.4]: 0 -> 18.1 us
func (f *Function) sentence(unit string) string {
	moreOrLess, low, high := "more", f.Low, f.High
	if f.Delta < 0 {
		moreOrLess, low, high = "less", -f.High, -f.Low
	}
	text := fmt.Sprintf("%s takes %s us %s CPU time a %s [%s, %s]: %s -> %s us",
		f.label(), digits(math.Abs(float64(f.Delta))), moreOrLess, unit,
		digits(float64(low)), digits(float64(high)), digits(float64(f.Base)), digits(float64(f.Head)))
	switch {
	case f.Counterpart != "" && f.Delta > 0:
		text += "; moved from " + f.Counterpart
	case f.Counterpart != "":
		text += "; moved to " + f.Counterpart
	}
	return text
}

// label returns the display name of the function, followed by its hottest source line. It also names the kind of work if
// the time went to sockets, copying, memory management or scheduling rather than to the function's own code.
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

// nextCommands suggests what the user should run next. Without profiles, it returns the commands that take them. With
// profiles, it returns a pprof command that shows the callers of the function that changed most. The result may be empty.
func (x *Explanation) nextCommands(c *Cell) []string {
	if c.Code == nil && c.Paired && x.Profile != "" {
		return []string{x.Profile}
	}
	if c.Code == nil {
		return c.TakeProfiles
	}
	if len(c.Code.Functions) == 0 {
		return nil
	}
	if f := &c.Code.Functions[0]; f.Name != "" && f.file != "" {
		return []string{fmt.Sprintf("go tool pprof -peek '^%s$' %s", regexp.QuoteMeta(f.Name), f.file)}
	}
	return nil
}
