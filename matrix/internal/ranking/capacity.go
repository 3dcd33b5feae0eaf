package ranking

import (
	"slices"
	"time"

	"felix/internal/experiment"
	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/rank"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// A ranking by capacity runs the search of latencydemo capacity on each server, one trial of each in a round.

// searchTime is the default budget for each server.
const searchTime = time.Minute

// widestInterval is the ratio of the ends of an interval that is narrow enough for a ranking.
const widestInterval = 1.2

func (r *ranking) objective() ratesearch.Objective {
	objective, _ := ratesearch.ObjectiveOf(r.x.Spec.Limits[0])
	return objective
}

// prepareSearches lets each arm take any rate, and sets r.searches.
func (r *ranking) prepareSearches() {
	e := r.x.Experiment
	if e.Budget == 0 {
		e.Budget, e.UntimedStart = time.Duration(len(r.x.Arms))*searchTime, true
	}
	e.Pairs = nil // the trials of a round need not be neighbours
	r.x.Screen.Each, r.x.Screen.Result = true, func(d session.Done) string { return r.objective().Describe(d.Record) }
	r.searches = &experiment.Searches{
		Seed: r.x.Seed, Enough: func() bool { return capacitiesAreClear(r.current()) },
		Dropped: func(asked *session.Arm) bool { return !slices.Contains(r.remaining().OfSession(), asked) },
	}
	for _, a := range r.x.Arms {
		given := a.FullGrid.Cells[0]
		a.AtRate = func(rate float64) workload.PlannedCase { return r.objective().TrialAt(given, rate) }
		cases := []workload.PlannedCase{a.AtRate(given.Case.Rate)}
		a.Grid = &grid.Grid{Cells: cases, Digest: grid.Digest(cases)}
		a.Plans = make([]runrecord.Plan, 1) // a dropped server is not planned again, but its records are read
		search := r.objective().Search(&a.Arm, &given.Case)
		search.Enough = widestInterval
		r.searches.Of = append(r.searches.Of, search)
	}
}

// storeCapacities writes what each search has found so far into ab.json.
func (r *ranking) storeCapacities() error {
	if r.searches == nil {
		return nil
	}
	for _, a := range r.remaining() {
		own := session.TrialsOf(&a.Arm, r.x.Experiment.Done())
		search := r.searches.Of[slices.IndexFunc(r.searches.Of, func(s *ratesearch.Capacity) bool { return s.Arm == &a.Arm })]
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
		if result.SessionID = r.x.Experiment.Stored.SessionID; firstMiss != nil {
			result.LimitingCause = new(r.objective().Violation(firstMiss))
		}
		r.stored(a).Capacity = result
	}
	return r.x.Description.Write(r.x.Dir())
}

// capacitiesAreClear reports whether further trials would change no rank, and no capacity by much.
func capacitiesAreClear(current *rank.Ranking) bool {
	isVague := func(s rank.Server) bool {
		narrow := s.Main.High <= widestInterval*s.Main.Low // false for an unknown end
		return s.Standing == rank.NoCapacity || s.Standing == rank.Ranked && !narrow
	}
	return len(current.Pairs) > 0 && !slices.ContainsFunc(current.Servers, isVague) && !slices.ContainsFunc(current.Pairs, rank.Pair.IsOpen)
}
