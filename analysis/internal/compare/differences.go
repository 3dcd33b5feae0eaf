package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/pairing"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// differences lists the circumstances that differ between base and head, because they may explain a
// change in the results. It returns one sentence for each, the most important first:
//
//	Go differs: go1.25 -> go1.26
//	environment variables differ: GOGC 100 -> 200
func differences(matched []Matched) []string {
	var sentences []string
	if slices.ContainsFunc(matched, measuringChanged) {
		sentences = append(sentences, runrecord.MeasuringChanged+", so that is not judged; to judge it, measure both sides with one bench")
	}
	sentences = append(sentences, versionChanges(matched)...)
	for _, a := range attributes {
		if sentence := a.describeChange(matched); sentence != "" {
			sentences = append(sentences, sentence)
		}
	}
	if changes := changedKeys(matched, envOf); len(changes) > 0 {
		sentences = append(sentences, "environment variables differ: "+joinFirst(changes, "; "))
	}
	if changes := changedKeys(matched, configOf); len(changes) > 0 {
		sentences = append(sentences, "effective settings differ: "+joinFirst(changes, "; "))
	}
	return sentences
}

// unvaried returns the conditions in which the sides of m differ although the user has not varied them.
func (m *Matched) unvaried() unvaried.Differences {
	return unvaried.Find(m.Base.Side(pairing.Base), m.Head.Side(pairing.Head))
}

// unfit are the obstacles to judging any figure of two cells.
const unfit = unvaried.UnknownHost | unvaried.Unfit

// whyNotJudged names the first of the asked obstacles that stands between the sides of m, or returns "".
func (m *Matched) whyNotJudged(asked unvaried.Obstacles, metrics ...runrecord.Metric) string {
	base, head := m.Base.Side(pairing.Base), m.Head.Side(pairing.Head)
	switch found := asked.Between(base, head, metrics...); {
	case found.Has(unvaried.UnknownHost):
		return "a host is not known"
	case found.Has(unvaried.OtherHost):
		return "hosts differ"
	case found.Has(unvaried.Instrumented):
		return "perturbed by instruments"
	case found.Has(unvaried.DistortingBuild):
		return "built with " + strings.Join(unvaried.BuildFlags.Values(base, head), " or ")
	case found.Has(unvaried.Imposed):
		return unvaried.Find(base, head).Imposed().Brief()
	case found.Has(unvaried.OtherMeasuring):
		return runrecord.MeasuringChanged
	case found.Has(unvaried.OtherOrigin):
		return runrecord.OriginsDiffer
	}
	return ""
}

// noteUnvaried sets c.Unvaried. The sides must have their names.
func (c *Comparison) noteUnvaried(matched []Matched) {
	short := bycase.PlainNames(phrase.Each(matched, func(m Matched) string { return m.Name }))
	base, head := c.Sides.Words()
	if c.Paired() && !c.Sides.Named() {
		base, head = c.Names()
	}
	for _, m := range matched {
		c.Unvaried = append(c.Unvaried, m.unvaried().Named(base, head).In(phrase.Either(len(matched) > 1, short[m.Name], ""))...)
	}
}

// measuringChanged reports whether the sides of m were measured so differently that one of its results cannot be judged.
func measuringChanged(m Matched) bool {
	return m.Base.Obstacles(unvaried.OtherMeasuring, m.Head, m.Base.Case.ComparedMetrics()...) != 0
}

// versionChanges returns a sentence for each change of the version of a server or its client library. Two different
// systems have different versions anyway.
func versionChanges(matched []Matched) []string {
	var sentences []string
	for _, m := range matched {
		if m.Base.Case.System != m.Head.Case.System {
			continue
		}
		for _, change := range m.Base.Versions.ChangesTo(m.Head.Versions) {
			if text := change.String(); !slices.Contains(sentences, text) {
				sentences = append(sentences, text)
			}
		}
	}
	return sentences
}

func envOf(c *bycase.MeasuredCase) map[string]string    { return c.OtherEnv() }
func configOf(c *bycase.MeasuredCase) map[string]string { return c.Config }

// attribute is one circumstance of a measurement, such as the host or the Go version.
type attribute struct {
	title       string // start of the sentence
	consequence string // end of the sentence; "" if obvious
	valueOf     func(*bycase.MeasuredCase) string
	ofHost      bool
}

// attributes lists the attributes to check, most important first.
var attributes = []attribute{
	{
		title:       "hosts differ",
		ofHost:      true,
		consequence: "ratios between hosts are only shown, not judged",
		valueOf:     func(c *bycase.MeasuredCase) string { return cmp.Or(c.Host.String(), "unknown") },
	},
	{
		title:       "build flags differ",
		consequence: "figures of such builds are not judged",
		valueOf:     aspect(unvaried.BuildFlags, "plain"),
	},
	{
		title:       "the compiler's profile differs",
		consequence: "this can explain a difference",
		valueOf:     aspect(unvaried.Profile, ""),
	},
	{
		title:       "bench digest differs",
		consequence: "the benchmark harness changed, which can explain a difference",
		valueOf:     benchDigestText,
	},
	{
		title:       "instruments differ",
		consequence: "perturbed figures are not judged",
		valueOf:     aspect(unvaried.Instruments, "none"),
	},
	{
		title:   "Go differs",
		valueOf: aspect(unvaried.Go, "unknown"),
	},
	{
		title:   "quic-go differs",
		valueOf: aspect(unvaried.QuicGo, "unknown"),
	},
	{
		title: "the clients' queue, connections or lead differ",
		valueOf: func(c *bycase.MeasuredCase) string {
			return phrase.Either(c.Measuring.OtherClients && c.Measuring.Method < runrecord.MethodShippedClients, "as formerly", "as today")
		},
	},
	{
		title: "the server's timer slack or the binding of --procs differs",
		valueOf: func(c *bycase.MeasuredCase) string {
			return phrase.Either(c.Measuring.OtherStart && c.Measuring.Method < runrecord.MethodEqualServers, "as formerly", "as today")
		},
	},
	{
		title:       "losslessness differs",
		consequence: "one side may drop messages that the other must deliver",
		valueOf:     func(c *bycase.MeasuredCase) string { return cmp.Or(string(c.Lossless), "unknown") },
	},
	{
		title:   "sizes differ",
		valueOf: sizesText,
	},
}

// describeChange returns the attribute's sentence, or "" if base and head agree in every match.
func (a attribute) describeChange(matched []Matched) string {
	var changes []string // one for each match that differs
	for _, m := range matched {
		base, head := a.valueOf(m.Base), a.valueOf(m.Head)
		if cancelsOut := a.ofHost && (m.anyHost || m.Base.Host.Same(m.Head.Host)); base != head && !cancelsOut {
			changes = append(changes, base+" -> "+head)
		}
	}
	if len(changes) == 0 {
		return ""
	}
	sentence := a.title + ": " + joinFirst(phrase.Distinct(changes), "; ")
	if len(changes) < len(matched) {
		sentence += fmt.Sprintf(" (%d of %d cases)", len(changes), len(matched))
	}
	if a.consequence != "" {
		sentence += ": " + a.consequence
	}
	return sentence
}

func aspect(a unvaried.Aspect, absent string) func(*bycase.MeasuredCase) string {
	return func(c *bycase.MeasuredCase) string { return cmp.Or(c.Setup()[a], absent) }
}

func benchDigestText(c *bycase.MeasuredCase) string {
	return phrase.ShortHash(optional.Text(c.Build.BenchDigest))
}

func sizesText(c *bycase.MeasuredCase) string {
	return fmt.Sprintf("total %s, duration_ns %s, warmup %s, max_deliveries %d",
		orAuto(c.Case.Total), orAuto(c.Case.DurationNs), cmp.Or(c.Case.WarmupText(), "auto"), c.Case.MaxDeliveries)
}

// orAuto formats an optional run size. A nil size is shown as "auto".
func orAuto(size *int64) string {
	if size == nil {
		return "auto"
	}
	return strconv.FormatInt(*size, 10)
}

// changedKeys describes each map key whose value differs between the sides, as "GOGC 100 -> 200". If
// the key changes in more than one way, the description is "GOGC (several values)".
func changedKeys(matched []Matched, mapOf func(*bycase.MeasuredCase) map[string]string) []string {
	changesByKey := map[string][]string{}
	for _, m := range matched {
		base, head := mapOf(m.Base), mapOf(m.Head)
		for _, key := range keysOfEither(base, head) {
			baseValue, inBase := base[key]
			headValue, inHead := head[key]
			if inBase != inHead && m.Base.Case.System != m.Head.Case.System && key != strings.ToUpper(key) {
				continue // a setting that the other system lacks, and no environment variable
			}
			if baseValue != headValue || inBase != inHead {
				change := valueText(baseValue, inBase) + " -> " + valueText(headValue, inHead)
				changesByKey[key] = append(changesByKey[key], change)
			}
		}
	}
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(changesByKey)) {
		if changes := phrase.Distinct(changesByKey[key]); len(changes) == 1 {
			texts = append(texts, key+" "+changes[0])
		} else {
			texts = append(texts, key+" (several values)")
		}
	}
	return texts
}

// keysOfEither returns the keys that occur in a or b, sorted and without duplicates.
func keysOfEither[K cmp.Ordered, V any](a, b map[K]V) []K {
	union := map[K]V{}
	maps.Copy(union, a)
	maps.Copy(union, b)
	return slices.Sorted(maps.Keys(union))
}

func valueText(value string, isSet bool) string {
	switch {
	case !isSet:
		return bycase.DefaultLevel
	case value == "":
		return `""`
	}
	return value
}

// joinFirst joins the first few entries of list, and summarises the rest as "and N more".
func joinFirst(list []string, separator string) string {
	const maxListed = 8
	return strings.Join(phrase.FirstFew(list, maxListed), separator)
}
