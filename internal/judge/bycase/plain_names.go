package bycase

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// PlainNames maps the key of each case to a name for people, such as "200 streams", "batches of 4 KiB" or "lone messages".
// A name says what is most special about its load, and then only as much as it takes to tell the case from the others. Different
// keys get different names, whatever their order.
func PlainNames(keys []string) map[string]string {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	parsed := parseAll(keys)
	var shared casekey.Key
	if len(keys) > 1 {
		shared, _ = casekey.Split(parsed...)
	}
	parts := make([][]string, len(keys))
	for i, k := range parsed {
		if slices.ContainsFunc(k, func(t casekey.Term) bool { return t.Bare }) { // somebody has named the case
			parts[i] = []string{keys[i]}
		} else if parts[i] = firstParts(k, shared); len(parts[i]) == 0 {
			parts[i] = plainTerms(k)
		}
	}
	for _, factor := range byImportance(casekey.FactorsOf(parsed...)) {
		before := phrase.Each(parts, joinParts)
		for i, k := range parsed {
			own := k.Only(factor)
			differs := false
			for j, other := range parsed {
				differs = differs || before[j] == before[i] && !slices.Equal(other.Only(factor), own)
			}
			if differs {
				parts[i] = append(parts[i], plainTerms(own)...)
			}
		}
	}
	names, plain := map[string]string{}, phrase.Each(parts, joinParts)
	for i, key := range keys {
		names[key] = plain[i]
		if slices.Contains(plain[:i], plain[i]) || slices.Contains(plain[i+1:], plain[i]) { // they differ only in how they spell a default
			names[key] = key
		}
	}
	return names
}

// Describe says in plain words all that sets a resolved case apart from the defaults, as "batches of 64 x 4 KiB, 10 subscribers".
func Describe(c workload.Case) string {
	shape, rest := shapeOf(c)
	if c.Topology == workload.TopologyExternal {
		rest, shape = rest.Without("topology"), shape+" to a running "+c.System.String()
	} else if c.System != workload.SystemFelix {
		shape += " to " + c.System.String()
	}
	return joinParts(append([]string{shape}, plainTerms(rest)...))
}

// DescribeLoad is Describe without the system, the settings, and the given factors.
func DescribeLoad(c workload.Case, without ...string) string {
	shape, rest := shapeOf(c)
	rest = rest.Without(without...).Without("awake").Except(func(t casekey.Term) bool {
		return workload.FindFactor(t.Factor) == nil || t.Factor == "topology" && c.Topology == workload.TopologyExternal ||
			t.Factor == "load" && c.Load == workload.LoadOpen // its rate says so
	})
	parts := append([]string{shape}, plainTerms(rest.Without("acks"))...)
	if acks := rest.Level("acks"); acks != "" {
		parts = append(parts, phrase.Either(c.Acks == workload.AcksNone, "no acks", "an ack "+strings.ReplaceAll(acks, "_", " ")))
	}
	return joinParts(parts)
}

// shapeOf words the size of the messages and batches, and returns the other terms but the system.
func shapeOf(c workload.Case) (shape string, rest casekey.Key) {
	size := plainSize(strconv.Itoa(c.Payload))
	shape = phrase.Either(c.Lone, "lone messages of ", "messages of ") + size
	if c.Batch > 1 {
		shape = fmt.Sprintf("batches of %d x %s", c.Batch, size)
	}
	return shape, WithoutDerived(c, casekey.ParseKey(c.Key())).Without("payload", "batch", "system")
}

// WithoutDerived drops those terms of a resolved case that need no flag, because they follow from its other levels.
func WithoutDerived(c workload.Case, k casekey.Key) casekey.Key {
	given := c.Args()
	return k.Without(workload.LoneFactor).Except(func(t casekey.Term) bool {
		return slices.Contains([]string{"load", "acks", "awake"}, t.Factor) && !slices.Contains(given, "--"+t.Factor)
	})
}

func joinParts(parts []string) string { return cmp.Or(strings.Join(parts, ", "), AllDefaults) }

// special lists the factors that can name a load by themselves, the most telling first. In the words, # stands for the level.
var special = []struct{ factor, words string }{
	{"fault", "server failure"},
	{"stall", "stalled subscriber"},
	{"slow", "slow subscriber"},
	{"backlog", "backlog of #"},
	{"burst", "burst of #"},
	{"link", "link with #"},
	{"reply", "request and reply"},
	{"group_size", "groups of #"},
	{"idle_conns", "# idle clients"},
	{"churn", "# new clients/s"},
	{"subjects", "# subjects"},
	{"streams", "# streams"},
	{"publishers", "# publishers"},
}

// firstParts returns the words that a case has in any company, given the terms that all cases share.
func firstParts(k, shared casekey.Key) []string {
	own := withoutDefaults(k).Except(func(t casekey.Term) bool { return slices.Contains(shared, t) })
	always := slices.Concat(k.Only(workload.ProbeWord, "perturbed"), own.Only("system")) // none of these may pass for plain Felix
	for _, s := range special {
		if terms := own.Only(s.factor); len(terms) > 0 {
			return append([]string{strings.Replace(s.words, "#", terms[0].Level, 1)}, plainTerms(always)...)
		}
	}
	size := plainSize(k.Level("payload")) // "" in a name that has only what varies
	var shape []string
	switch batch := k.Level("batch"); {
	case batch != "" && batch != "1":
		shape = []string{"batches of " + cmp.Or(size, batch)}
	case k.Level(workload.LoneFactor) != "":
		shape = []string{"lone messages"}
	case k.Level("rate") != "":
		shape = plainTerms(k.Only("rate"))
	case k.Level("payload") != "":
		shape = []string{size + " messages"}
	}
	return slices.Concat(shape, plainTerms(k.Only("fanout")), plainTerms(always))
}

// byImportance moves the factors that mostly follow from others to the end.
func byImportance(factors []string) []string {
	late := []string{"pub_conns", "sub_conns", "load", "acks", "arrival", "awake", "cpus", workload.LoneFactor}
	slices.SortStableFunc(factors, func(a, b string) int { return slices.Index(late, a) - slices.Index(late, b) })
	return factors
}

// plainTerms words the terms that are not at their default. A size is always named.
func plainTerms(k casekey.Key) (words []string) {
	for _, t := range k {
		at := slices.IndexFunc(special, func(s struct{ factor, words string }) bool { return s.factor == t.Factor })
		switch {
		case t.Factor == "payload":
			words = append(words, plainSize(t.Level))
		case len(withoutDefaults(casekey.Key{t})) == 0, t.Level == "" && !t.Bare:
		case t.Factor == "batch":
			words = append(words, t.Level+" per batch")
		case t.Factor == "fanout":
			words = append(words, phrase.Either(t.Level == "0", "no", t.Level)+" subscribers")
		case t.Factor == "awake":
			words = append(words, phrase.Either(t.Level == "on", "CPUs kept from idling", "CPUs allowed to idle"))
		case t.Factor == "rate":
			words = append(words, t.Level+" msg/s")
		case at >= 0 && strings.Contains(special[at].words, "#"):
			words = append(words, strings.Replace(special[at].words, "#", t.Level, 1))
		default:
			words = append(words, t.String())
		}
	}
	return words
}

// plainSize turns a level such as "4096" into "4 KiB".
func plainSize(level string) string {
	switch n, err := strconv.Atoi(level); {
	case err != nil:
		return level
	case n > 0 && n%(1<<20) == 0:
		return strconv.Itoa(n>>20) + " MiB"
	case n > 0 && n%(1<<10) == 0:
		return strconv.Itoa(n>>10) + " KiB"
	}
	return level + " B"
}
