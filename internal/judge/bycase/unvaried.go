package bycase

import (
	"cmp"
	"slices"

	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Side returns the trials that give the figures of c.
func (c *MeasuredCase) Side(name string) unvaried.Side {
	s := unvaried.Side{Name: name, Case: &c.Case, Host: c.Host, Env: c.Env, Measuring: c.Measuring}
	s.Setups = map[unvaried.Setup]int{c.Setup(): c.N}
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() {
			s.Trials = append(s.Trials, t.conditions)
		}
	}
	return s
}

// Setup returns what was fixed before the trials of c started.
func (c *MeasuredCase) Setup() unvaried.Setup { return unvaried.SetupOf(c.Host, &c.Build, c.Perturbed) }

// Obstacles returns those of the asked ones that keep c from being compared with head in the metrics.
func (c *MeasuredCase) Obstacles(asked unvaried.Obstacles, head *MeasuredCase, metrics ...runrecord.Metric) unvaried.Obstacles {
	return asked.Between(c.Side(""), head.Side(""), metrics...)
}

// Unvaried holds what differs in a table although the user has not varied it.
type Unvaried struct {
	Unreached []string             // see unvaried.Unreached
	Between   unvaried.Differences // cases that a reader compares
	Within    unvaried.Differences // the trials of one case
	// Unexplained has the IDs of the cases that differ so from another of their system. Nothing else may pass for the cause.
	Unexplained map[string]bool
}

// Sentences returns the first lines of the table.
func (u Unvaried) Sentences() []string {
	return slices.Concat(u.Unreached, u.Between.Sentences(), u.Within.Sentences())
}

// Unvaried looks at the trials of each case, at the builds or arms that have run one case, and at the cases that differ in one factor.
func (n Names) Unvaried(all []MeasuredCase) Unvaried {
	u := Unvaried{Unexplained: map[string]bool{}}
	var (
		list    []*MeasuredCase
		names   []string
		keys    []casekey.Key
		reaches []unvaried.Reach
		byKey   = map[string][]*MeasuredCase{}
	)
	for i := range all {
		c := &all[i]
		list, names, byKey[c.Key] = append(list, c), append(names, n.Of(c)), append(byKey[c.Key], c)
		keys = append(keys, casekey.ParseKey(n.Of(c)).Except(func(t casekey.Term) bool { return t.Bare }))
		reaches = append(reaches, c.reach)
	}
	u.Unreached = unvaried.Unreached(reaches...)
	shared, _ := casekey.Split(keys...)
	short := func(name string) string { return casekey.ParseKey(name).Without(casekey.FactorsOf(shared)...).String() }
	for i, c := range list {
		if same := byKey[c.Key]; same[0] == c {
			u.add(short(names[i]), same, phrase.Each(same, sourceName))
		}
	}
	for _, factor := range casekey.Differing(keys...) {
		groups, levels := n.Siblings(list, factor)
		for _, g := range groups {
			var cases []*MeasuredCase
			var words []string
			for _, level := range levels {
				if c := g.Cases[level]; c != nil {
					cases, words = append(cases, c), append(words, workload.Word(factor, level))
				}
			}
			if len(cases) > 0 {
				u.add(withArm(short(g.Name), cases[0]), cases, words)
			}
		}
	}
	for i, c := range list {
		if !u.Unexplained[c.ID] { // or its trials have been counted already
			u.Within = append(u.Within, unvaried.Find(c.Side(cmp.Or(withArm(short(names[i]), c), "the case")))...)
		}
	}
	return u
}

func withArm(name string, c *MeasuredCase) string {
	if c.Arm == "" {
		return name
	}
	return casekey.ParseKey(name).With(ArmFactor, c.Arm).String()
}

// sourceName tells a case from others with the same key.
func sourceName(c *MeasuredCase) string {
	return cmp.Or(c.Arm, phrase.ShortHash(cmp.Or(optional.OrZero(c.Build.Commit), optional.OrZero(c.Build.TreeDigest), c.ID)))
}

// add compares the cases, which go by the names.
func (u *Unvaried) add(where string, cases []*MeasuredCase, names []string) {
	if len(cases) < 2 {
		return
	}
	var sides []unvaried.Side
	systems := map[workload.System]bool{}
	for i, c := range cases {
		sides, systems[c.Case.System] = append(sides, c.Side(names[i])), true
	}
	found := unvaried.Find(sides...).In(where)
	u.Between = append(u.Between, found...)
	for _, d := range found {
		for i, c := range cases {
			if d.Involves(i) && len(systems) == 1 {
				u.Unexplained[c.ID] = true
			}
		}
	}
}
