package explain

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// placeSentences names the places that account for a change in a benchmark result, the most likely
// first. For a latency, the places are stages of the message path. For a rate, they can also be
// connections, queues or processes.
func (c *Case) placeSentences() []string {
	var server []string
	places := c.Where
	if c.OnlyServersDiffer {
		server = []string{c.serverSentence()}
		places = slices.DeleteFunc(slices.Clone(places), func(x Change) bool { return x.isServerCPU() })
	}
	if c.Throughput {
		return append(server, firstFew(places, (*Change).sentence)...)
	}
	latency := c.mainEffect()
	return append(server, firstFew(places, func(stage *Change) string { return stageSentence(stage, latency) })...)
}

// sentence says what changed, and where.
func (c *Change) sentence() string { return fmt.Sprintf("%s: %s %s", c.At, c.Name, c.medians()) }

// Brief says what changed and where, as "broker ingress takes 20.3 us longer: 1.06 -> 21.3 us at p50".
func (c *Change) Brief() string {
	if !c.IsStage() {
		return c.sentence()
	}
	size, _ := shiftText(c.Delta, c.DeltaLow, c.DeltaHigh, "longer", "shorter")
	return fmt.Sprintf("%s takes %s: %s at %s", c.At, size, c.shifted(), c.Percentile.Label())
}

// shiftText words a difference in microseconds, as "3.2 us more" and "[1.1, 4.5]". A decrease is given as a positive amount, so
// its interval is mirrored.
func shiftText(delta, low, high Number, up, down string) (size, interval string) {
	if delta < 0 {
		up, low, high = down, -high, -low
	}
	return phrase.Digits(math.Abs(float64(delta))) + " us " + up,
		fmt.Sprintf("[%s, %s]", phrase.Digits(float64(low)), phrase.Digits(float64(high)))
}

// stageSentence gives a stage's part of the change in latency. For example:
//
//	broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us at p50
func stageSentence(stage *Change, latency *Effect) string {
	if !stage.IsStage() {
		return stage.sentence()
	}
	size, interval := shiftText(stage.Delta, stage.DeltaLow, stage.DeltaHigh, "longer", "shorter")
	text := fmt.Sprintf("%s takes %s %s", stage.At, size, interval)

	sameDirection := (stage.Delta < 0) == (latency.Delta < 0)
	if latency.Established && latency.IsLatency() && sameDirection {
		totalUs := math.Abs(float64(latency.Delta)) / 1e3 // a latency is in nanoseconds
		text += fmt.Sprintf(", of %s us in all", phrase.Digits(totalUs))
	}
	return text + ": " + stage.shifted() + " at " + stage.Percentile.Label()
}

// workOrWait says whether the extra time is spent computing or waiting. It returns nil if the
// measurements cannot tell.
func (c *Case) workOrWait() []string {
	if c.OnlyServersDiffer {
		return nil // serverSentence says it
	}
	if c.Throughput {
		return c.workOrWaitForRate()
	}
	return c.workOrWaitForLatency()
}

// workOrWaitForLatency says whether extra CPU time accounts for more or for less than half of the
// extra time in the most likely stage. Either must hold over the whole of both confidence intervals.
func (c *Case) workOrWaitForLatency() []string {
	cpu := c.cpuOfFirstStage()
	if cpu == nil || c.Where[0].Delta <= 0 {
		return nil
	}
	stage := &c.Where[0]
	// CPU time is measured per delivery, but a stage can include the work for all deliveries of a
	// message.
	minExtraCPU := float64(cpu.DeltaLow) * c.fanout
	maxExtraCPU := float64(cpu.DeltaHigh) * c.fanout
	evidence := fmt.Sprintf("the CPU time of the process %s went %s", cpu.At, cpu.medians())
	switch {
	case maxExtraCPU < float64(stage.DeltaLow)/2:
		return []string{"it waits there and does not compute: " + evidence}
	case minExtraCPU > float64(stage.DeltaHigh)/2:
		return []string{"it is on-CPU time: " + evidence}
	}
	return nil
}

// workOrWaitForRate says whether a lower rate comes from more work per byte or from idle processors.
func (c *Case) workOrWaitForRate() []string {
	busy := c.find(busyCPUs, wholeMachine)
	i := slices.IndexFunc(c.Effects, func(e Effect) bool { return e.Metric == runrecord.CPUSecondsPerGB })
	if busy == nil || i < 0 {
		return nil
	}
	cpuPerByte := &c.Effects[i]
	moreWork := cpuPerByte.Established && cpuPerByte.Delta > 0
	moreIdle := busy.Significant && busy.Delta < 0
	switch {
	case moreWork && busy.Finding() == contrast.Same:
		return []string{"each byte takes more work, and the CPUs are as busy as before: " + busy.medians()}
	case moreIdle && !moreWork && !cpuPerByte.HasInterval():
		return []string{"something is waiting: the busy CPUs went " + busy.medians()}
	case moreIdle && !moreWork:
		return []string{"something is waiting: the busy CPUs went " + busy.medians() +
			", with no significant rise in the work per byte"}
	}
	return nil
}

// processesOf maps the first word of a stage name to the processes that can run the stage. A process
// is named after what it hosts: "clients" has the publishers and subscribers, and "all" has the
// broker too.
var processesOf = map[string][]string{
	"broker":    {"broker", "all"},
	"client":    {"publisher", "clients", "all"},
	"publish":   {"publisher", "clients", "all"},
	"hand-over": {"subscriber", "clients", "all"},
}

// cpuOfFirstStage returns the change in CPU time of the process that runs the stage c.Where[0], or
// nil if it is unknown.
func (c *Case) cpuOfFirstStage() *Change {
	if len(c.Where) == 0 || !c.Where[0].IsStage() {
		return nil
	}
	firstWord, _, _ := strings.Cut(c.Where[0].At, " ")
	for _, process := range processesOf[firstWord] {
		if cpu := c.find(cpuTime, process); cpu != nil {
			return cpu
		}
	}
	return nil
}

// furtherChanges returns c.Moved, without the CPU time if another sentence already reports it.
func (c *Case) furtherChanges() []Change {
	if c.OnlyServersDiffer {
		return slices.DeleteFunc(slices.Clone(c.Moved), func(x Change) bool { return x.isServerCPU() })
	}
	if c.Throughput || len(c.workOrWaitForLatency()) == 0 {
		return c.Moved
	}
	reported := c.cpuOfFirstStage().quantity
	return slices.DeleteFunc(slices.Clone(c.Moved), func(x Change) bool { return x.quantity == reported })
}

// codeSentences turns the comparison of CPU profiles into text: one sentence per function whose CPU
// time changed, and one per process that has no profile. It returns nil if no profiles were compared.
func (c *Case) codeSentences() []string {
	switch {
	case c.Code == nil && c.ServerUnprofiled != "":
		return []string{c.ServerUnprofiled}
	case c.Code == nil && c.OnlyServersDiffer:
		return []string{serverCodeSentence}
	case c.Code == nil:
		return nil
	}
	unit := cmp.Or(c.unit, "delivery") // c.unit is empty if head has no valid trial
	sampleSize := fmt.Sprintf("n=%d and %d profiled trials", c.Code.BaseRuns, c.Code.HeadRuns)
	unprofiled := c.unprofiledSentences()
	if c.waitsMost() { // a wait also costs CPU time in the scheduler and the kernel, which is no cause
		return append(c.waiterSentences(sampleSize), unprofiled...)
	}
	if len(c.Code.Functions) == 0 {
		noChange := fmt.Sprintf("%s (%s)", c.Code.noChangeSentence(unit), sampleSize)
		return append(unprofiled, noChange)
	}
	changed := firstFew(c.Code.Functions, func(f *Function) string { return f.sentence(unit) })
	changed[0] += "; " + sampleSize // stated once, after the largest change
	return append(changed, unprofiled...)
}

func (c *Case) unprofiledSentences() []string {
	var lines []string
	if c.ServerUnprofiled != "" {
		lines = append(lines, c.ServerUnprofiled)
	}
	for _, process := range c.Code.Unprofiled {
		if process != serverProcess || c.ServerUnprofiled == "" {
			lines = append(lines, "no profile of the process "+process+", so its functions are unknown")
		}
	}
	return lines
}

// noChangeSentence says that no function changed, and how large a change would have had to be.
func (c *Code) noChangeSentence(unit string) string {
	subject := phrase.Either(len(c.Unprofiled) > 0, "no function in the other processes", "no function")
	switch {
	case c.Coverage < minCoverage:
		return fmt.Sprintf("the profiles hold only %.0f %% of the measured CPU time, so they rule out no function", 100*c.Coverage)
	case math.IsNaN(float64(c.Detectable)):
		return "the profiles vary too much between trials to rule out a function"
	}
	return fmt.Sprintf("%s changed significantly; a new cost of %s us per %s would have been found",
		subject, phrase.Digits(float64(c.Detectable)), unit)
}

// sentence describes the change in CPU time per unit of work, which is "delivery" or "MB". For example:
//
//	felix/broker.checksum (broker/checksum.go:7) takes 18.1 us more CPU time a delivery [13.7, 22.4]: 0 -> 18.1 us
func (f *Function) sentence(unit string) string {
	size, interval := shiftText(f.Delta, f.Low, f.High, "more", "less")
	baseToHead := fmt.Sprintf("%s -> %s us", phrase.Digits(float64(f.Base)), phrase.Digits(float64(f.Head)))
	text := fmt.Sprintf("%s takes %s CPU time a %s %s: %s", f.label(), size, unit, interval, baseToHead)
	switch {
	case f.Counterpart != "" && f.Delta > 0:
		text += "; moved from " + f.Counterpart
	case f.Counterpart != "":
		text += "; moved to " + f.Counterpart
	}
	return text
}

// label returns the display name of the function, followed by its hottest source line. It also
// names the kind of work if the time went to system calls, copying, memory management or scheduling
// rather than to the function's own code.
func (f *Function) label() string {
	var details []string
	switch f.Purpose {
	case cputime.Sockets, cputime.Files, cputime.Sleeps, cputime.OtherCalls, cputime.Copies, cputime.Memory, cputime.Scheduling:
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
func (x *Explanation) nextCommands(c *Case) []string {
	if c.Code == nil {
		if c.WorthProfiling() && x.ProfileCommand != "" {
			return []string{x.ProfileCommand}
		}
		return c.TakeProfiles
	}
	if step := c.peekAtCause(); step != "" {
		return []string{step}
	}
	if len(c.Code.Functions) == 0 || c.waitsMost() {
		return nil
	}
	largest := &c.Code.Functions[0]
	if largest.Name == "" || largest.file == "" {
		return nil
	}
	return []string{peekCommand(largest.Name, largest.file)}
}

// peekCommand returns the command that shows the callers of a function in a profile.
func peekCommand(function, file string) string {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(function), "'", ".") // a lifetime of Rust would end the quotes
	return fmt.Sprintf("go tool pprof -peek '^%s$' %s", pattern, phrase.Shell(file))
}
