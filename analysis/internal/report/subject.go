package report

import (
	"cmp"
	"slices"
	"strings"

	"felix/analysis/internal/view"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/doc"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// The page of a comparison or a ranking is sent to people who have not seen its command. So it names what all sides share above its
// headline, and what differs between them right below.

// side is an arm of a session, or one of several sessions.
type side struct {
	name     string
	cells    []bycase.MeasuredCase
	revision string   // of the server; "" if it is unknown
	given    []string // how the user has set it up
	from     string   // the origin of the arm's program
}

// addSubject does nothing unless the report compares sides.
func (sr *Report) addSubject(p *Page) {
	var sides []side
	x := experimentOf(sr.sessions[0])
	switch {
	case len(sr.sessions) > 1:
		sides, x = sr.sidesOfSessions(), nil
	case x == nil:
		return
	default:
		sides = sidesOfArms(sr.sessions[0], x)
	}
	cells := sr.cells()
	if len(cells) == 0 && x != nil {
		cells = plannedCells(x)
	}
	system := strings.Join(phrase.Distinct(phrase.Each(cells, func(c bycase.MeasuredCase) string { return systemText(&c) })), "; ")
	revision := func(s side) []string { return []string{s.revision} }
	if shared := sharedBy(sides, revision); len(shared) > 0 && shared[0] != "" {
		system += " " + shared[0]
	}
	if len(cells) > 0 {
		p.Measured = system + " · " + loadText(cells, x != nil && x.ByCapacity)
	}
	facts := differences(sides)
	switch {
	case len(p.Top) == 0, x != nil && x.Range != nil: // a sweep lists its commits
		return
	case x != nil && len(x.Set) > 0: // the sides go by their levels
		facts = slices.Insert(facts, 0, doc.Fact{Label: "varied", Text: strings.Join(x.Set, " ")})
	case x != nil && x.Kind == gate.KindAA:
		facts = doc.Facts{{Label: "the sides", Text: "have the same server and settings"}}
	}
	at := 1
	for ; at < len(p.Top); at++ { // a cause belongs to the headline
		if _, isCause := p.Top[at].(doc.Facts); !isCause {
			break
		}
	}
	p.Top = slices.Insert(p.Top, at, doc.Block(append(facts, sr.inHead...)))
}

func experimentOf(s *view.Session) *gate.Experiment {
	if s.Session.Kind != store.SessionKindAB {
		return nil
	}
	x, _ := gate.ReadExperiment(s.Session.Dir) // addVerdict has told of an error
	return x
}

// plannedCells stands in for the cells of a session that has ended before a trial counted.
func plannedCells(x *gate.Experiment) (cells []bycase.MeasuredCase) {
	for _, a := range x.Arms {
		for _, planned := range optional.OrZero(a.Grid).Cells {
			cells = append(cells, bycase.MeasuredCase{Case: runrecord.CaseOfPlan(&planned)})
		}
	}
	return cells
}

func sidesOfArms(s *view.Session, x *gate.Experiment) (sides []side) {
	for i := range x.Arms {
		a, target := &x.Arms[i], optional.OrZero(x.Arms[i].Target)
		one := side{name: s.Sides.Arm(a.Name), from: a.From}
		one.cells = slices.DeleteFunc(slices.Clone(s.Cells), func(c bycase.MeasuredCase) bool { return c.Arm != a.Name })
		one.given = slices.DeleteFunc(append([]string{cmp.Or(target.Broker, a.Serve)}, a.MaskedSet()...), func(text string) bool {
			return strings.HasPrefix(text, "system=") || len(x.Set) > 0 // the version names the system, and the side's name its levels
		})
		if i > 0 && x.Canary > 0 {
			one.given = append(one.given, "slowed by "+phrase.Percent(x.Canary)+" % on purpose")
		}
		ownFelix := len(one.cells) > 0 && one.cells[0].Case.System == workload.SystemFelix && !target.Running()
		if commit := optional.OrZero(a.Build.Commit); commit != "" && (ownFelix || a.ServeDir != "") {
			benchOfHead := i == 0 && x.BenchInBase // which is no change of the server
			one.revision = store.Revision{Commit: commit, Dirty: optional.OrZero(a.Build.Dirty) && !benchOfHead}.Short()
			if server := optional.OrZero(s.Session.Server); server.Commit == commit && !server.Dirty {
				one.revision = withSubject(one.revision, s.Side)
			}
		}
		sides = append(sides, one)
	}
	return sides
}

func (sr *Report) sidesOfSessions() (sides []side) {
	for _, s := range sr.sessions {
		one := side{name: s.Label, cells: s.Cells}
		if r := s.Session.Measured(phrase.Each(s.Cells, func(c bycase.MeasuredCase) string { return c.Key })); r.Commit != "" {
			one.revision = withSubject(r.Short(), s.Side)
		}
		for i := range s.Cells {
			c := &s.Cells[i]
			for _, t := range casekey.ParseKey(c.Key).Except(isWorkloadFactor) {
				one.given = append(one.given, t.String())
			}
			one.given = append(one.given, phrase.Assignments(c.OtherEnv())...)
		}
		sides = append(sides, one)
	}
	if sr.comparesTwoVersions() {
		c := sr.comparisons[0]
		base, head := c.Names()
		sides[0].name, sides[1].name = "base", "head"
		if sides[0].revision != sides[1].revision || sides[0].revision == "" && base != head {
			sides[0].revision, sides[1].revision = withSubject(base, c.Base), withSubject(head, c.Head)
		}
	}
	return sides
}

// differences says of each side what it does not share with all others. It returns nil if they are all alike.
func differences(sides []side) (facts doc.Facts) {
	const mostTerms = 8
	ofUser := func(s side) []string {
		return slices.Concat(phrase.Each(s.cells, func(c bycase.MeasuredCase) string { return systemText(&c) }), []string{s.revision}, s.given)
	}
	reported := func(s side) (settings []string) {
		for i := range s.cells {
			settings = append(settings, s.cells[i].Reported...)
		}
		return settings
	}
	from := func(s side) []string { return []string{s.from} }
	oneSystem := len(sharedBy(sides, func(s side) []string {
		return phrase.Each(s.cells, func(c bycase.MeasuredCase) string { return c.System() })
	})) > 0
	for _, terms := range []func(side) []string{ofUser, from} {
		for _, s := range sides {
			texts := phrase.FirstFew(ownOf(s, sides, terms), mostTerms)
			own := phrase.Distinct(append(ownOf(s, sides, reported), contradicting(s.given, reported(s))...))
			if oneSystem && len(own) > 0 { // of two systems, all would differ
				texts = append(texts, "the server reports "+strings.Join(phrase.FirstFew(own, mostTerms), " "))
			}
			facts = append(facts, doc.Fact{Label: s.name, Text: strings.Join(texts, "; ")})
		}
		if slices.ContainsFunc(facts, func(f doc.Fact) bool { return f.Text != "" }) {
			for i := range facts {
				facts[i].Text = cmp.Or(facts[i].Text, "unchanged")
			}
			return facts
		}
		facts = nil
	}
	return nil
}

// contradicting returns the reported settings that were given with another value. Older releases have measured such sides.
func contradicting(given, reported []string) []string {
	return slices.DeleteFunc(reported, func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		isGiven := slices.ContainsFunc(given, func(g string) bool { return strings.HasPrefix(g, "system."+name+"=") })
		return !isGiven || slices.Contains(given, "system."+setting)
	})
}

// sharedBy returns the terms that all sides have. A side without trials does not count beside others.
func sharedBy(sides []side, terms func(side) []string) []string {
	if measured := slices.DeleteFunc(slices.Clone(sides), func(s side) bool { return len(s.cells) == 0 }); len(measured) > 0 {
		sides = measured
	}
	if len(sides) == 0 {
		return nil
	}
	return slices.DeleteFunc(phrase.Distinct(terms(sides[0])), func(term string) bool {
		return slices.ContainsFunc(sides, func(other side) bool { return !slices.Contains(terms(other), term) })
	})
}

func ownOf(s side, sides []side, terms func(side) []string) []string {
	shared := sharedBy(sides, terms)
	return slices.DeleteFunc(phrase.Distinct(terms(s)), func(term string) bool { return term == "" || slices.Contains(shared, term) })
}

// systemText returns, for example, "nats-server 2.15.3 (jetstream)".
func systemText(c *bycase.MeasuredCase) string {
	switch version := optional.OrZero(c.Versions.Server); {
	case c.Case.System == workload.SystemFelix && c.Case.Probe == workload.ProbeNone:
		return "Felix"
	case version == "":
		return c.System()
	case strings.Contains(strings.ToLower(version), c.System()):
		return version
	default:
		return version + " (" + c.System() + ")"
	}
}

// loadText says in plain words what the cells have measured. The trials of a search have rates of their own.
func loadText(cells []bycase.MeasuredCase, searched bool) string {
	const mostSpeltOut, mostNamed = 2, 4
	var loads []string
	var keys []string
	for i := range cells {
		c := cells[i].Case.Case
		load := bycase.DescribeLoad(c)
		if searched {
			load = bycase.DescribeLoad(c, "rate") + ", at rising rates"
		}
		if !slices.Contains(loads, load) {
			ofLoad := casekey.ParseKey(c.Key()).Except(func(t casekey.Term) bool { return !isWorkloadFactor(t) }).Without("system")
			loads, keys = append(loads, load), append(keys, ofLoad.String())
		}
	}
	if len(loads) <= mostSpeltOut {
		return strings.Join(loads, "; ")
	}
	names := bycase.PlainNames(keys)
	short := phrase.Each(keys, func(key string) string { return names[key] })
	return phrase.Count(len(loads), "load") + ": " + strings.Join(phrase.FirstFew(short, mostNamed), "; ")
}
