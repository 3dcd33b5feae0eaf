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

// attribute is something that can differ between two cells of one case, apart from their figures.
type attribute struct {
	title   string // says that it differs
	meaning string // what the difference means for the comparison; "" if that is plain
	of      func(*cells.Cell) string
}

// attributes are the possible differences, the most important first.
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
		return digest[:min(len(digest), 12)]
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

// differences returns sentences on what differs between the two sides, apart from their figures. Each Matched holds the cells
// of one case, base and head.
func differences(matched []Matched) []string {
	var sentences []string
	for _, a := range attributes {
		var changes []string // one for each cell that differs
		for _, m := range matched {
			base, head := a.of(m.Base), a.of(m.Head)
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

// changedKeys returns the keys whose values differ between the sides, as "GOGC 100 -> 200". If the values are not the same
// in all cells, it returns "GOGC (several values)".
func changedKeys(matched []Matched, mapOf func(*cells.Cell) map[string]string) []string {
	changes := map[string][]string{} // by key, without repetitions
	for _, m := range matched {
		base, head := mapOf(m.Base), mapOf(m.Head)
		keys := slices.Collect(maps.Keys(base))
		keys = slices.AppendSeq(keys, maps.Keys(head)) // a key of both sides is there twice, which does no harm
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

func valueText(value string, set bool) string {
	switch {
	case !set:
		return "unset"
	case value == "":
		return `""`
	}
	return value
}

// whyNotJudged returns why the ratio of the two cells is only shown, or "" if it may be judged.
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

func orAuto(size *int64) string {
	if size == nil {
		return "auto"
	}
	return strconv.FormatInt(*size, 10)
}

// joinFirst joins the first eight entries of a list, and counts the rest.
func joinFirst(list []string, separator string) string {
	return strings.Join(phrase.FirstFew(list, 8), separator)
}
