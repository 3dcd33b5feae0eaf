package explain

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"

	"felix/internal/cputime"
)

// codeSentences names the functions that take more or less CPU time than before.
func (c *Cell) codeSentences() []string {
	if c.Code == nil {
		return nil
	}
	unit := cmp.Or(c.unit, "delivery")
	trials := fmt.Sprintf("n=%d and %d profiled trials", c.Code.BaseRuns, c.Code.HeadRuns)
	var lines []string
	where := ""
	for _, process := range c.Code.Unprofiled {
		lines = append(lines, "no profile of the process "+process+", so its functions are unknown")
		where = " in the other processes"
	}
	if len(c.Code.Functions) == 0 {
		return append(lines, fmt.Sprintf("no function%s changed for certain; %s us a %s would have been found (%s)",
			where, digits(float64(c.Code.Detectable)), unit, trials))
	}
	changed := firstFew(c.Code.Functions, func(f *Function) string { return f.sentence(unit) })
	changed[0] += "; " + trials
	return append(changed, lines...)
}

// sentence describes the change of the function. unit is what the time is related to: a delivery or a MB.
func (f *Function) sentence(unit string) string {
	more, low, high := "more", f.Low, f.High
	if f.Delta < 0 {
		more, low, high = "less", -f.High, -f.Low
	}
	text := fmt.Sprintf("%s takes %s us %s CPU time a %s [%s, %s]: %s -> %s us",
		f.label(), digits(math.Abs(float64(f.Delta))), more, unit,
		digits(float64(low)), digits(float64(high)), digits(float64(f.Base)), digits(float64(f.Head)))
	switch {
	case f.Counterpart != "" && f.Delta > 0:
		text += "; moved from " + f.Counterpart
	case f.Counterpart != "":
		text += "; moved to " + f.Counterpart
	}
	return text
}

// label names the function for people, with its line, and with what it did if that was not its own code.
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

// next returns the command to type next, if there is one. It takes profiles, or shows who calls the function that changed most.
func (x *Explanation) next(c *Cell) []string {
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
