package ranking

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/judge/rank"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/session/design"
	"felix/internal/small/phrase"
	"felix/matrix/internal/engine"
)

// A ranking by capacity runs the search of latencydemo capacity on each server, one trial of each in a round.

// searchTime is the default budget for each server.
const searchTime = time.Minute

// widestInterval is the ratio of the ends of an interval that is narrow enough for a ranking.
const widestInterval = 1.2

// searchBudget returns the time for all searches.
func (r *ranking) searchBudget() time.Duration {
	return cmp.Or(r.x.Budget, r.startTime()+time.Duration(len(r.x.Arms))*searchTime)
}

func (r *ranking) objective() design.Objective {
	objective, _ := design.ObjectiveOf(r.x.Spec.Limits[0])
	return objective
}

// prepareSearches lets each arm take any rate, and sets r.searches.
func (r *ranking) prepareSearches() {
	r.searches = &design.Searches{Seed: r.x.Seed, Before: r.searchesGoOn, Wants: func(wanted *session.Arm) bool {
		return slices.ContainsFunc(r.remaining(), func(a *engine.Arm) bool { return &a.Arm == wanted })
	}}
	for _, a := range r.x.Arms {
		given := a.FullGrid.Cells[0]
		a.AtRate = func(rate float64) workload.PlannedCase { return r.objective().TrialAt(given, rate) }
		cases := []workload.PlannedCase{a.AtRate(given.Case.Rate)}
		a.Grid = &grid.Grid{Cells: cases, Digest: grid.Digest(cases)}
		a.Plans = make([]runrecord.Plan, 1) // a dropped server is not planned again, but its records are read
		search := r.objective().Search(&a.Arm, &given.Case, r.hasExtraTime)
		search.Enough = widestInterval
		r.searches.Of = append(r.searches.Of, search)
	}
}

// hasExtraTime reports whether a search may take so much longer than a round, for which searchesGoOn finds the time. As much is
// left for each other search that has yet to confirm its answer.
func (r *ranking) hasExtraTime(extra time.Duration) bool {
	return extra == 0 || time.Since(r.x.Began)+r.roundTime()+time.Duration(max(1, r.unconfirmed()))*extra <= r.searchBudget()
}

// unconfirmed returns the number of searches whose answer awaits a longer trial.
func (r *ranking) unconfirmed() (n int) {
	for _, search := range r.searches.Of {
		if found := search.Found(design.TrialsOf(search.Arm, r.x.Session.Done)); found.Unconfirmed && !found.OutOfRoom && r.searches.Wants(search.Arm) {
			n++
		}
	}
	return n
}

// noteStep is noteTrial for a ranking by capacity.
func (r *ranking) noteStep(trial session.Done) {
	if trial.Record.Interrupted {
		return
	}
	step := trial.Arm.Grid.Cells[trial.Case].Name + phrase.Either(trial.Sizes != nil, ", longer trial", "")
	r.sayWrapped(fmt.Sprintf("%s at %s: %s", trial.Arm.Name, step, r.objective().Describe(trial.Record)))
	r.x.Session.FailOn(r.storeCapacities())
	r.dropFailed()
}

// storeCapacities writes what each search has found so far into ab.json.
func (r *ranking) storeCapacities() error {
	for _, a := range r.remaining() {
		own := design.TrialsOf(&a.Arm, r.x.Session.Done)
		search := r.searches.Of[slices.IndexFunc(r.searches.Of, func(s *design.Capacity) bool { return s.Arm == &a.Arm })]
		found := search.Found(own)
		if found.Trials == 0 {
			continue
		}
		var records []*runrecord.Record
		var firstMiss *runrecord.Record // the trial with the lowest rate above the capacity that broke the limit
		for _, d := range own {
			records = append(records, d.Record)
			missed := !d.Record.Interrupted && d.Record.Case.Rate > found.Rate && !r.objective().KeptBy(d.Record)
			if missed && (firstMiss == nil || d.Record.Case.Rate < firstMiss.Case.Rate) {
				firstMiss = d.Record
			}
		}
		result := r.objective().Result(a.FullGrid.Cells[0].Case, found, records)
		if result.SessionID = r.x.Session.Stored.SessionID; firstMiss != nil {
			result.LimitingCause = new(r.objective().Violation(firstMiss))
		}
		r.stored(a).Capacity = result
	}
	return r.x.Description.Write(r.x.Dir())
}

// searchesGoOn is called before each round, and reports whether it is needed and fits into the budget.
func (r *ranking) searchesGoOn(round int) bool {
	return (round == 0 || r.unconfirmed() > 0 || !capacitiesAreClear(r.current())) && r.hasTimeForRound(r.searchBudget())
}

// capacitiesAreClear reports whether further trials would change no rank, and no capacity by much.
func capacitiesAreClear(current *rank.Ranking) bool {
	isVague := func(s rank.Server) bool {
		narrow := s.Main.High <= widestInterval*s.Main.Low // false for an unknown end
		return s.Standing == rank.NoCapacity || s.Standing == rank.Ranked && !narrow
	}
	return len(current.Pairs) > 0 && !slices.ContainsFunc(current.Servers, isVague) && !slices.ContainsFunc(current.Pairs, rank.Pair.IsOpen)
}
