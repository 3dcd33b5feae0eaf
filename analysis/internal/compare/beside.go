package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

const (
	// sessionSDOfRatio is the deviation between the ratios of equal sessions, beyond what their pairs show.
	sessionSDOfRatio = 0.005
	// sizeByMachine is how many times larger a real change may be on one machine than on another, in logarithms.
	sizeByMachine = 3
)

// OnlyHead returns a side that was measured beside a base without the cells of that base. Any other side stays as it is.
func (s Side) OnlyHead() Side {
	if len(s.Beside) > 0 {
		s.Cells = filterCells(s.Cells, func(c *bycase.MeasuredCase) bool { return c.Arm == s.Beside[0].Head.Arm })
	}
	return s
}

func (s Side) isHead() bool { return len(s.Beside) > 0 && len(s.OnlyHead().Cells) == len(s.Cells) }

// route leads from the head of one session, through its base, to the head of another.
type route struct {
	from, to *Beside
	joints   []Link // from one base to the other
}

// links returns those whose ratios multiply to that of the two heads. A session that joins the bases itself cancels out.
func (r route) links() (links []Link) {
	for _, l := range slices.Concat([]Link{{Beside: r.from, Back: true}}, r.joints, []Link{{Beside: r.to}}) {
		if last := len(links) - 1; last >= 0 && links[last].Beside == l.Beside && links[last].Back != l.Back {
			links = links[:last]
		} else {
			links = append(links, l)
		}
	}
	return links
}

// findRoute asks for other sessions only if the two do not suffice.
func findRoute(from, to *Beside, others func() []Beside) (r route, ok bool) {
	r, cases := route{from: from, to: to}, []*Beside{from, to}
	if r.joints, ok = JoinBases(from.Base.Server, to.Base.Server, cases); ok || others == nil {
		return r, ok
	}
	for _, c := range others() {
		if c.ID == from.ID {
			cases = append(cases, &c)
		}
	}
	r.joints, ok = JoinBases(from.Base.Server, to.Base.Server, cases)
	return r, ok
}

// throughBase returns the cases of two sessions of matrix ab that have a common base, with their ratios to that. If there are none, it
// notes why.
func (c *Comparison) throughBase() (cases []source) {
	base, head := c.Base, c.Head
	var breaks []string
	m := matcher{base: base, head: head}
	var routes []route
	for i := range base.Beside {
		from := &base.Beside[i]
		k := slices.IndexFunc(head.Beside, func(to Beside) bool { return to.ID == from.ID })
		if k < 0 {
			m.addMissing(from.Head.MeasuredCase, "not in "+head.Label)
		} else if r, ok := findRoute(from, &head.Beside[k], base.Links); ok {
			routes = append(routes, r)
			m.addMatch(from.Head.MeasuredCase, r.to.Head.MeasuredCase)
		} else {
			why := WhyApart(from.Base.Server, r.to.Base.Server)
			breaks = append(breaks, why+", so the heads are compared without their bases")
			m.addMissing(from.Head.MeasuredCase, why)
		}
	}
	if len(routes) == 0 {
		c.Differences = phrase.Distinct(breaks)
		return nil
	}
	for _, to := range head.Beside {
		if !slices.ContainsFunc(base.Beside, func(from Beside) bool { return from.ID == to.ID }) {
			m.addMissing(to.Head.MeasuredCase, "not in "+base.Label)
		}
	}
	c.Missing, c.CommonBase = m.missing, routes[0].from.Base.Server.String()
	for i, r := range routes {
		m.matched[i].anyHost = true
		cases = append(cases, source{Matched: m.matched[i], rows: m.matched[i].compareAlong(r)})
		c.Differences = phrase.Distinct(append(c.Differences, r.differences()...))
	}
	return cases
}

// differences returns sentences on what lies between the two heads, apart from their builds.
func (r route) differences() (sentences []string) {
	for _, l := range r.joints {
		sentences = append(sentences, fmt.Sprintf("the bases differ: session %s joins %s and %s",
			store.ShortID(l.Session.SessionID), l.Base.Server, l.Head.Server))
	}
	links, hosts := r.links(), runrecord.HostSet{}
	if slices.ContainsFunc(links, func(l Link) bool { return l.Machine(hosts) != links[0].Machine(hosts) }) {
		sentences = append(sentences, fmt.Sprintf("the machines differ: the intervals allow for a change since the base that is %d times "+
			"as large on one of them", sizeByMachine))
	}
	if from, to := r.from.Head.Server.Set, r.to.Head.Server.Set; !slices.Equal(from, to) {
		text := func(set []string) string { return cmp.Or(strings.Join(set, " "), "none") }
		sentences = append(sentences, "the settings of the heads differ: "+text(from)+" -> "+text(to))
	}
	return sentences
}

// compareAlong returns one row per metric.
func (m *Matched) compareAlong(way route) []Row {
	links := way.links()
	var whyNotJudged string
	for _, l := range links {
		arms := Matched{Base: l.Base.MeasuredCase, Head: l.Head.MeasuredCase}
		whyNotJudged = cmp.Or(whyNotJudged, arms.whyNotJudged(unfit))
	}
	rows := m.withWatched(append(m.newRows(), m.countedRows()...), func(metric runrecord.Metric) float64 {
		r := m.newRow(metric)
		r.estimateAlong(way)
		return r.sample.Ratio
	})
	for i := range rows {
		r := &rows[i]
		r.countSlow(false)
		r.estimateAlong(way)
		why := whyNotJudged
		if slices.ContainsFunc(links, func(l Link) bool { return l.Base.Figure(r.Metric).Obscured || l.Head.Figure(r.Metric).Obscured }) {
			why = cmp.Or(why, r.Label+": "+bycase.MarkObscured.Words())
		}
		r.withhold(why)
	}
	return rows
}

// estimateAlong sets the sample of the two heads. The values of each side become its ratios to the first base.
func (r *Row) estimateAlong(way route) {
	var links []compare.Sample
	byMachine, hosts := map[string]float64{}, runrecord.HostSet{}
	for _, l := range way.links() {
		ratio := l.Ratio(r.Metric)
		if l.Back {
			ratio = ratio.Swapped()
		}
		links = append(links, ratio)
		byMachine[l.Machine(hosts)] += ratio.Centre()
	}
	// What one machine adds and another takes away may be the same change, in two sizes.
	var up, down float64
	for _, change := range byMachine {
		up, down = up+max(change, 0), down+max(-change, 0)
	}
	allowance := compare.Allowance{SessionSD: sessionSDOfRatio, AssumedSD: sessionSDOfRatio, Slack: (sizeByMachine - 1) * min(up, down)}
	r.sample, r.ofRatios = compare.Chain(links, allowance), true
	r.Base.takeRatios(way.from, nil)
	r.Head.takeRatios(way.to, way.joints)
}

// takeRatios replaces the figures of a side by its ratios to the base from which the joints lead to its own.
func (s *SideResult) takeRatios(c *Beside, joints []Link) {
	pairs := bycase.PairsOf(c.Base.MeasuredCase, c.Head.MeasuredCase, s.Figure.Metric)
	s.Figure, s.values = c.Figure(s.Figure.Metric, joints...), pairs.Changes()
	for i, change := range s.values {
		s.values[i] = math.Exp(change)
	}
	s.median = s.Figure.Median
}

// unit returns that of the figures of both sides.
func (r *Row) unit() string {
	if r.ofRatios {
		return UnitOfRatios
	}
	return r.Metric.Unit()
}
