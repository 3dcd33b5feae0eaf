package explained

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/machine/cputime"
	"felix/internal/small/phrase"
)

// placeSentences names the places that account for a change in a benchmark result, the most likely
// first. For a latency, the places are stages of the message path. For a rate, they can also be
// connections, queues or processes.
func placeSentences(c *explain.Case) []string {
	var server []string
	places := c.Where
	if c.OnlyServersDiffer {
		server = []string{serverSentence(c)}
		places = slices.DeleteFunc(slices.Clone(places), func(x explain.Change) bool { return x.IsServerCPU() })
	}
	if c.Throughput {
		return append(server, firstFew(places, changeSentence)...)
	}
	latency := c.MainEffect()
	return append(server, firstFew(places, func(stage *explain.Change) string { return stageSentence(stage, latency) })...)
}

// changeSentence says what changed, and where.
func changeSentence(c *explain.Change) string {
	return fmt.Sprintf("%s: %s %s", c.At, c.Name, medians(c))
}

// Place says what changed and where, as "broker ingress takes 20.3 us longer: 1.06 -> 21.3 us at p50".
func Place(c *explain.Change) string {
	if !c.IsStage() {
		return changeSentence(c)
	}
	size, _ := shiftText(c.Delta, c.DeltaLow, c.DeltaHigh, "longer", "shorter")
	return fmt.Sprintf("%s takes %s: %s at %s", c.At, size, shifted(c), c.Percentile.Label())
}

// shiftText words a difference in microseconds, as "3.2 us more" and "[1.1, 4.5]". A decrease is given as a positive amount, so
// its interval is mirrored.
func shiftText(delta, low, high explain.Number, up, down string) (size, interval string) {
	if delta < 0 {
		up, low, high = down, -high, -low
	}
	return phrase.Digits(math.Abs(float64(delta))) + " us " + up,
		fmt.Sprintf("[%s, %s]", phrase.Digits(float64(low)), phrase.Digits(float64(high)))
}

// stageSentence gives a stage's part of the change in latency. For example:
//
//	broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us at p50
func stageSentence(stage *explain.Change, latency *explain.Effect) string {
	if !stage.IsStage() {
		return changeSentence(stage)
	}
	size, interval := shiftText(stage.Delta, stage.DeltaLow, stage.DeltaHigh, "longer", "shorter")
	text := fmt.Sprintf("%s takes %s %s", stage.At, size, interval)

	sameDirection := (stage.Delta < 0) == (latency.Delta < 0)
	if latency.Established && latency.IsLatency() && sameDirection {
		totalUs := math.Abs(float64(latency.Delta)) / 1e3 // a latency is in nanoseconds
		text += fmt.Sprintf(", of %s us in all", phrase.Digits(totalUs))
	}
	return text + ": " + shifted(stage) + " at " + stage.Percentile.Label()
}

// codeSentences turns the comparison of CPU profiles into text: one sentence per function whose CPU
// time changed, and one per process that has no profile. It returns nil if no profiles were compared.
func codeSentences(c *explain.Case) []string {
	switch {
	case c.Code == nil && c.ServerUnprofiled != "":
		return []string{c.ServerUnprofiled}
	case c.Code == nil && c.OnlyServersDiffer:
		return []string{serverCodeSentence}
	case c.Code == nil:
		return nil
	}
	unit := cmp.Or(c.WorkUnit, "delivery") // c.WorkUnit is empty if head has no valid trial
	sampleSize := fmt.Sprintf("n=%d and %d profiled trials", c.Code.BaseRuns, c.Code.HeadRuns)
	unprofiled := unprofiledSentences(c)
	if c.WaitsMost() { // a wait also costs CPU time in the scheduler and the kernel, which is no cause
		return append(waiterSentences(c, sampleSize), unprofiled...)
	}
	if len(c.Code.Functions) == 0 {
		noChange := fmt.Sprintf("%s (%s)", noChangeSentence(c.Code, unit), sampleSize)
		return append(unprofiled, noChange)
	}
	changed := firstFew(c.Code.Functions, func(f *explain.Function) string { return functionSentence(f, unit) })
	changed[0] += "; " + sampleSize // stated once, after the largest change
	return append(changed, unprofiled...)
}

func unprofiledSentences(c *explain.Case) []string {
	var lines []string
	if c.ServerUnprofiled != "" {
		lines = append(lines, c.ServerUnprofiled)
	}
	for _, process := range c.Code.Unprofiled {
		if process != explain.ServerProcess || c.ServerUnprofiled == "" {
			lines = append(lines, "no profile of the process "+process+", so its functions are unknown")
		}
	}
	return lines
}

// noChangeSentence says that no function changed, and how large a change would have had to be.
func noChangeSentence(c *explain.Code, unit string) string {
	subject := phrase.Either(len(c.Unprofiled) > 0, "no function in the other processes", "no function")
	switch {
	case c.Coverage < explain.MinCoverage:
		return fmt.Sprintf("the profiles hold only %.0f %% of the measured CPU time, so they rule out no function", 100*c.Coverage)
	case math.IsNaN(float64(c.Detectable)):
		return "the profiles vary too much between trials to rule out a function"
	}
	return fmt.Sprintf("%s changed significantly; a new cost of %s us per %s would have been found",
		subject, phrase.Digits(float64(c.Detectable)), unit)
}

// functionSentence describes the change in CPU time per unit of work, which is "delivery" or "MB". For example:
//
//	felix/broker.checksum (broker/checksum.go:7) takes 18.1 us more CPU time a delivery [13.7, 22.4]: 0 -> 18.1 us
func functionSentence(f *explain.Function, unit string) string {
	size, interval := shiftText(f.Delta, f.Low, f.High, "more", "less")
	baseToHead := fmt.Sprintf("%s -> %s us", phrase.Digits(float64(f.Base)), phrase.Digits(float64(f.Head)))
	text := fmt.Sprintf("%s takes %s CPU time a %s %s: %s", functionLabel(f), size, unit, interval, baseToHead)
	switch {
	case f.Counterpart != nil && f.Delta > 0:
		text += "; moved from " + functionLabel(f.Counterpart)
	case f.Counterpart != nil:
		text += "; moved to " + functionLabel(f.Counterpart)
	}
	return text
}

// functionLabel returns the display name of the function, followed by its hottest source line. It also
// names the kind of work if the time went to system calls, cryptography, copying, memory management or scheduling
// rather than to the function's own code.
func functionLabel(f *explain.Function) string {
	var details []string
	switch f.Purpose {
	case cputime.Sending, cputime.Receiving, cputime.Sockets, cputime.Files, cputime.Sleeps, cputime.OtherCalls,
		cputime.Crypto, cputime.Copies, cputime.Memory, cputime.Scheduling:
		details = append(details, string(f.Purpose))
	}
	if f.Line != "" {
		details = append(details, shortLine(f.Line))
	}
	name := cmp.Or(f.Name, "the Go runtime")
	if len(details) == 0 {
		return name
	}
	return fmt.Sprintf("%s (%s)", name, strings.Join(details, ", "))
}

// shortLine shortens the path of a source line. A program built without -trimpath has the paths of the machine that built it.
func shortLine(line string) string {
	if parts := strings.Split(line, "/"); parts[0] == "" && len(parts) > 2 {
		return strings.Join(parts[len(parts)-2:], "/")
	}
	return strings.TrimPrefix(strings.TrimPrefix(line, "./"), "felix/")
}

// nextCommands suggests what the user should run next. Without profiles, it returns the commands
// that take them. With profiles, it returns a pprof command that shows the callers of the function
// that changed most. The result may be empty.
func nextCommands(x *explain.Explanation, c *explain.Case) []string {
	if c.Code == nil || c.LacksHeapProfiles() {
		if c.WorthProfiling() && x.ProfileCommand != "" {
			return []string{x.ProfileCommand}
		}
		return c.TakeProfiles
	}
	if step := peekAtCause(c); step != "" {
		return []string{step}
	}
	if f := mostChangedFunction(c); f != nil && !c.WaitsMost() {
		return []string{peekCommand("", f.Name, f.File)}
	}
	return nil
}

// mostChangedFunction returns the first function of the paragraph "code" that has a name, or nil. c must have profiles.
func mostChangedFunction(c *explain.Case) *explain.Function {
	if i := slices.IndexFunc(c.Code.Functions, func(f explain.Function) bool { return cputime.Named(f.Name) && f.File != "" }); i >= 0 {
		return &c.Code.Functions[i]
	}
	return nil
}

// peekCommand returns the command that shows the callers of a function in a profile.
func peekCommand(flags, function, file string) string {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(function), "'", ".") // a lifetime of Rust would end the quotes
	return fmt.Sprintf("go tool pprof %s-peek '^%s$' %s", flags, pattern, phrase.Shell(file))
}

// furtherChanges returns c.Moved, without the server's CPU time if another sentence already reports it.
func furtherChanges(c *explain.Case) []explain.Change {
	return slices.DeleteFunc(slices.Clone(c.Moved), func(x explain.Change) bool { return c.OnlyServersDiffer && x.IsServerCPU() })
}

// serverSentence says how the server's CPU time changed. For example:
//
//	the server's CPU time went from 35.0 to 62.0 us a delivery: 27 us more [25.1, 29.3]
func serverSentence(c *explain.Case) string {
	if e := c.ProvedServerCPU(); e != nil {
		return fmt.Sprintf("the server's CPU time went from %s a message: %s %s",
			strings.Replace(scaled(&e.Change), " -> ", " to ", 1), timeText(float64(e.Delta)), phrase.Either(e.LooksWorse(), "more", "less"))
	}
	cpu := c.ServerCPU
	if cpu == nil {
		return "the server's CPU time is unknown"
	}
	text := "the server's CPU time went from " + strings.Replace(shifted(cpu), " -> ", " to ", 1)
	switch {
	case cpu.Significant:
		size, interval := shiftText(cpu.Delta, cpu.DeltaLow, cpu.DeltaHigh, "more", "less")
		return fmt.Sprintf("%s: %s %s", text, size, interval)
	case cpu.Finding() == contrast.Same:
		return text + ", the same within 5 %: it does as much work as before"
	case !cpu.HasInterval():
		return text + ": " + tooFewText(cpu)
	}
	return text + ", which is no significant change"
}

// serverCodeSentence stands in place of the functions until the server is profiled.
const serverCodeSentence = "both sides run the same clients, so the cause is not in them; " +
	"to find the function, take CPU profiles of the server"
