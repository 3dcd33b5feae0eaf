package grid

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// Investigation says how the cells of a grid serve the search for what holds one case back. That case is the first cell, and each
// suspect has a cell that differs from it in one thing.
type Investigation struct {
	Suspects []Suspect `json:"suspects"`
	Relay    int       `json:"relay,omitempty"` // the cell that has a relay in place of the broker; 0 if there is none
	// Planned is the number of cells with which the session began. Later ones undo what a dry run has shown, or have
	// several suspects together.
	Planned int           `json:"planned"`
	Budget  time.Duration `json:"budget_ns,omitempty"`
	// Brief says that the length of a trial is the grid's choice and not the user's, so that it may grow.
	Brief bool `json:"brief,omitempty"`
	// InPairs is false in stored sessions that have rounds of one trial of the case and one each of several suspects.
	InPairs bool `json:"in_pairs,omitempty"`
	// Retries is the number of pairs in a row that may lack a figure before their comparison is given up.
	Retries int `json:"retries,omitempty"`
	// Refused has the keys of the cases that latencydemo cannot run.
	Refused []string `json:"refused,omitempty"`

	Inapplicable []string `json:"inapplicable,omitempty"`  // the suspects that this case or its server does not let us vary
	FixedInQUIC  []string `json:"fixed_in_quic,omitempty"` // what no case can vary
	ServerArgs   []string `json:"server_args,omitempty"`   // the flags that name the user's server and file of settings, without secrets
}

// Suspect is one change of the case of an Investigation.
type Suspect struct {
	Name   string   `json:"name"`
	Change []string `json:"change"` // each as FACTOR=LEVEL
	// Undoes says that Change is what the user has set, and that the cell goes without it.
	Undoes bool `json:"undoes,omitempty"`
	Cell   int  `json:"cell"`

	Group   string `json:"group,omitempty"`   // the suspects of a group are first tried together
	Source  string `json:"source,omitempty"`  // the variable or file by which the user has set it
	Counter string `json:"counter,omitempty"` // what has ruled it out without a trial
}

// The name and the group of the suspects that undo a change of the user.
const (
	undoName  = "your setting"
	undoGroup = "your settings"
)

// Undo makes it a suspect that the user has given a setting of Felix a level in place of the usual one. source is "" for a flag.
// The cell names the usual level, because a flag overrides every other source.
func (g *Grid) Undo(factor, level, usual, source string) (s Suspect, cell workload.PlannedCase, err error) {
	cell = g.Cells[0]
	cell.Name = workload.Word(factor, usual)
	if cell.Case, err = cell.Case.Resolve(); err == nil { // which gives it settings of its own
		err = cell.Set(factor, usual)
	}
	if err == nil {
		cell.Case, err = cell.Case.Resolve()
	}
	return Suspect{Name: undoName, Group: undoGroup, Change: []string{workload.Word(factor, level)}, Undoes: true, Source: source}, cell, err
}

// ForSlices returns head with a saturating load in place of a flood of Felix, if it and the unchanged case can then run in slices.
func (g *Grid) ForSlices(head workload.PlannedCase) workload.PlannedCase {
	saturating, ok := saturated(head)
	ok = ok && g.Investigation.InPairs
	if _, baseToo := saturated(g.Cells[0]); ok && baseToo && runsize.Slices(head.Sizes.Duration) == runsize.Slices(g.Cells[0].Sizes.Duration) {
		return saturating
	}
	return head
}

// HasLongTrials reports whether the case is a rate of Felix behind a link, whose warm-up and length the user has left open. Each
// trial then waits for the congestion windows and outlasts the buffers, which takes half a minute.
func (g *Grid) HasLongTrials() bool {
	c := &g.Cells[0]
	automatic := g.Investigation.Brief && c.Sizes.WarmupTime == 0 && c.Sizes.Warmup == nil
	return automatic && c.Case.System == workload.SystemFelix && c.Case.Link.RTT > 0 && c.Case.MeasuresThroughput()
}

// Shortened returns c with the shortest trials that have a valid rate, if the grid HasLongTrials.
func (g *Grid) Shortened(c workload.PlannedCase) (_ workload.PlannedCase, ok bool) {
	const roundTrips = 40 // for a slow start, and for the lead to follow it
	length := max(runsize.MinThroughputTime, roundTrips*c.Case.Link.RTT)
	c.Name, c.Case.Load = c.Name+" (short)", workload.LoadSaturate
	c.Sizes.WarmupTime, c.Sizes.Duration, c.Varied = length, length, slices.Concat(c.Varied, []string{"duration"})
	var err error
	c.Case, err = c.Case.Resolve()
	return c, err == nil && g.HasLongTrials()
}

// IsShortened reports whether c comes from Shortened.
func (g *Grid) IsShortened(c *workload.PlannedCase) bool {
	return g.HasLongTrials() && c.Sizes.WarmupTime > 0
}

// BaseOf returns the unchanged case under the load of head.
func (g *Grid) BaseOf(head *workload.PlannedCase) workload.PlannedCase {
	if base, ok := g.Shortened(g.Cells[0]); ok && g.IsShortened(head) {
		return base
	}
	if base, ok := saturated(g.Cells[0]); ok && head.Case.Load == base.Case.Load {
		return base
	}
	return g.Cells[0]
}

func saturated(c workload.PlannedCase) (_ workload.PlannedCase, inSlices bool) {
	if c.Case.Load != workload.LoadFlood || c.Case.System != workload.SystemFelix || c.Sizes.Total > 0 {
		return c, false
	}
	var err error
	c.Name, c.Case.Load = c.Name+" load=saturate", workload.LoadSaturate
	c.Case, err = c.Case.Resolve()
	return c, err == nil && runsize.CanSlice(&c.Case)
}

// PlannedCells returns the cells that Digest covers.
func (g *Grid) PlannedCells() []workload.PlannedCase {
	if inv := g.Investigation; inv != nil && inv.Planned > 0 && inv.Planned < len(g.Cells) {
		return g.Cells[:inv.Planned]
	}
	return g.Cells
}

// CellOf returns the index of the cell with the key, or -1.
func (g *Grid) CellOf(key string) int {
	return slices.IndexFunc(g.Cells, func(c workload.PlannedCase) bool { return c.Key() == key })
}

// addSuspects adds the cells of the suspects and of the relay to the one case of g.
func (g *Grid) addSuspects() error {
	s := g.spec
	if len(g.Cells) != 1 || len(s.blocks) != 1 || len(s.blocks[0].combinations()) != 1 {
		return errorIn(s.file, "give each factor one level", "an investigation is about one case, and not several")
	}
	base := &g.Cells[0]
	base.Name = "suspect=none"
	inv := &Investigation{Budget: s.investigation.budget, Brief: s.fitSizes(base), InPairs: true}
	g.Investigation = inv
	if base.Case.System == workload.SystemFelix {
		inv.FixedInQUIC = s.investigation.fixedInQUIC
	}
	for _, l := range s.stated() {
		if !s.investigation.undoes(l.Factor) || l.Text == "" {
			continue
		}
		if cell, _, ok := s.changedCase(g.Cells[0], []assignment{{factor: l.Factor, level: defaultLevel}}); ok {
			g.addSuspect(Suspect{Name: undoName, Group: undoGroup, Change: []string{workload.Word(l.Factor, s.label(l.Factor, l.Text))}, Undoes: true}, cell)
		}
	}
	for _, row := range s.investigation.suspects {
		cell, words, ok := s.changedCase(g.Cells[0], row.changes)
		if ok && inv.Brief && cell.Case.Key() == g.Cells[0].Case.Key() && cell.Sizes.Duration == 0 {
			continue // only a length that the user has chosen is a suspect
		}
		// A suspect may change how fast the work is done, but not what a publisher waits for.
		if base := &g.Cells[0].Case; ok && cell.Case.Acks == base.Acks && cell.Case.Load == base.Load {
			g.addSuspect(Suspect{Name: row.name, Group: s.investigation.groupOf[row.name], Change: words}, cell)
		} else if base.System == workload.SystemFelix || !slices.ContainsFunc(row.changes, isOfFelix) {
			inv.Inapplicable = append(inv.Inapplicable, row.name)
		}
	}
	if relay, ok := s.relayCase(g.Cells[0]); ok {
		inv.Relay, g.Cells = len(g.Cells), append(g.Cells, relay)
	}
	inv.Planned = len(g.Cells)
	return nil
}

func isOfFelix(a assignment) bool {
	section, _ := workload.SettingFactor(a.factor)
	return section != nil && section.Name != workload.SystemSection
}

// addSuspect leaves out a suspect whose cell is there already.
func (g *Grid) addSuspect(s Suspect, cell workload.PlannedCase) {
	if g.CellOf(cell.Key()) < 0 {
		s.Cell, g.Cells = len(g.Cells), append(g.Cells, cell)
		g.Investigation.Suspects = append(g.Investigation.Suspects, s)
	}
}

// stated returns the levels that the flags, --set and the file give to the one case of s.
func (s *gridSpec) stated() []Level {
	levels := slices.Clone(s.flags)
	for _, f := range s.blocks[0].factors {
		levels = append(levels, Level{Factor: f.name, Text: f.levels[0]})
	}
	return levels
}

// fitSizes takes back those of the file's short sizes that do not suit the case. It reports whether the file's duration stays.
func (s *gridSpec) fitSizes(c *workload.PlannedCase) (brief bool) {
	const leastPublishes = 50        // for a median
	const leastForTail = time.Second // in which two trials that take turns each have the samples for a p99
	c.Sizes.AllowUndersized = false
	given := func(key string) bool {
		return slices.ContainsFunc(s.stated(), func(l Level) bool { return l.Factor == key })
	}
	hasOwnLength := workload.KindOf(&c.Case).Length != nil || c.Case.Shape().Cycle() > 0 || c.Case.Burst > 0
	settlesSlowly := c.Case.System != workload.SystemFelix || c.Case.Link.RTT > 0
	if !given("warmup") && (hasOwnLength || settlesSlowly) {
		c.Sizes.WarmupTime = 0
	}
	switch {
	case given("duration") || c.Sizes.Duration == 0:
		return false
	case given("total") || hasOwnLength:
		c.Sizes.Duration = 0
		return false
	case c.Case.Rate > 0:
		needed := seconds(leastPublishes * float64(c.Case.Batch) / c.Case.Rate).Round(time.Millisecond)
		c.Sizes.Duration = max(c.Sizes.Duration, needed, leastForTail)
	case !c.Case.MeasuresThroughput():
		c.Sizes.Duration = max(c.Sizes.Duration, leastPublishes*c.Case.Link.RTT, leastForTail)
	}
	return true
}

// changedCase returns base with the changes, and the words for those that make a difference. ok is false if that case cannot run, or
// measures another kind of figure.
func (s *gridSpec) changedCase(base workload.PlannedCase, changes []assignment) (cell workload.PlannedCase, words []string, ok bool) {
	var ofCase, ofSizes []Level
	for _, change := range changes {
		l := Level{Factor: change.factor, Text: change.level}
		if times, isMultiple := multipleIn(l.Text); isMultiple {
			if n, err := strconv.Atoi(base.Level(l.Factor)); err == nil {
				l.Text = strconv.Itoa(times * n)
			}
		}
		if base.Level(l.Factor) != l.Text {
			words = append(words, workload.Word(l.Factor, s.label(l.Factor, l.Text)))
		}
		if l.Text == defaultLevel {
			l.Text = ""
		}
		if slices.Contains(workload.SizeFactors, l.Factor) {
			ofSizes = append(ofSizes, l)
		} else {
			ofCase = append(ofCase, l)
		}
	}
	cell, err := s.caseWith(base, ofCase)
	if err != nil {
		return cell, nil, false
	}
	cell.Name, cell.Varied = strings.Join(words, " "), slices.Clone(base.Varied)
	for _, l := range ofSizes {
		if l.Text == "" {
			cell.Unset(l.Factor)
		} else if cell.Set(l.Factor, l.Text) != nil {
			return cell, nil, false
		}
	}
	if slices.Equal(cell.Sizes.Args(), base.Sizes.Args()) {
		cell.Varied = base.Varied
	}
	sameFigure := workload.KindOf(&cell.Case) == workload.KindOf(&base.Case) && cell.Case.LatencyKind() == base.Case.LatencyKind()
	return cell, words, sameFigure
}

// caseWith returns base, the one case of s, with other levels. A level without a text is as if it had never been given.
func (s *gridSpec) caseWith(base workload.PlannedCase, levels []Level) (workload.PlannedCase, error) {
	changed := s.withFlags(levels)
	changed.flags = slices.DeleteFunc(slices.Clone(s.flags), func(flag Level) bool {
		return slices.ContainsFunc(levels, func(l Level) bool { return l.Factor == flag.Factor })
	})
	changed.flags = append(changed.flags, slices.DeleteFunc(slices.Clone(levels), func(l Level) bool { return l.Text == "" })...)
	c, err := changed.newCase(0, changed.blocks[0].combinations()[0])
	base.Case, base.Env, base.Hidden = c.Case, c.Env, c.Hidden
	return base, err
}

// relayCase returns base with a relay in place of Felix's broker and client, on the same transport.
func (s *gridSpec) relayCase(base workload.PlannedCase) (_ workload.PlannedCase, ok bool) {
	c := &base.Case
	if c.System != workload.SystemFelix || c.Probe != workload.ProbeNone || workload.Refuses(c, workload.UseCeiling) != nil {
		return base, false
	}
	probe := phrase.Either(c.MeasuresThroughput(), workload.ProbeRelay.String(), workload.ProbeEchoRelay.String())
	levels := []Level{{Factor: workload.ProbeWord, Text: probe}}
	for _, factor := range []string{"encoding", "sharding", "pub_streams_per_conn"} { // which only Felix's client has
		levels = append(levels, Level{Factor: factor})
	}
	for _, l := range s.stated() {
		if strings.HasPrefix(l.Factor, "broker.") || strings.HasPrefix(l.Factor, "client.") {
			levels = append(levels, Level{Factor: l.Factor})
		}
	}
	base.Name = workload.Word(workload.ProbeWord, probe)
	relay, err := s.caseWith(base, levels)
	return relay, err == nil
}
