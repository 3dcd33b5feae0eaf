package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/phrase"
)

// attribute is a circumstance of a measurement, such as the host or the Go version, that can differ between the two sides of
// a comparison. Reports list such differences, because they may explain a change in the results. Attributes are read from
// cells; a cell holds one side's runs of one benchmark case.
type attribute struct {
	title   string // start of the sentence, such as "hosts differ"
	meaning string // consequence for the comparison; "" if obvious
	valueOf func(*cells.Cell) string
}

// attributes lists the attributes to check, most important first.
var attributes = []attribute{
	{"hosts differ", "ratios between hosts are only shown, not judged",
		func(c *cells.Cell) string { return cmp.Or(c.Host, "unknown") }},
	{"build flags differ", "figures of such builds are not judged",
		func(c *cells.Cell) string { return cmp.Or(distortingFlags(c), "plain") }},
	{"the compiler's profile differs", "this can explain a difference", func(c *cells.Cell) string {
		if c.Build.PGO {
			return "with"
		}
		return "without"
	}},
	{"bench digest differs", "the measuring code changed, which can explain a difference", func(c *cells.Cell) string {
		digest := optional.Text(c.Build.BenchDigest)
		const shortDigestLen = 12
		return digest[:min(len(digest), shortDigestLen)]
	}},
	{"instruments differ", "perturbed figures are not judged",
		func(c *cells.Cell) string { return cmp.Or(strings.Join(c.Perturbed, "+"), "none") }},
	{"Go differs", "", func(c *cells.Cell) string { return cmp.Or(c.Build.Go, "unknown") }},
	{"quic-go differs", "", func(c *cells.Cell) string { return optional.Text(c.Build.QuicGo) }},
	{"losslessness differs", "one side may drop messages that the other must deliver",
		func(c *cells.Cell) string { return cmp.Or(string(c.Lossless), "unknown") }},
	{"sizes differ", "", func(c *cells.Cell) string {
		return fmt.Sprintf("total %s, duration_ns %s, warmup %s, max_deliveries %d",
			orAuto(c.Case.Total), orAuto(c.Case.DurationNs), orAuto(c.Case.Warmup), c.Case.MaxDeliveries)
	}},
}

// differences returns one sentence for each attribute that differs between base and head, such as "Go differs: go1.25 ->
// go1.26". Further sentences cover environment variables and settings.
func differences(matched []Matched) []string {
	var sentences []string
	for _, a := range attributes {
		var changes []string // one for each cell that differs
		for _, m := range matched {
			base, head := a.valueOf(m.Base), a.valueOf(m.Head)
			if base != head {
				changes = append(changes, base+" -> "+head)
			}
		}
		if len(changes) == 0 {
			continue
		}
		sentence := a.title + ": " + joinFirst(phrase.Distinct(changes), "; ")
		if len(changes) < len(matched) {
			sentence += fmt.Sprintf(" (%d of %d cells)", len(changes), len(matched))
		}
		if a.meaning != "" {
			sentence += ": " + a.meaning
		}
		sentences = append(sentences, sentence)
	}
	env := changedKeys(matched, func(c *cells.Cell) map[string]string { return c.Env })
	if len(env) > 0 {
		sentences = append(sentences, "environment variables differ: "+joinFirst(env, "; "))
	}
	settings := changedKeys(matched, func(c *cells.Cell) map[string]string { return c.Config })
	if len(settings) > 0 {
		sentences = append(sentences, "effective settings differ: "+joinFirst(settings, "; "))
	}
	return sentences
}

// changedKeys describes each map key whose value differs between the sides, as "GOGC 100 -> 200". If the change is not the
// same in all cells, the description is "GOGC (several values)".
func changedKeys(matched []Matched, mapOf func(*cells.Cell) map[string]string) []string {
	changes := map[string][]string{} // distinct changes per key
	for _, m := range matched {
		base, head := mapOf(m.Base), mapOf(m.Head)
		keys := slices.Collect(maps.Keys(base))
		keys = slices.AppendSeq(keys, maps.Keys(head)) // duplicate keys are harmless
		for _, k := range keys {
			b, inBase := base[k]
			h, inHead := head[k]
			if b == h && inBase == inHead {
				continue
			}
			if change := valueText(b, inBase) + " -> " + valueText(h, inHead); !slices.Contains(changes[k], change) {
				changes[k] = append(changes[k], change)
			}
		}
	}
	var texts []string
	for _, k := range slices.Sorted(maps.Keys(changes)) {
		if len(changes[k]) == 1 {
			texts = append(texts, k+" "+changes[k][0])
		} else {
			texts = append(texts, k+" (several values)")
		}
	}
	return texts
}

func valueText(value string, isSet bool) string {
	switch {
	case !isSet:
		return "unset"
	case value == "":
		return `""`
	}
	return value
}

// whyNotJudged returns the reason why the ratio of the two cells must not be called better or worse, or "" if the cells are
// comparable.
func (m *Matched) whyNotJudged() string {
	base, head := m.Base, m.Head
	switch {
	case base.Host == "" || head.Host == "":
		return "a host is not known"
	case base.Host != head.Host:
		return "hosts differ"
	case len(base.Perturbed) > 0 || len(head.Perturbed) > 0:
		return "perturbed by instruments"
	}
	baseFlags, headFlags := distortingFlags(base), distortingFlags(head)
	switch {
	case baseFlags == "" && headFlags == "":
		return ""
	case baseFlags == "" || baseFlags == headFlags:
		return "built with " + headFlags
	case headFlags == "":
		return "built with " + baseFlags
	}
	return "built with " + baseFlags + " or " + headFlags
}

// distortingFlags names the build flags that distort figures, as "race+coverage". It returns "" if there are none.
func distortingFlags(c *cells.Cell) string {
	return strings.Join(cells.DistortingFlags(&c.Build), "+")
}

// orAuto formats an optional run size. A nil size is shown as "auto".
func orAuto(size *int64) string {
	if size == nil {
		return "auto"
	}
	return strconv.FormatInt(*size, 10)
}

// joinFirst joins the first few entries of list, and summarises the rest as "and N more".
func joinFirst(list []string, separator string) string {
	const maxListed = 8
	return strings.Join(phrase.FirstFew(list, maxListed), separator)
}
