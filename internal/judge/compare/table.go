// Package compare holds head against base. It is the only user of the two-sample tests of package stat.
//
// A Sample is what the trials have measured of one figure, and knows how they ran. Build turns samples into a Table, with a Cell for
// each: the ratio, its interval and the finding. It divides the risk of a false finding among them, and chooses each interval's
// method once. A Cell holds no trials, so nothing can compute it again.
package compare

import (
	"cmp"
	"slices"

	"felix/internal/judge/contrast"
)

// Cell is the ratio head/base of one figure. It is Significant if it has Enough trials, and its interval excludes 1.
type Cell struct {
	contrast.Change
	Design   Design
	Pairs    int     // trials that share a server process count as one; 0 between sessions
	Enough   bool    // the trials give an interval at the Level; otherwise a fixed number of pairs gives its range
	Coverage float64 // of the interval
	Level    Level

	// PValue is two-sided, and below 1 - Coverage if the cell is Significant. It is NaN without Enough trials.
	PValue float64
	// POfScatter is PValue without the allowance for the machine.
	POfScatter float64
}

// Swapped returns the cell of base against head.
func (c Cell) Swapped() Cell {
	c.Change = swapped(c.Change)
	return c
}

func swapped(c contrast.Change) contrast.Change {
	c.Base, c.Head, c.Ratio, c.Low, c.High = c.Head, c.Base, 1/c.Ratio, 1/c.High, 1/c.Low
	return c
}

// Role says how much of the risk a figure deserves.
type Role int

const (
	Main     Role = iota // what its case is about
	Other                // a further result
	Counted              // a cost that is counted, and not timed
	Watched              // it is there only because it looks several times worse
	Unjudged             // it gets no finding, and takes no risk
)

// RoleAt returns the role of a case's figure by its index, since the main one comes first.
func RoleAt(index int) Role {
	if index == 0 {
		return Main
	}
	return Other
}

// Figure is a sample with its place in a table.
type Figure struct {
	Sample
	Role Role
	Name string // the figures of a role that have one name are those of several cases, and are pooled

	// Tested is the cell that the figure has in the table of its own session, if any. Build repeats it, and pools it with none.
	Tested *Cell
	// Margins is what the sequential tests of a gate have shown.
	Margins Margins
}

// Method says how the trials came to an end, and what the figures of a table have to share.
type Method struct {
	Risk       float64 // that equal sides get any finding
	Sequential bool    // the data may choose the moment to stop, as in every session with pairs

	// Tables share Risk, and Planned counts the figures of each role that a table could have had. Only Sequential needs them for all
	// roles. Any other method plans only the watched figures.
	Tables  int
	Planned map[Role]int
}

// Table has a cell for each figure, in their order.
type Table struct {
	Cells []Cell
	Pools []Pool // those of main figures first
}

// Pool is the typical ratio of several figures. Its interval is about their cases, and says nothing of others.
type Pool struct {
	Cell
	Of []int // indexes in Table.Cells
}

// Build returns the table of the figures.
func Build(m Method, figures []Figure) Table {
	t := Table{Cells: make([]Cell, len(figures))}
	var levels []Level
	if figures = slices.Clone(figures); m.Sequential {
		levels = m.sequentialLevels(figures)
	} else {
		levels, t.Pools = m.divide(figures)
	}
	for i, f := range figures {
		switch {
		case f.Tested != nil:
			t.Cells[i] = *f.Tested
		case m.Sequential:
			t.Cells[i] = f.Sequential(levels[i], f.Margins)
		default:
			t.Cells[i] = f.At(levels[i])
		}
	}
	return t
}

// groupsOf returns the indexes of the figures that have one role and one name, in the order of the roles.
func groupsOf(figures []Figure) (groups [][]int) {
	for i, f := range figures {
		at := slices.IndexFunc(groups, func(g []int) bool { return figures[g[0]].Role == f.Role && figures[g[0]].Name == f.Name })
		if at >= 0 {
			groups[at] = append(groups[at], i)
		} else if f.Role < Watched {
			groups = append(groups, []int{i})
		}
	}
	slices.SortStableFunc(groups, func(a, b []int) int { return cmp.Compare(figures[a[0]].Role, figures[b[0]].Role) })
	return groups
}

// divide gives the figures their levels by Bonferroni's rule, and returns the pools. A pool takes the part of its role, and leaves
// its figures that of single cases.
func (m Method) divide(figures []Figure) (levels []Level, pools []Pool) {
	levels = make([]Level, len(figures))
	groups, intervals := groupsOf(figures), map[Role]float64{}
	for _, g := range groups {
		if intervals[figures[g[0]].Role]++; len(g) > 1 {
			intervals[oneOfPool] += float64(len(g))
		}
	}
	var total float64
	for role := range intervals {
		total += weights[role]
	}
	levelOf := func(role Role) Level { return Level{Risk: m.Risk * weights[role] / total / intervals[role]} }

	for _, g := range groups {
		level := levelOf(figures[g[0]].Role)
		if len(g) == 1 {
			levels[g[0]] = level
			continue
		}
		var samples []Sample
		for _, i := range g {
			if levels[i] = levelOf(oneOfPool); figures[i].Tested == nil && figures[i].Design == figures[g[0]].Design {
				samples = append(samples, figures[i].Sample)
			}
		}
		if len(samples) == len(g) {
			pools = append(pools, Pool{Pooled(samples).At(level), g})
		}
		shareSessionSD(figures, g)
	}
	for i, f := range figures {
		if f.Role == Watched {
			levels[i] = Level{Risk: riskOfWatched / float64(m.Planned[Watched])}
		}
	}
	return levels, pools
}

// shareSessionSD gives every figure of a group at least the between-session variance of the middle one. Among many cases there is
// always one whose few trials agree by chance, and which would take the deviation of its session for a change.
func shareSessionSD(figures []Figure, group []int) {
	group = slices.DeleteFunc(slices.Clone(group), func(i int) bool { return figures[i].Design != Sessions })
	slices.SortFunc(group, func(i, k int) int { return cmp.Compare(figures[i].Allowance.SessionSD, figures[k].Allowance.SessionSD) })
	for _, i := range group[:len(group)/2] {
		figures[i].Allowance.SessionSD = figures[group[(len(group)-1)/2]].Allowance.SessionSD
	}
}

// sequentialLevels gives a change beyond its margin the level of the test that has shown it. It also raises the level of the others,
// as each discovery does in the procedure of Benjamini and Hochberg: what is bounded is the share of findings that are false.
func (m Method) sequentialLevels(figures []Figure) (levels []Level) {
	discoveries := 0
	for _, f := range figures {
		if f.Margins.ExceededAt > 0 {
			discoveries++
		}
	}
	for _, f := range figures {
		level := m.SequentialLevel(f.Role, discoveries)
		level.Risk = cmp.Or(f.Margins.ExceededAt, level.Risk)
		levels = append(levels, level)
	}
	return levels
}

// SequentialLevel returns that of a figure in a Sequential table. Both directions of all figures share the risk, and half of it is for
// the main ones.
func (m Method) SequentialLevel(role Role, discoveries int) Level {
	const halves, directions = 2, 2
	share := min(1, float64(1+discoveries)/float64(max(1, m.Planned[role])))
	return Level{Within: m.Risk, Risk: m.Risk / float64(halves*directions*m.Tables) * share}
}

// OneCase returns the method of a gate with one case, which has so many figures.
func OneCase(figures int) Method {
	return Method{Risk: Alpha, Sequential: true, Tables: 1, Planned: map[Role]int{Main: 1, Other: figures - 1}}
}
