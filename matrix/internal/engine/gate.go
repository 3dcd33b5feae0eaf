package engine

import (
	"io"
	"slices"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// Gate is the policy of matrix ab: the rules choose the next case, say when to stop, and judge whether head is worse.
type Gate struct {
	x         *Engine
	rest      *verdict.Rest // what the gate is likely to need still; nil if that is unknown
	estimated bool          // the corrected estimate of the time has been printed
	result    gate.Result   // nil until there is a verdict
}

func NewGate(x *Engine) *Gate { return &Gate{x: x} }

// Policy lets the gate lead its engine.
func (g *Gate) Policy(writePlan func(io.Writer)) Policy {
	g.x.watch(g.timeLeft, g.x.Log, g.goesOn)
	return Policy{WritePlan: writePlan, Reopen: func() error { return g.x.reopenPairs(g.isDecided) }, Design: g.design}
}

func (g *Gate) design() session.Design {
	if g.x.Description.SameCode() { // identical code cannot regress
		return nil
	}
	return g.x.Design
}

func (g *Gate) decide() (result gate.Result, wanted []string, rest *verdict.Rest) {
	rules := g.x.Spec
	if g.x.Kind == gate.KindAA {
		rules = rules.ForAA()
	}
	return gate.Decide(g.x.Description, rules, g.x.Records())
}

// isDecided reports whether the recorded pairs give a verdict that more pairs would not change.
func (g *Gate) isDecided() bool {
	if g.x.AllPairs {
		return false
	}
	_, wanted, _ := g.decide()
	return len(g.x.Session.Done) > 0 && len(wanted) == 0 || g.x.Description.SameCode()
}

// goesOn reports whether the gate needs more pairs. With --pairs, all are run.
func (g *Gate) goesOn(pair int) bool {
	if !g.x.AllPairs {
		result, wanted, rest := g.decide()
		if len(wanted) == 0 {
			g.result = result
			return false
		}
		g.schedule(wanted, rest)
	}
	if g.x.Within > 0 && g.rest != nil {
		g.x.Forecast(pair, len(g.rest.Cases), g.rest.Pairs, "pair", g.rest.Time)
	} else if ranNow := g.x.Session.Done[len(g.x.Session.Done)-1].Took > 0; ranNow && g.x.Design.CompleteRounds()+g.x.FirstPair > 1 && !g.estimated {
		g.estimated = true
		g.sayEstimate()
	}
	return true
}

// schedule gives the next pairs to the wanted cases.
func (g *Gate) schedule(wanted []string, rest *verdict.Rest) {
	var only []int
	wanted = g.withinBudget(wanted, rest)
	for _, name := range wanted {
		only = append(only, g.x.Arms.indexOfReportedCase(name))
	}
	if g.rest != nil && rest != nil {
		for _, name := range g.rest.Cases {
			needed := slices.Contains(rest.Cases, name) || slices.Contains(wanted, name)
			if caseIndex := g.x.Arms.indexOfReportedCase(name); caseIndex >= 0 && !needed && !g.x.onlyScouts(caseIndex) {
				g.x.Logf("%s needs no more pairs", g.x.Arms.CaseName(caseIndex))
			}
		}
	}
	g.rest = rest
	if !slices.Contains(only, -1) { // or head spells a case differently
		g.x.GiveNextPairsTo(only...)
	}
}

// withinBudget gives the time to the other open cases, if too little is left for the long case that is wanted.
func (g *Gate) withinBudget(wanted []string, rest *verdict.Rest) []string {
	tooLong := func(name string) bool {
		i := g.x.Arms.indexOfReportedCase(name)
		return i >= 0 && g.x.Arms[0].Grid.Cells[i].Long && !g.x.fitsBudget(g.x.Estimate().PairTime(i), g.x.Budget)
	}
	if rest == nil || !slices.ContainsFunc(wanted, tooLong) {
		return wanted
	}
	if others := slices.DeleteFunc(slices.Clone(rest.Cases), tooLong); len(others) > 0 {
		return others
	}
	return wanted
}

// timeLeft estimates how long the session will go on, from the trials that it has run.
func (g *Gate) timeLeft() time.Duration {
	switch {
	case g.rest != nil:
		return g.rest.Time
	case g.x.AllPairs:
		return g.x.timeUpTo(g.x.Pairs)
	}
	return g.x.timeUpTo(g.x.FewestPairs())
}

// sayEstimate corrects the time of the plan, and warns if the budget will not do.
func (g *Gate) sayEstimate() {
	left := g.timeLeft()
	g.x.Logf("by the trials so far, this takes about %s more", phrase.About(left))
	g.x.warnOfBudget(left)
}

// Result returns the verdict. Call it after Measure.
func (g *Gate) Result() gate.Result {
	if g.result == nil {
		g.result = gate.Judge(g.x.Description, g.x.Spec, g.x.Records())
	}
	return g.result
}
