package explained

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// PartsName names the time whose change c.Parts divides, such as "median latency" or "time per published message".
func PartsName(c *explain.Case) string {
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
func CauseSentence(c *explain.Case) string {
	effect := c.LeadingEffect()
	if effect != nil && len(c.Unvaried) > 0 {
		return "the sides ran with " + c.Unvaried.Brief() + ", so no other cause can be told"
	}
	if effect != nil && effect.OfMemory() {
		return memorySentence(c, effect)
	}
	if p := c.Cause(); p != nil {
		const nearlyAll = 0.8
		if p.FunctionNs > 0 && p.FunctionNs < nearlyAll*math.Abs(p.Ns) { // the figure of the whole part would pass for the function's
			return fmt.Sprintf("%s: %s, %s of that%s", deed(c, &explain.Part{Kind: p.Kind, Ns: p.Ns}), shareText(c, p), timeText(p.FunctionNs), place(p))
		}
		return deed(c, p) + ": " + shareText(c, p)
	}
	if b := c.NewLimit(); b != nil {
		return "the bottleneck has become " + b.String()
	}
	if effect == nil {
		return ""
	}
	text := "the cause is unknown"
	if i := slices.IndexFunc(c.Parts, func(p explain.Part) bool { return p.Kind == explain.PartUnexplained }); i >= 0 {
		text += ": no measured time accounts for " + shareText(c, &c.Parts[i])
	} else if len(c.Parts) > 0 {
		text = "no single cause stands out: the largest part is " + c.Parts[0].Kind.String() + ", with " + shareText(c, &c.Parts[0])
	}
	if i := slices.IndexFunc(c.Where, func(x explain.Change) bool { return x.IsStage() }); i >= 0 && !c.Throughput {
		text += "; the stage that changed most is " + c.Where[i].At
	}
	return text
}

// deed says who spends the time of a part, and where.
func deed(c *explain.Case, p *explain.Part) string {
	more, less := phrase.Either(p.Ns > 0, "more", "less"), phrase.Either(p.Ns > 0, "", " less")
	switch {
	case p.Kind == explain.PartCPU:
		return "the server uses " + more + " CPU time" + place(p)
	case p.Kind == explain.PartDisk:
		return "the server waits" + less + " for the disk" + place(p)
	case p.Output:
		return "the server waits" + less + " to write to a pipe or file" + place(p)
	case p.Lock:
		return "the server waits" + less + " for a lock" + place(p)
	case p.Kind == explain.PartSleep:
		return "the server sleeps" + less + place(p)
	case p.Kind == explain.PartRunQueue:
		return "the server waits" + less + " for a CPU"
	case p.Kind == explain.PartClients:
		return "our clients take " + more + " time" + place(p)
	}
	text := "the network takes " + more + " time"
	if b := c.NetworkLimit(); b != nil {
		text += ", because of " + b.Code.Name()
	}
	return text
}

// place returns " in FUNCTION (LINE, CALL)", or as much of it as is known.
func place(p *explain.Part) string {
	known := slices.DeleteFunc([]string{phrase.Function(p.Function), shortLine(p.Line), p.Call}, func(s string) bool { return s == "" })
	switch len(known) {
	case 0:
		return ""
	case 1:
		return " in " + known[0]
	}
	return fmt.Sprintf(" in %s (%s)", known[0], strings.Join(known[1:], ", "))
}

func shareText(c *explain.Case, p *explain.Part) string {
	if c.Overload != nil {
		return partOf(p.Ns, c.Overload.PerMessageNs) + " that each message now takes, so it falls behind"
	}
	return fmt.Sprintf("%s by which the %s %s", partOf(p.Ns, c.PartsNs()), PartsName(c), phrase.Either(p.Ns > 0, "rose", "fell"))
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
func waiterSentences(c *explain.Case, sampleSize string) []string {
	p := c.Cause()
	if p.Function == "" {
		return []string{deed(c, p) + "; " + waitProfileHint}
	}
	return []string{deed(c, p) + "; " + sampleSize}
}

const waitProfileHint = "to name the function that waits, give a Go server a pprof endpoint at {pprof}; " +
	"for another, perf needs its symbols and kernel.perf_event_paranoid=1"

// memorySentence says who allocates more, or keeps more of what it allocates.
func memorySentence(c *explain.Case, effect *explain.Effect) string {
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
	switch allocated := c.ServerAllocations(); {
	case allocated != nil && allocated.Significant && allocated.LooksWorse() == effect.LooksWorse():
		return text + ", and allocates " + more + ": " + medians(allocated)
	case allocated != nil && allocated.Finding() == contrast.Same:
		return text + ", although it allocates as much for each message as before"
	}
	return text + "; only a heap profile can show where"
}

// peekAtCause returns the command that shows the callers of the responsible function, or "" if that is unknown.
func peekAtCause(c *explain.Case) string {
	if p := c.Cause(); p != nil && p.Function != "" && p.File != "" {
		return peekCommand(p.Function, p.File)
	}
	return ""
}

// NextStepIsCommand reports whether NextStep is for a shell.
func NextStepIsCommand(c *explain.Case) bool { return peekAtCause(c) != "" }

// NextStep returns what to do about the cause: a command if the function is known, and otherwise advice. It returns "" if
// nothing has changed, or if the next step is to take profiles.
func NextStep(c *explain.Case) string {
	effect, cause, limit := c.LeadingEffect(), c.Cause(), c.NewLimit()
	switch {
	case len(c.Unvaried) > 0:
		return c.Unvaried.Advice()
	case NextStepIsCommand(c):
		return peekAtCause(c)
	case effect != nil && effect.OfMemory():
		return "compare heap profiles of both sides; latencydemo --pprof heap takes those of Felix"
	case limit != nil && limit.Try != "" && (cause == nil || cause.Kind == explain.PartNetwork):
		return "try " + strings.TrimPrefix(limit.Try, "try ")
	case effect == nil && cause == nil:
		return ""
	case cause != nil && cause.Kind == explain.PartNetwork:
		return "compare the connections of both sides; latencydemo shows them in the line network"
	case cause != nil && cause.Kind == explain.PartRunQueue:
		return "compare the threads, priorities and CPU limits of both servers"
	case c.Code == nil:
		return c.ServerUnprofiled
	case c.WaitsMost() || cause == nil && !c.HasWaitProfiles():
		return waitProfileHint
	case cause == nil:
		return "look for a new timer, a later flush or a smaller window, which delay messages while the server is idle"
	}
	return cmp.Or(c.ServerUnprofiled, "look at the flame graph in the report, because no single function stands out")
}
