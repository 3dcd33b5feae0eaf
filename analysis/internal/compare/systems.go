package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// SystemFactor is the factor whose levels are messaging systems.
const SystemFactor = "system"

// Systems returns the systems that the side has measured, in order of appearance.
func (s Side) Systems() []string {
	var systems []string
	for i := range s.Cells {
		systems = append(systems, s.Cells[i].Case.System.String())
	}
	return phrase.Distinct(systems)
}

// RankHint names the command that is made for ranking the systems.
func RankHint(systems ...string) string {
	return "to rank them in interleaved trials, run matrix rank " + strings.Join(systems, " ") + " with the flags of your workload"
}

// ofTwoSystems reports whether each side has measured one system, and not the same.
func ofTwoSystems(base, head Side) bool {
	b, h := base.Systems(), head.Systems()
	return len(b) == 1 && len(h) == 1 && b[0] != h[0]
}

// withoutServer returns a key or a name without the factors that describe the server rather than the workload: the system,
// who has started it, and its settings.
func withoutServer(key string) string {
	return casekey.ParseKey(key).Except(func(t casekey.Term) bool {
		section, _ := workload.SettingFactor(t.Factor)
		return section != nil || t.Factor == SystemFactor || t.Factor == "topology"
	}).String()
}

// workloadID is bycase.MeasuredCase.CaseID for the cases of different systems.
func workloadID(c *bycase.MeasuredCase) string {
	return fmt.Sprintf("%q %q", c.Kind, withoutServer(c.Key))
}

// noCommonCase says that two sessions cannot be compared.
func noCommonCase(base, head Side) error {
	hint := ""
	if systems := phrase.Distinct(slices.Concat(base.Systems(), head.Systems())); len(systems) > 1 {
		hint = ": " + RankHint(systems...)
	} else if slices.ContainsFunc(base.Cells, func(c bycase.MeasuredCase) bool { return head.hasInOtherLoop(&c) }) {
		hint = ": only one of them waits for the deliveries of single messages; measure the older one again"
	}
	return fmt.Errorf("%s and %s have no case in common%s", base.Label, head.Label, hint)
}

// nameSystems sets c.Sides if all matches compare the same two systems. Arms that the user has named, and the levels of
// another factor, keep their names.
func (c *Comparison) nameSystems(matched []Matched) {
	var all []contrast.Sides
	for _, m := range matched {
		all = append(all, contrast.Sides{Base: m.Base.Case.System.String(), Head: m.Head.Case.System.String()})
	}
	if all = slices.Compact(all); len(all) != 1 || all[0].Base == all[0].Head {
		return
	}
	base, head := c.Names()
	plainArms := c.Factor == ArmFactor && (base == pairing.Base || base == pairing.Head)
	if c.Factor == "" || c.Factor == SystemFactor || plainArms {
		c.Sides = all[0]
	} else {
		c.Sides = contrast.Sides{Base: base, Head: head}
	}
}

// ForPeople returns a sentence of Differences or Missing with c.Sides in place of the labels of the sides.
func (c *Comparison) ForPeople(sentence string) string {
	if !c.Sides.Named() {
		return sentence
	}
	var replacements []string
	for _, pattern := range []string{"%s guarantees:", "not at %s"} {
		replacements = append(replacements, fmt.Sprintf(pattern, c.Base.Label), fmt.Sprintf(pattern, c.Sides.Base),
			fmt.Sprintf(pattern, c.Head.Label), fmt.Sprintf(pattern, c.Sides.Head))
	}
	return strings.NewReplacer(replacements...).Replace(sentence)
}

// Order lists the systems that ran one case, by the median of its main metric.
type Order struct {
	Case    string // "" if the session has no other
	Metric  string
	Systems []string // the best first
	Medians []string // of Systems, with unit and n
	Unequal bool     // the guarantees of the systems differ
}

func (o Order) String() string {
	entries := make([]string, len(o.Systems))
	for i, system := range o.Systems {
		entries[i] = system + " " + o.Medians[i]
	}
	return fmt.Sprintf("%s, the best median first: %s", o.Metric, strings.Join(entries, ", "))
}

// Orders returns the order of the systems in each case of the session in which at least two have a figure.
func Orders(session Side) []Order {
	groups, systems := groupCells(session, SystemFactor)
	var orders []Order
	var names []string
	for _, g := range groups {
		measured := slices.DeleteFunc(slices.Clone(systems), func(s string) bool { return g.Cases[s] == nil || g.Cases[s].Main.N == 0 })
		if len(measured) < 2 {
			continue
		}
		first := g.Cases[measured[0]]
		speed := func(system string) float64 { return first.Main.Metric.Speed(g.Cases[system].Main.Median) }
		slices.SortStableFunc(measured, func(a, b string) int { return cmp.Compare(speed(b), speed(a)) })
		o := Order{Metric: first.Case.Label(first.Main.Metric), Systems: measured}
		for _, system := range measured {
			c := g.Cases[system]
			median := c.Main.Marked(phrase.Quantity(c.Main.Metric.Unit(), c.Main.Median))
			o.Medians = append(o.Medians, fmt.Sprintf("%s (n=%d)", median, c.Main.N))
			o.Unequal = o.Unequal || runrecord.PromiseDifference(promiseOf("", first), promiseOf("", c)) != ""
		}
		orders, names = append(orders, o), append(names, g.Name)
	}
	if len(groups) > 1 {
		short := bycase.PlainNames(names)
		for i := range orders {
			orders[i].Case = short[names[i]]
		}
	}
	return orders
}

// ordersDocument shows the orders of the systems, if there are any, and the way to a ranking.
func ordersDocument(orders []Order) doc.Document {
	if len(orders) == 0 {
		return nil
	}
	var list doc.List
	var systems []string
	for _, o := range orders {
		list, systems = append(list, strings.TrimPrefix(o.Case+": "+o.String(), ": ")), append(systems, o.Systems...)
	}
	return doc.Document{
		doc.Headline{Text: "The systems in the order of their medians"}, list, doc.Facts{{Label: "next", Text: RankHint(phrase.Distinct(systems)...)}},
	}
}
