package rank

import (
	"fmt"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/gate"
	"felix/internal/small/phrase"
)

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
		if e := r.againstFirst(&s); !goal.IsMet(e) || onlyBound {
			r.Within.Unmet = append(r.Within.Unmet, s.Name)
			r.Within.MoreRounds = max(r.Within.MoreRounds, goal.MorePairs(e, r.Rounds))
		}
	}
	r.Settled = r.Settled && r.Within.MoreRounds == 0
}

func (r *Ranking) missesGoal() bool { return r.Within != nil && len(r.Within.Unmet) > 0 }

// againstFirst returns s.Ratio with the number of rounds that it comes from.
func (r *Ranking) againstFirst(s *Server) estimate.Comparison {
	shared := differences(sampleOf(r.Metric, s.counted), sampleOf(r.Metric, r.Servers[0].counted), worst, worst)
	return estimate.Comparison{Change: contrast.Within(s.Ratio.Estimate, s.Ratio.Low, s.Ratio.High), Pairs: len(shared)}
}

// amounts says how far the servers are behind the first, or that this is not known closely enough.
func (r *Ranking) amounts() []string {
	if r.Within == nil {
		return nil
	}
	if r.missesGoal() {
		text := fmt.Sprintf("the ratio to the best is not known within %s for %s", r.Within.Goal, phrase.List(r.Within.Unmet))
		if more := r.Within.MoreRounds; more > 0 {
			text += ": that may need " + phrase.Count(more, "more round")
		}
		return []string{text}
	}
	var changes []string
	for _, s := range r.Ranked()[1:] {
		e := r.againstFirst(&s)
		changes = append(changes, fmt.Sprintf("%s for %s (n=%d)", e.Change, s.Name, e.Pairs))
	}
	return []string{fmt.Sprintf("against %s, %s is %s, known within %s", r.Servers[0].Name, r.Case.Label(r.Metric), phrase.List(changes), r.Within.Goal)}
}
