package rank

import "felix/internal/judge/gate"

// Within says whether the ratios to the first server are known as closely as gate.Experiment.Within asks.
type Within struct {
	Goal       gate.Goal `json:"goal"`
	Unmet      []string  `json:"unmet,omitempty"`       // the servers whose ratios are not
	MoreRounds int       `json:"more_rounds,omitempty"` // that these are likely to need
}

// pursue keeps the ranking open until the goal, if there is one, is met or given up.
func (r *Ranking) pursue(goal gate.Goal) {
	if goal == 0 || len(r.Ranked()) < 2 {
		return
	}
	r.Within = &Within{Goal: goal}
	for _, s := range r.Ranked()[1:] {
		onlyBound := s.Main.Obscured || r.Servers[0].Main.Obscured
		if !goal.IsMet(s.Ratio) || onlyBound {
			r.Within.Unmet = append(r.Within.Unmet, s.Name)
			r.Within.MoreRounds = max(r.Within.MoreRounds, goal.MorePairs(s.Ratio, r.Rounds))
		}
	}
	r.Settled = r.Settled && r.Within.MoreRounds == 0
}

// IsMissed reports whether there is a goal that is not met. w may be nil.
func (w *Within) IsMissed() bool { return w != nil && len(w.Unmet) > 0 }
