package compare

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
	"felix/internal/small/phrase"
)

// UsedRecords returns the records of the trials that count towards the figures of a cell.
func (s Side) UsedRecords(c *bycase.MeasuredCase) (used []*runrecord.Record, err error) {
	if s.Records == nil {
		return nil, nil
	}
	records, err := s.Records()
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() && records[t.RunID] != nil {
			used = append(used, records[t.RunID])
		}
	}
	return used, err
}

// TrialsOf returns the trials of a case in two sessions.
func TrialsOf(m Matched, base, head Side) (t explain.Trials, err error) {
	t = explain.Trials{Name: m.Name, Case: m.Base.Case, Sessions: &explain.Sessions{}}
	if t.Base, err = base.UsedRecords(m.Base); err != nil {
		return t, err
	}
	t.Head, err = head.UsedRecords(m.Head)
	return t, err
}

// place is a stage or a connection that has changed in a case.
type place struct {
	explain.Change
	in Row // the main row of the case
}

// findPlaces looks for changed places in two sessions of one system, in the order of the rows. A busy neighbour can hold messages
// up in any stage.
func (c *Comparison) findPlaces() error {
	rows := c.rowsThat(func(r *Row) bool { return r.Main })
	cases := len(rows)
	for i := range c.passedOver {
		rows = append(rows, &c.passedOver[i])
	}
	for _, r := range rows {
		if !r.judged() || r.ofRatios || r.neighbourExplains() || r.Base.Case.System != r.Head.Case.System {
			continue
		}
		trials, err := TrialsOf(*r.matched(), c.Base, c.Head)
		if err != nil {
			return err
		}
		if r.FromPairs() && len(trials.Base) == 0 { // they are those of another session
			continue
		}
		r.stages = trials.StageShifts()
		for _, change := range explain.ChangedPlaces(&trials, compare.RiskOfPlaces/float64(cases)) {
			c.places = append(c.places, place{change, *r})
		}
	}
	return nil
}

// Findings returns what an explanation must agree with in the case of a cell of base.
func (c *Comparison) Findings(base *bycase.MeasuredCase) *explain.Sessions {
	found := &explain.Sessions{Results: map[runrecord.Metric]contrast.Change{}}
	for i := range c.Rows {
		if r := &c.Rows[i]; r.judged() && !r.ofRatios && (r.Base.ID == base.ID || r.FromPairs() && r.Key == base.Key) {
			found.Results[r.Metric] = r.Change()
		}
	}
	for i := range c.places {
		if p := &c.places[i]; p.in.Base.ID == base.ID {
			found.Places = append(found.Places, p.Change)
		}
	}
	return found
}

// placeGroups joins the cases in which one place has changed in one direction. The case of the largest change comes first,
// and so do its groups. Then come those with most cases. It leaves out the cases whose conditions differ, which explains enough.
func (c *Comparison) placeGroups() (groups [][]place) {
	headlineFirst := func(a, b place) int { return c.distanceFromHeadline(a) - c.distanceFromHeadline(b) }
	for _, p := range slices.SortedStableFunc(slices.Values(c.places), headlineFirst) {
		if len(p.in.matched().unvaried()) > 0 {
			continue
		}
		at := slices.IndexFunc(groups, func(g []place) bool { return g[0].SamePlace(p.Change) && (g[0].Delta > 0) == (p.Delta > 0) })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], p)
	}
	slices.SortStableFunc(groups, func(a, b []place) int { return cmp.Or(headlineFirst(a[0], b[0]), len(b)-len(a)) })
	return groups
}

// distanceFromHeadline is 1 if the comparison leads with a change in another case than that of p, and otherwise 0.
func (c *Comparison) distanceFromHeadline(p place) int {
	if changes := c.LargestChanges(); len(changes) > 0 && changes[0].Key != p.in.Key {
		return 1
	}
	return 0
}

// Where returns a sentence for each stage or connection that has changed, with its figures in the first of its cases.
func (c *Comparison) Where() (sentences []string) {
	names := c.caseNames()
	for _, group := range c.placeGroups() {
		text := fmt.Sprintf("%s, n=%d", explained.Place(&group[0].Change), group[0].N)
		switch name := names.Of(group[0].in.Case); {
		case len(group) > 1:
			text += fmt.Sprintf(" (%s; also in %s)", name, phrase.Count(len(group)-1, "other case"))
		case len(names) > 1:
			text += " (" + name + ")"
		}
		sentences = append(sentences, text)
	}
	return sentences
}

// placeConclusion is the conclusion if only a place has changed. That is not worse, because time may have moved between stages.
func (c *Comparison) placeConclusion() string {
	base, head := c.Names()
	p := c.placeGroups()[0][0]
	return fmt.Sprintf("%s differs from %s in %s, but its results are unclear", head, base, phrase.Either(p.IsStage(), p.At, "its "+p.Name))
}
