package rank

import (
	"fmt"
	"slices"

	"felix/internal/judge/absolute"
	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// maxMissingShare is the part of its messages from which a server that may drop them is not ranked by latency. From there on,
// its p99 is that of a message that never came.
const maxMissingShare = 0.01

// byRounds ranks servers that have all run the same load, once in each round.
func (r *Ranking) byRounds() error {
	r.Metric = r.Case.ComparedMetrics()[0]
	mostTrials := 0
	for i := range r.Servers {
		s := &r.Servers[i]
		if err := s.sortTrials(); err != nil {
			return err
		}
		s.Main = figureOf(r.Metric, s.counted)
		s.addFigures(tailOf(&r.Case))
		if r.Case.Load == workload.LoadClosed && !r.Metric.HigherIsBetter() && !r.Case.RunKind().OfCrowd {
			s.Rate = new(figureOf(runrecord.PublishedMsgsPerSec, s.counted))
		}
		s.addFindings(slices.Concat(where(s.trials, pairing.IsValid), s.faulty))
		if s.Faults = s.spoilt(s.faulty); s.Faults == nil {
			s.Reason = s.Arm.Dropped
		}
		if r.leavesOutMissing() {
			s.Missing = s.missingShare()
		}
		mostTrials = max(mostTrials, s.Main.N)
	}
	for i := range r.Servers {
		s := &r.Servers[i]
		s.Standing = standingOf(s, mostTrials)
		if s.Standing == Ranked || s.Standing == Dropping {
			s.holdLimits(r.Spec.Limits)
		}
	}
	r.sort()
	r.Rounds = r.completeRounds()
	r.comparePairs()
	r.assignRanks()
	r.Settled = r.isSettled()
	return nil
}

func isWarmUp(t *runrecord.Record) bool { return *t.Pair == 0 }

// sortTrials finds the trials that count and those that blame the server, and counts the others.
func (s *Server) sortTrials() error {
	if len(s.trials) == 0 {
		return nil
	}
	cases, err := pairing.Rounds(s.trials, []string{s.Name})
	if err != nil {
		return err
	}
	if len(cases) > 1 {
		return fmt.Errorf("%s has run %d cases, but a ranking is about one", s.Name, len(cases))
	}
	s.trials = nil
	for _, round := range cases[0].Rounds {
		s.trials = append(s.trials, round.Trials[s.Name])
	}
	s.counted = where(s.trials, func(t *runrecord.Record) bool { return pairing.IsValid(t) && !isWarmUp(t) })
	s.faulty = where(s.trials, (*runrecord.Record).HasFault)
	excused := len(s.faulty) > 0 && len(where(s.faulty, isExcusable)) == len(s.faulty)
	if excused {
		s.faulty = nil
	}
	s.SetAside = s.spoilt(where(s.trials, func(t *runrecord.Record) bool { return !pairing.IsValid(t) && !slices.Contains(s.faulty, t) }))
	if s.SetAside != nil {
		s.SetAside.Excused = excused
	}
	return nil
}

// isExcusable reports whether the trial has no fault but that the server fell behind while it was cold, or while other programs
// used the machine. A sound server can do both.
func isExcusable(t *runrecord.Record) bool {
	otherFault := func(f finding.Finding) bool { return f.IsFault() && f.Cause() != finding.CauseBehind }
	return (isWarmUp(t) || t.Host.Noisy()) && fellBehind(t) && !slices.ContainsFunc(t.AllFindings(), otherFault)
}

func fellBehind(t *runrecord.Record) bool { return t.MainFinding().Cause() == finding.CauseBehind }

// standingOf decides whether the server is ranked. One with less than half of the most trials is not, or it would tie with all.
func standingOf(s *Server, mostTrials int) Standing {
	switch {
	case len(s.faulty) > 0 && len(where(s.faulty, fellBehind)) == len(s.faulty):
		return Overloaded
	case len(s.faulty) > 0:
		return Faulty
	case s.Arm.Dropped != "" || s.Main.N == 0 || 2*s.Main.N < mostTrials && s.Arm.PlacedAfter == 0:
		return Unmeasured
	case s.Missing >= maxMissingShare:
		return Dropping
	}
	return Ranked
}

// leavesOutMissing reports whether the main metric describes only the messages that have arrived.
func (r *Ranking) leavesOutMissing() bool {
	return r.Metric.Info().Percentile > 0 && !r.Case.RunKind().OfCrowd
}

// HeldLimit says whether a server keeps a limit.
type HeldLimit struct {
	Limit string `json:"limit"`
	Kept  *bool  `json:"kept"` // nil if it cannot be judged
	Shown string `json:"shown"`

	Answer evidence.Outcome `json:"-"`
}

func (s *Server) holdLimits(limits []absolute.Limit) {
	for i := range limits {
		held := HeldLimit{Limit: limits[i].Text}
		if held.Answer, held.Shown = limits[i].Hold(s.counted); held.Answer != evidence.CannotJudge {
			held.Kept = new(held.Answer == evidence.Pass)
		}
		s.Limits = append(s.Limits, held)
	}
}

// completeRounds returns the number of rounds after the warm-up that all servers have run, but for those that have left or may.
func (r *Ranking) completeRounds() int {
	var rounds []int
	lastPlaced := 0
	for i := range r.Servers {
		s := &r.Servers[i]
		if lastPlaced = max(lastPlaced, s.Arm.PlacedAfter); r.isRunning(s) {
			rounds = append(rounds, len(where(s.trials, func(t *runrecord.Record) bool { return !isWarmUp(t) && !t.Interrupted })))
		}
	}
	if len(rounds) == 0 {
		return lastPlaced
	}
	return slices.Min(rounds)
}

func (r *Ranking) isRunning(s *Server) bool { return s.Arm.GetsTrials() && !r.IsOut(s.Name) }

// mayRankMore reports whether a server without a rank may still get one.
func (r *Ranking) mayRankMore() bool {
	return slices.ContainsFunc(r.Servers, func(s Server) bool { return s.Standing == Unmeasured && r.isRunning(&s) })
}

// isSettled lets the data end the measuring after any round that gives the figures an interval, or only at the looks if there are any.
func (r *Ranking) isSettled() bool {
	mayStop := slices.Contains(r.Spec.Looks, r.Rounds) || len(r.Spec.Looks) == 0 && r.Rounds >= stat.FewestPairs
	anyRunning := slices.ContainsFunc(r.Servers, func(s Server) bool { return r.isRunning(&s) })
	decided := !r.mayRankMore() && !slices.ContainsFunc(r.Pairs, Pair.IsOpen)
	return !anyRunning || r.Rounds >= r.Spec.MaxPairs || decided && mayStop
}
