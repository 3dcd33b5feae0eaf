package input

import (
	"errors"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
)

// AddLaterPairs lets a comparison of two whole sessions use the pairs in which matrix ab has measured them again.
func AddLaterPairs(c *compare.Comparison, resultsDir string, say load.Say) {
	base, head := c.Base.Session, c.Head.Session
	if RequireWhole(c.Base.Label, base) != nil || RequireWhole(c.Head.Label, head) != nil {
		return
	}
	var settlements []compare.Side
	for _, s := range gate.Settlements(resultsDir, base, head) {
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
