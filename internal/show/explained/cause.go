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
	if c.SiteIsCause() {
		return siteSentence(c.Site)
	}
	if effect != nil && effect.OfMemory() {
		return "the cause is unknown: " + noSiteText(c, effect)
	}
	p, stage := c.Cause(), c.Stage()
	switch {
	case p != nil && p.Function != "":
		return partSentence(c, p)
	case p != nil && c.Origin() != nil:
		return changeSentence(c.Origin()) + ", and " + partSentence(c, p)
	case stage != nil:
		ns := 1e3 * float64(stage.Delta)
		text := fmt.Sprintf("the stage %s takes %s: %s", stage.At, phrase.Either(ns > 0, "longer", "less time"),
			shareText(c, &explain.Part{Ns: math.Copysign(min(math.Abs(ns), math.Abs(c.PartsNs())), ns)}))
		if i := slices.IndexFunc(c.Where, func(x explain.Change) bool { return x.Queues() }); i >= 0 && ns > 0 && !stage.Queues() {
			text += ", so that messages queue in " + c.Where[i].At
		}
		if p != nil {
			text += "; " + deed(c, p)
		}
		return text
	case p != nil && c.PartsOf.Info().Kind == runrecord.CostMetric && len(c.Parts) == 1: // the part is the metric itself
		return "the cause is unknown: " + phrase.Either(c.Code == nil, "there are no CPU profiles to divide ", "no single function has much of ") +
			fmt.Sprintf("the %s %s", timeText(p.Ns), changeText(PartsName(c), p.Ns))
	case p != nil:
		return partSentence(c, p)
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

func partSentence(c *explain.Case, p *explain.Part) string {
	const nearlyAll = 0.8
	if p.FunctionNs > 0 && p.FunctionNs < nearlyAll*math.Abs(p.Ns) { // the figure of the whole part would pass for the function's
		return fmt.Sprintf("%s: %s, %s of that%s", deed(c, &explain.Part{Kind: p.Kind, Ns: p.Ns}), shareText(c, p), timeText(p.FunctionNs), place(p))
	}
	return deed(c, p) + ": " + shareText(c, p)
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
		return "the clients take " + more + " time" + place(p)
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
	return partOf(p.Ns, c.PartsNs()) + " " + changeText(PartsName(c), p.Ns)
}

func changeText(name string, delta float64) string {
	return fmt.Sprintf("by which the %s %s", name, phrase.Either(delta > 0, "rose", "fell"))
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

const (
	foreignHeapHint = "take a heap profile of each server under this load: go tool pprof URL/debug/pprof/heap for Go, or heaptrack"
	leakHint        = "run this load in latencydemo with --pprof heap --session DIR; analysis cpu DIR then lists what stays in use"
)

// siteSentence says which function allocates more, or has allocated what stays in use.
func siteSentence(s *explain.Site) string {
	bytes := func(n float64) string { return phrase.Quantity("B", math.Abs(n)) }
	more, info := phrase.Either(s.Change > 0, "more", "less"), s.Metric.Info()
	at := place(&explain.Part{Function: s.Function, Line: s.Line})
	if s.Value == explain.InUseSpace {
		return fmt.Sprintf("%s %s of the memory that is allocated%s: %s -> %s in use, and the %s %s by %s",
			phrase.Either(info.OfClients, "the clients keep", "the server keeps"), more, at, bytes(s.Base), bytes(s.Head),
			info.PlainName, phrase.Either(s.Change > 0, "rose", "fell"), bytes(s.Change))
	}
	text := phrase.Either(info.OfClients, "the clients allocate ", "the server allocates ") + more + at
	switch s.Value {
	case "":
		return text + ", as the CPU profiles show"
	case explain.AllocObjects:
		return fmt.Sprintf("%s: %.0f %% of the %s %s allocations for each delivery", text, 100*s.Share, phrase.Digits(math.Abs(s.Change)),
			phrase.Either(s.Change > 0, "more", "fewer"))
	}
	return fmt.Sprintf("%s: %.0f %% of the %s %s", text, 100*s.Share, bytes(s.Change), changeText(info.PlainName, s.Change))
}

// noSiteText says what is known of a change in memory for which no function accounts.
func noSiteText(c *explain.Case, effect *explain.Effect) string {
	text := phrase.Either(c.HasHeapProfiles(effect), "no single function in the heap profiles has much of the change", "there are no heap profiles")
	if effect.OfAllocations() || effect.Metric.Info().OfClients {
		return text
	}
	switch allocated := c.ServerAllocations(); {
	case allocated != nil && allocated.Significant && allocated.LooksWorse() == effect.LooksWorse():
		text += "; the server allocates " + phrase.Either(effect.LooksWorse(), "more", "less") + ": " + medians(allocated)
	case allocated != nil && allocated.Finding() == contrast.Same:
		text += "; the server allocates as much for each message as before"
	}
	return text
}

// peekAtCause returns the command that shows the callers of the responsible function, or "" if that is unknown. If heap profiles
// name no function, the command lists their differences.
func peekAtCause(c *explain.Case) string {
	if s := c.Site; c.SiteIsCause() {
		return peekCommand(phrase.Either(s.Value != "", "-"+string(s.Value)+" ", ""), s.Function, s.File)
	}
	if e := c.LeadingEffect(); e != nil && e.OfMemory() {
		if base, head := c.HeapFiles(e); base != "" {
			return fmt.Sprintf("go tool pprof -top -%s -diff_base %s %s", e.HeapValue(), phrase.Shell(base), phrase.Shell(head))
		}
	}
	if p := c.Cause(); p != nil && p.Function != "" && p.File != "" {
		return peekCommand("", p.Function, p.File)
	}
	return ""
}

// NextStepIsCommand reports whether NextStep is for a shell.
func NextStepIsCommand(c *explain.Case) bool { return peekAtCause(c) != "" }

// NextStep returns what to do about the cause: a command if the function is known, and otherwise advice. It returns "" if
// nothing has changed, or if the next step is to take profiles or to read them.
func NextStep(c *explain.Case) string {
	effect, cause, limit := c.LeadingEffect(), c.Cause(), c.NewLimit()
	switch {
	case len(c.Unvaried) > 0:
		return c.Unvaried.Advice()
	case NextStepIsCommand(c):
		return peekAtCause(c)
	case effect != nil && effect.OfMemory() && c.OnlyServersDiffer:
		return foreignHeapHint
	case effect != nil && effect.OfMemory():
		return phrase.Either(effect.OfSoak(), leakHint, "")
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
	if c.ServerUnprofiled == "" && mostChangedFunction(c) != nil {
		return "" // nextCommands shows its callers
	}
	return cmp.Or(c.ServerUnprofiled, "look at the flame graph in the report, because no single function stands out")
}
