package rank

import (
	"fmt"
	"slices"

	"felix/internal/judge/evidence"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/small/phrase"
)

var _ gate.Result = (*Ranking)(nil)

// Why returns what a reader must know before the table. The outcome is Pass if the exit code is 0.
func (r *Ranking) Why() (verdict.Outcome, []string) {
	reasons := slices.Concat(r.Unequal, r.Conditions, r.lastPlaces(), r.amounts(), r.doubts())
	return evidence.Decide(r.weight(), r.answer()), reasons
}

// Evidence returns nothing: those faults are counted for a base and a head.
func (r *Ranking) Evidence() verdict.Faults { return nil }

var lastPlaceWords = map[Standing]string{
	Dropping:   "comes last, because it drops messages",
	NoCapacity: "comes last, because it keeps the limit at no rate that was tried",
	Overloaded: "comes last, because it cannot carry the load",
	Faulty:     "comes last, because it has a fault",
	Unmeasured: "has no rank, because it could not be measured",
}

func (r *Ranking) lastPlaces() (sentences []string) {
	for _, s := range r.Servers[len(r.Ranked()):] {
		sentences = append(sentences, fmt.Sprintf("%s %s: %s", s.Name, lastPlaceWords[s.Standing], s.Reason))
	}
	return sentences
}

// doubts returns what weakens the ranks.
func (r *Ranking) doubts() (sentences []string) {
	if r.Problem != "" {
		return []string{r.Problem}
	}
	if names := NamesOf(r.Servers, func(s *Server) bool { return s.Provisional }); len(names) > 0 {
		advice := "Measure at least " + phrase.Count(stat.FewestPairs, "valid round")
		sentences = append(sentences, fmt.Sprintf("%s have too few trials to be told apart, so theirs is no tie. %s",
			phrase.List(names), phrase.Either(r.Objective == "", advice, "Give the search more time")))
	}
	if r.Noisy > 0 {
		sentences = append(sentences, fmt.Sprintf("noisy machine: other programs used it in %d of %s, which can change figures and ranks",
			r.Noisy, phrase.Count(r.Trials, "trial")))
	}
	for _, s := range r.Ranked() {
		if share := s.missingShare(); share > 0 && r.leavesOutMissing() {
			sentences = append(sentences, fmt.Sprintf("%s of the messages of %s never arrived, and its latency is that of the rest",
				phrase.Share(100*share), s.Name))
		}
	}
	return sentences
}
