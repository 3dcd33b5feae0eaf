package pairwise_test

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/calm"
)

// gateFindsNone gives the default gate one trial as both sides of its pairs, which takes no time and has no noise. None of the codes
// may then keep it from judging.
func gateFindsNone(codes ...verdict.Code) func(*store.Session, []*runrecord.Record) error {
	const pairs = 20
	return func(_ *store.Session, records []*runrecord.Record) error {
		g, err := gate.DefaultFile(time.Now())
		if err != nil {
			return err
		}
		r := records[0]
		g.Spec.ServerCPU = true // as for any case that flags describe
		for _, m := range runrecord.Metrics() {
			if absolute.ShortageOf(m, &r.Case) != nil || m == runrecord.PublishP99Drain {
				g.Spec.AllowMissing = append(g.Spec.AllowMissing, string(m))
			}
		}
		paired := pairing.PairedCase{Name: r.Case.Key, Case: r.Case}
		for i := range pairs {
			paired.Pairs = append(paired.Pairs, pairing.Pair{Index: i, Discarded: i == 0, Base: r, Head: r})
		}
		v := verdict.Gate(g.Spec, []pairing.PairedCase{paired})
		found := slices.ContainsFunc(v.Reasons, func(r verdict.Reason) bool { return slices.Contains(codes, r.Code) })
		if v.Outcome == verdict.CannotJudge && found {
			return fmt.Errorf("no verdict against itself: %v", v.Reasons)
		}
		return nil
	}
}

func hasVerdict(s *store.Session, records []*runrecord.Record) error {
	x, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		return err
	}
	if outcome, reasons := gate.Judge(x, x.Spec, records).Why(); outcome == verdict.CannotJudge {
		return fmt.Errorf("no verdict: %v", reasons)
	}
	return nil
}

// hasCapacity wants a rate, unless a trial has fallen behind.
func hasCapacity(s *store.Session, records []*runrecord.Record) error {
	c, err := store.ReadCapacity(s)
	if c == nil {
		return errors.Join(errors.New("the search has stored no result"), err)
	}
	behind := func(r *runrecord.Record) bool {
		return ratesearch.FallsBehind(r) != "" || slices.ContainsFunc(r.AllFindings(), calm.OfSpeed) || r.Has(finding.CodeSubscribersBusy)
	}
	if c.MsgsPerSec == nil && !slices.ContainsFunc(records, behind) {
		return errors.New("no capacity")
	}
	return nil
}
