package engine

import (
	"slices"
	"time"

	"felix/internal/experiment"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/store"
)

// Gate is the policy of matrix ab: the rules choose the next case, say when to stop, and judge whether head is worse.
type Gate struct {
	x      *Engine
	rest   *verdict.Rest // what the gate is likely to need still; nil if that is unknown
	result gate.Result   // nil until there is a verdict
}

func NewGate(x *Engine) *Gate { return &Gate{x: x} }

// Decide implements experiment.Policy. With --pairs, all are run.
func (g *Gate) Decide(*experiment.Experiment) (experiment.Decision, error) {
	x := g.x
	judgeable, err := x.checkPairs()
	if err != nil || x.Description.SameCode() { // identical code cannot regress
		return experiment.Decision{}, err
	}
	d := x.NextPairs(nil, x.Pairs)
	if !judgeable || x.AllPairs {
		d.Loads = x.Loads(func(caseIndex int, _ string) bool { return x.LatestPair(caseIndex) < x.Pairs })
		return d, nil
	}
	rules := x.Spec
	if x.Kind == gate.KindAA {
		rules = rules.ForAA()
	}
	result, wanted, rest := gate.Decide(x.Description, rules, x.Records())
	if g.rest = rest; len(wanted) == 0 {
		g.result, g.rest = result, &verdict.Rest{}
		return experiment.Decision{}, nil
	}
	var chosen []int
	for _, name := range g.withinBudget(wanted, rest) {
		chosen = append(chosen, x.Arms.indexOfReportedCase(name))
	}
	if !slices.Contains(chosen, -1) { // or head spells a case differently
		d = x.NextPairs(chosen, store.MaxTrials) // a fault is followed up even beyond x.Pairs
	}
	if x.Within > 0 && rest != nil {
		x.Forecast(x.latestPair(), len(rest.Cases), rest.Pairs, "pair", rest.Time)
	}
	d.Loads = x.Loads(func(_ int, name string) bool {
		return slices.Contains(wanted, name) || rest != nil && slices.Contains(rest.Cases, name)
	})
	return d, nil
}

// Rest implements experiment.Policy. Before the first judgement, it is the time of the quickest pass.
func (g *Gate) Rest(*experiment.Experiment) time.Duration {
	switch {
	case g.x.Description != nil && g.x.Description.SameCode():
		return 0
	case g.rest != nil && (g.x.Within == 0 || g.x.latestPair() >= g.x.FewestPairs()): // fewer do not tell how many a goal takes
		return g.rest.Time
	case g.x.AllPairs:
		return g.x.timeUpTo(g.x.Pairs)
	}
	return g.x.timeUpTo(g.x.FewestPairs())
}

// withinBudget gives the time to the other open cases, if too little is left for the long case that is wanted.
func (g *Gate) withinBudget(wanted []string, rest *verdict.Rest) []string {
	tooLong := func(name string) bool {
		i := g.x.Arms.indexOfReportedCase(name)
		return i >= 0 && g.x.Arms[0].Grid.Cells[i].Long && !g.x.Experiment.HasTimeFor(g.x.Experiment.PairTime(i))
	}
	if rest == nil || !slices.ContainsFunc(wanted, tooLong) {
		return wanted
	}
	if others := slices.DeleteFunc(slices.Clone(rest.Cases), tooLong); len(others) > 0 {
		return others
	}
	return wanted
}

// Result returns the verdict. Call it after Measure.
func (g *Gate) Result() gate.Result {
	if g.result == nil {
		g.result = gate.Judge(g.x.Description, g.x.Spec, g.x.Records())
	}
	return g.result
}

// Loads returns what the pairs so far show of each case, if head is compared with base. isOpen gets its index and its reported name.
func (x *Engine) Loads(isOpen func(caseIndex int, name string) bool) (loads []experiment.Load) {
	if len(x.Records()) == 0 || x.Arms.ManyArms() {
		return nil
	}
	v, _ := gate.BaseAndHead(gate.Judge(x.Description, x.Spec, x.Records()))
	plain, figures := x.plainNames(), v.Figures()
	for i, name := range x.Arms.ReportedNames() {
		var shown *verdict.MetricResult
		for k := range figures {
			if m := &figures[k]; m.Case == name && m.Pairs > 0 && (shown == nil || weight(m) > weight(shown)) {
				shown = m
			}
		}
		if shown != nil {
			loads = append(loads, experiment.Load{
				Name: plain[i], Metric: shown.Metric, Change: shown.Change, Pairs: shown.Pairs,
				Decided: !isOpen(i, name), Sampled: x.Experiment.Pairs.OnlyScouts(i) && shown.Outcome != verdict.Fail,
			})
		}
	}
	return loads
}

// weight says which figure of a case is shown: the first that has failed, or else the first that is open, or else the first of all.
func weight(m *verdict.MetricResult) int {
	return slices.Index([]verdict.Outcome{verdict.Inconclusive, verdict.Fail}, m.Outcome)
}
