package input

import (
	"errors"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/record/store"
)

// AddLaterPairs lets a comparison of two whole sessions use the pairs in which matrix ab has measured them again.
func AddLaterPairs(c *compare.Comparison, resultsDir string, say load.Say) {
	base, head := c.Base.Session, c.Head.Session
	if RequireWhole(c.Base.Label, base) != nil || RequireWhole(c.Head.Label, head) != nil {
		return
	}
	var settlements []compare.Side
	for _, s := range settlementsOf(resultsDir, c) {
		side, err := ReadCells(bycase.NewGrouper(), s.Session, IgnoreRecord, say)
		if err != nil && !errors.Is(err, ErrNoRecord) {
			say("left out the pairs in %s: %v", s.Session.Dir, err)
		}
		if side.Gate = GateOf(s.Session); err == nil && side.Gate != nil {
			settlements = append(settlements, side)
		}
	}
	c.UsePairs(settlements)
}

// settlementsOf returns the settlements of each two sessions that the comparison has matched in some case.
func settlementsOf(resultsDir string, c *compare.Comparison) (all []gate.Settlement) {
	seen := map[[2]*store.Session]bool{}
	for i := range c.Rows {
		base, head := c.Base.Session.MemberWith(c.Rows[i].Key), c.Head.Session.MemberWith(c.Rows[i].Key)
		if both := [2]*store.Session{base, head}; !seen[both] {
			seen[both], all = true, append(all, gate.Settlements(resultsDir, base, head)...)
		}
	}
	return all
}
