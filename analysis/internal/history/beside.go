package history

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// lineage is the bases of one case that sessions join. All its ratios are taken to the first of them.
type lineage struct {
	bases []*joinedBase
	broke string // why it does not go on from the lineage before it; "" for the first
}

// joinedBase is a base with the links that lead to it from the first of its lineage.
type joinedBase struct {
	compare.Server
	lineage *lineage
	links   []compare.Link
}

// lineages sorts the bases of all cases, by compare.Beside.ID.
type lineages struct {
	cases map[string][]*compare.Beside
	found map[string][]*lineage
}

func newLineages(sessions []compare.Side) lineages {
	all := lineages{cases: map[string][]*compare.Beside{}, found: map[string][]*lineage{}}
	for _, s := range sessions {
		for i, c := range s.Beside {
			all.cases[c.ID] = append(all.cases[c.ID], &s.Beside[i])
		}
	}
	return all
}

// baseOf returns the base of c. It begins a lineage if no session joins that base to an earlier one.
func (all lineages) baseOf(c *compare.Beside) *joinedBase {
	base := &joinedBase{Server: c.Base.Server, lineage: &lineage{}}
	for _, l := range all.found[c.ID] {
		if i := slices.IndexFunc(l.bases, func(b *joinedBase) bool { return b.Same(base.Server) }); i >= 0 {
			return l.bases[i]
		}
		if links, ok := compare.JoinBases(l.bases[0].Server, base.Server, all.cases[c.ID]); ok {
			base.lineage, base.links, l.bases = l, links, append(l.bases, base)
			return base
		}
		base.lineage.broke = compare.WhyApart(l.bases[len(l.bases)-1].Server, base.Server)
	}
	base.lineage.bases = []*joinedBase{base}
	all.found[c.ID] = append(all.found[c.ID], base.lineage)
	return base
}

// Base names the server to which the values of the series are ratios. It is "" if they are medians.
func (s *Series) Base() string {
	if s.lineage == nil {
		return ""
	}
	return s.lineage.bases[0].String()
}

// Unit returns the unit of the values.
func (s *Series) Unit() string {
	if s.lineage != nil {
		return compare.UnitOfRatios
	}
	return s.Metric.Unit()
}

// takeRatios gives each point its ratio to the first base.
func (s *Series) takeRatios() {
	for i := range s.Points {
		p := &s.Points[i]
		p.Figure, p.faster = p.pairs.Figure(s.Metric, p.base.links...), math.NaN()
	}
}

// groups numbers the points so that equal commits have equal ratios within a group. The size of a real change varies with the
// machine, so each machine is a group. For the same reason, a link holds only on the machine that has measured it. The machines
// that are too rare to show a level share a group, in which their differences are noise.
func (s *Series) groups() []int {
	type group struct {
		machine string
		since   *compare.Beside // the last link that does not hold
	}
	sessions, hosts := map[string]int{}, runrecord.HostSet{}
	for i := range s.Points {
		sessions[s.Points[i].pairs.Machine(hosts)]++
	}
	var known []group
	numbers := make([]int, len(s.Points))
	for i, p := range s.Points {
		var g group
		if machine := p.pairs.Machine(hosts); sessions[machine] >= stat.MinLevel {
			g.machine = machine
		}
		for _, l := range p.base.links {
			if f := l.Figure(s.Metric); l.Machine(hosts) != g.machine || f.N < stat.FewestPairs || f.Obscured {
				g.since = l.Beside
			}
		}
		if !slices.Contains(known, g) {
			known = append(known, g)
		}
		numbers[i] = slices.Index(known, g)
	}
	return numbers
}

// searchRatios returns the moves that show within the groups, and those that show only between them. It sets the correction of
// each point, which takes it to the group of the last.
func (s *Series) searchRatios(level float64) (moves, betweenMachines []stat.Change) {
	logs, groups := s.logsBy((*Point).measuredLog), s.groups()
	var variances []float64
	for i := range s.Points {
		variances = append(variances, s.Points[i].pairs.Ratio(s.Metric).Variance())
	}
	moves, offsets := stat.ChangesWithin(logs, variances, groups, level)
	for i := range s.Points {
		s.Points[i].correction = -offsets[i]
	}
	if s.hasGroups() {
		all, _ := stat.ChangesWithin(logs, variances, make([]int, len(logs)), level)
		betweenMachines = slices.DeleteFunc(s.beyondLinks(all, level), func(c stat.Change) bool {
			return slices.ContainsFunc(moves, func(m stat.Change) bool { return m.From <= c.At && c.From <= m.At })
		})
	}
	return s.beyondLinks(moves, level), betweenMachines
}

// beyondLinks returns the moves that are larger than the error of the links between their two levels. All points behind a link
// share its error, which therefore looks like a step.
func (s *Series) beyondLinks(moves []stat.Change, level float64) (kept []stat.Change) {
	for i, m := range moves {
		first, last := 0, len(s.Points)-1
		if i > 0 {
			first = moves[i-1].At
		}
		if i+1 < len(moves) {
			last = moves[i+1].From
		}
		// A level is a median, so it rests on the base of its middle point.
		before, after := s.Points[(first+m.From)/2].base.links, s.Points[(m.At+last+1)/2].base.links
		var variance, freedom float64
		for _, l := range slices.Concat(before, after) {
			if e := l.Ratio(s.Metric); e.Enough && slices.Contains(before, l) != slices.Contains(after, l) {
				variance, freedom = variance+e.Variance(), freedom+float64(e.Pairs-1)
			}
		}
		if freedom == 0 || math.Abs(m.After-m.Before) > stat.StudentQuantile(1-level/2, freedom)*math.Sqrt(variance) {
			kept = append(kept, m)
		}
	}
	return kept
}

// otherMachineText describes a change that shows only between machines.
func (s *Series) otherMachineText(c *Change) string {
	return fmt.Sprintf("%s %s from %s to %s, but that may come from a change of machine; matrix ab of the two can tell",
		s.Label(), c.Words(), s.Points[c.From].Name(), s.Points[c.At].Name())
}

// hidesBehindMachine reports whether a recent commit may be worse by the limit, and came at about the same time as a new machine.
func (s *Series) hidesBehindMachine(limit float64) bool {
	return s.lineage != nil && slices.ContainsFunc(s.explained, func(c Change) bool {
		groups := s.groups()
		own := groups[min(c.At+stat.MinLevel, len(groups))-1]
		before := slices.DeleteFunc(groups[:c.At], func(g int) bool { return g != own })
		isNew := len(before) < stat.MinLevel && len(s.Points)-c.At < stat.MinSeries
		sameCommit := s.Points[c.From].pairs.Head.Server.Same(s.Points[c.At].pairs.Head.Server)
		return c.Finding() == contrast.Worse && c.Size() >= limit && isNew && !sameCommit
	})
}

// Break says why the series does not go on from an earlier one of its case, or returns "".
func (s *Series) Break() string {
	if s.lineage == nil || s.lineage.broke == "" {
		return ""
	}
	return fmt.Sprintf("break before %s: %s", s.Points[0].Name(), s.lineage.broke)
}

// basesText names the bases of a series of ratios, and the sessions that join them.
func (s *Series) basesText() string {
	var later []string
	for _, b := range s.lineage.bases[1:] {
		later = append(later, fmt.Sprintf("%s (joined by session %s)", b, store.ShortID(b.links[len(b.links)-1].Session.SessionID)))
	}
	const most = 3
	return strings.Join(append([]string{s.Base()}, phrase.FirstFew(later, most)...), ", then ")
}

func (s *Series) hasGroups() bool { return slices.Max(s.groups()) > 0 }

// ratiosCaveat says what the values of a series of ratios are.
func ratiosCaveat(severalMachines bool) string {
	text := "A ratio to the base comes from pairs of trials, which n counts."
	if severalMachines {
		text += " The machines differ, so changes are found within each, and their levels are those of the last."
	}
	return text
}
