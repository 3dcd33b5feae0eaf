package explain

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Cause returns the part that accounts for the change, or nil if too much is unexplained. Whatever slows a server also adds some
// CPU time and some waiting for a CPU, so these parts need half of the change. A third is enough with a function or a wait.
func (c *Case) Cause() *Part {
	if c.overload != nil {
		return &c.overload.cause
	}
	if len(c.Parts) == 0 {
		return nil
	}
	p, needed := &c.Parts[0], 1.0/2
	if p.Function != "" || p.isWait() {
		needed = 1.0 / 3
	}
	if p.Kind == PartUnexplained || p.Ns/c.partsNs() < needed {
		return nil
	}
	return p
}

func (p *Part) isWait() bool { return p.Kind == PartDisk || p.Kind == PartSleep }

func (c *Case) waitsMost() bool { return c.Cause() != nil && c.Cause().isWait() }

func (c *Case) partsNs() (sum float64) {
	for _, p := range c.Parts {
		sum += p.Ns
	}
	return sum
}

// PartsName names the time whose change c.Parts divides, such as "median latency" or "time per published message".
func (c *Case) PartsName() string {
	switch info := c.PartsOf.Info(); info.Kind {
	case runrecord.RateMetric:
		return "time per published message"
	case runrecord.CostMetric:
		return "CPU time per published message"
	default:
		return info.PlainName
	}
}

// CauseSentence states the cause of the change in one sentence, without a capital and a full stop. It returns "" if nothing
// has changed significantly. For example:
//
//	the server sleeps in main.throttle (broker.go:12, time.Sleep): 262 us of the 324 us by which the median latency rose
func (c *Case) CauseSentence() string {
	effect := c.leadingEffect()
	if effect != nil && len(c.Unvaried) > 0 {
		return "the sides ran with " + c.Unvaried.Brief() + ", so no other cause can be told"
	}
	if effect != nil && effect.OfMemory() {
		return c.memorySentence(effect)
	}
	if p := c.Cause(); p != nil {
		const nearlyAll = 0.8
		if p.functionNs > 0 && p.functionNs < nearlyAll*math.Abs(p.Ns) { // the figure of the whole part would pass for the function's
			return fmt.Sprintf("%s: %s, %s of that%s", c.deed(&Part{Kind: p.Kind, Ns: p.Ns}), c.shareText(p), timeText(p.functionNs), p.place())
		}
		return c.deed(p) + ": " + c.shareText(p)
	}
	if b := c.newLimit(); b != nil {
		return "the bottleneck has become " + b.String()
	}
	if effect == nil {
		return ""
	}
	text := "the cause is unknown"
	if i := slices.IndexFunc(c.Parts, func(p Part) bool { return p.Kind == PartUnexplained }); i >= 0 {
		text += ": no measured time accounts for " + c.shareText(&c.Parts[i])
	} else if len(c.Parts) > 0 {
		text = "no single cause stands out: the largest part is " + c.Parts[0].Kind.String() + ", with " + c.shareText(&c.Parts[0])
	}
	if i := slices.IndexFunc(c.Where, func(x Change) bool { return x.Name == stageTime }); i >= 0 && !c.Throughput {
		text += "; the stage that changed most is " + c.Where[i].At
	}
	return text
}

// newLimit returns the bottleneck that only a worse head has, or nil.
func (c *Case) newLimit() *runrecord.Bottleneck {
	var b *runrecord.Bottleneck
	if e := c.leadingEffect(); e != nil && e.LooksWorse() {
		b = newBottleneck(c.trials.Base, c.trials.Head)
	} else if c.Invalid != nil && slices.ContainsFunc(c.trials.HeadInvalid, FellBehind) {
		b = newBottleneck(c.trials.Base, c.trials.HeadInvalid)
	}
	if b != nil && b.Code == runrecord.BottleneckClients && c.OnlyServersDiffer {
		return nil
	}
	return b
}

// deed says who spends the time of a part, and where.
func (c *Case) deed(p *Part) string {
	more, less := phrase.Either(p.Ns > 0, "more", "less"), phrase.Either(p.Ns > 0, "", " less")
	switch {
	case p.Kind == PartCPU:
		return "the server uses " + more + " CPU time" + p.place()
	case p.Kind == PartDisk:
		return "the server waits" + less + " for the disk" + p.place()
	case p.output:
		return "the server waits" + less + " to write to a pipe or file" + p.place()
	case p.lock:
		return "the server waits" + less + " for a lock" + p.place()
	case p.Kind == PartSleep:
		return "the server sleeps" + less + p.place()
	case p.Kind == PartRunQueue:
		return "the server waits" + less + " for a CPU"
	case p.Kind == PartClients:
		return "our clients take " + more + " time" + p.place()
	}
	text := "the network takes " + more + " time"
	if b := c.newLimit(); b != nil && slices.Contains(networkBottlenecks, b.Code) {
		text += ", because of " + b.Code.Name()
	}
	return text
}

// place returns " in FUNCTION (LINE, CALL)", or as much of it as is known.
func (p *Part) place() string {
	known := slices.DeleteFunc([]string{phrase.Function(p.Function), shortLine(p.Line), p.Call}, func(s string) bool { return s == "" })
	switch len(known) {
	case 0:
		return ""
	case 1:
		return " in " + known[0]
	}
	return fmt.Sprintf(" in %s (%s)", known[0], strings.Join(known[1:], ", "))
}

func (c *Case) shareText(p *Part) string {
	if c.overload != nil {
		return c.overload.shareText()
	}
	return fmt.Sprintf("%s by which the %s %s", partOf(p.Ns, c.partsNs()), c.PartsName(), phrase.Either(p.Ns > 0, "rose", "fell"))
}

// partOf returns a text such as "260 us of the 324 us".
func partOf(ns, totalNs float64) string {
	part, total := timeText(ns), timeText(totalNs)
	return phrase.Either(part == total, "all", part) + " of the " + total
}

// timeText formats the size of a time, which can be below a microsecond.
func timeText(ns float64) string {
	const millisecondsFrom = 10e6
	if ns = math.Abs(ns); ns >= millisecondsFrom {
		return phrase.Digits(ns/1e6) + " ms"
	}
	return phrase.Digits(ns/1e3) + " us"
}

// waiterSentences stands in place of the functions that use CPU time, if the cause is a wait.
func (c *Case) waiterSentences(sampleSize string) []string {
	p := c.Cause()
	if p.Function == "" {
		return []string{c.deed(p) + "; " + waitProfileHint}
	}
	return []string{c.deed(p) + "; " + sampleSize}
}

const waitProfileHint = "to name the function that waits, give a Go server a pprof endpoint at {pprof}; " +
	"for another, perf needs its symbols and kernel.perf_event_paranoid=1"

// memorySentence says who allocates more, or keeps more of what it allocates.
func (c *Case) memorySentence(effect *Effect) string {
	more := phrase.Either(effect.LooksWorse(), "more", "less")
	switch effect.Metric {
	case runrecord.AllocBytesPerDelivery:
		return "the server allocates " + more + " memory for each delivery"
	case runrecord.ClientAllocBytesPerDelivery:
		return "the clients allocate " + more + " memory for each delivery"
	case runrecord.ClientPeakDataBytes:
		return "the clients hold " + more + " memory"
	}
	text := "the server holds " + more + " memory"
	switch allocated := c.find("allocated memory", serverProcess); {
	case allocated != nil && allocated.Significant && allocated.LooksWorse() == effect.LooksWorse():
		return text + ", and allocates " + more + ": " + allocated.medians()
	case allocated != nil && allocated.Finding() == contrast.Same:
		return text + ", although it allocates as much for each message as before"
	}
	return text + "; only a heap profile can show where"
}

// peekAtCause returns the command that shows the callers of the responsible function, or "" if that is unknown.
func (c *Case) peekAtCause() string {
	if p := c.Cause(); p != nil && p.Function != "" && p.file != "" {
		return peekCommand(p.Function, p.file)
	}
	return ""
}

// NextStepIsCommand reports whether NextStep is for a shell.
func (c *Case) NextStepIsCommand() bool { return c.peekAtCause() != "" }

// NextStep returns what to do about the cause: a command if the function is known, and otherwise advice. It returns "" if
// nothing has changed, or if the next step is to take profiles.
func (c *Case) NextStep() string {
	effect, cause, limit := c.leadingEffect(), c.Cause(), c.newLimit()
	switch {
	case len(c.Unvaried) > 0:
		return c.Unvaried.Advice()
	case c.NextStepIsCommand():
		return c.peekAtCause()
	case effect != nil && effect.OfMemory():
		return "compare heap profiles of both sides; latencydemo --pprof heap takes those of Felix"
	case limit != nil && limit.Try != "" && (cause == nil || cause.Kind == PartNetwork):
		return "try " + strings.TrimPrefix(limit.Try, "try ")
	case effect == nil && cause == nil:
		return ""
	case cause != nil && cause.Kind == PartNetwork:
		return "compare the connections of both sides; latencydemo shows them in the line network"
	case cause != nil && cause.Kind == PartRunQueue:
		return "compare the threads, priorities and CPU limits of both servers"
	case c.Code == nil:
		return c.ServerUnprofiled
	case c.waitsMost() || cause == nil && len(withWaits(c.headProfiles)) == 0:
		return waitProfileHint
	case cause == nil:
		return "look for a new timer, a later flush or a smaller window, which delay messages while the server is idle"
	}
	return cmp.Or(c.ServerUnprofiled, "look at the flame graph in the report, because no single function stands out")
}
