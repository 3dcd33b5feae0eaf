package rank

import (
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// Placed returns the levels that are behind the first rank, and whose own rank no further round can change.
func (r *Ranking) Placed() []string {
	if !r.OfLevels() || r.Within != nil || len(r.Spec.Looks) > 0 || r.Rounds < stat.FewestPairs || r.mayRankMore() {
		return nil
	}
	return NamesOf(r.Ranked(), func(s *Server) bool { return s.Rank > 1 && s.Arm.PlacedAfter == 0 && r.isDecidedForGood(s.Name) })
}

// isDecidedForGood reports whether no pair of the server is open, whatever becomes of the other pairs. Holm's method demands less of a
// pair the more others are apart, so it must do here without those.
func (r *Ranking) isDecidedForGood(server string) bool {
	own := slices.DeleteFunc(slices.Clone(r.Pairs), func(p Pair) bool { return p.First != server && p.Second != server })
	raw := slices.Repeat([]float64{1}, r.Tests())
	for i, p := range own {
		raw[i] = p.rawP
	}
	corrected := stat.Holm(raw)
	for i, p := range own {
		if p.IsOpen() || p.IsApart() && corrected[i] > r.Spec.Alpha {
			return false
		}
	}
	return true
}

// driftSince returns by how much the machine has made the figures worse since the last round of a placed level, as a badness. Without
// that, the level could overtake one that has beaten it in each of its rounds.
func (r *Ranking) driftSince(s *Server) float64 {
	if s.Arm.PlacedAfter == 0 {
		return 0
	}
	var drifts []float64
	for i := range r.Servers {
		other := &r.Servers[i]
		then := figureOf(r.Metric, where(other.counted, func(t *runrecord.Record) bool { return *t.Pair <= s.Arm.PlacedAfter }))
		if other.Standing == Ranked && other.Arm.PlacedAfter == 0 && then.Known() {
			drifts = append(drifts, badness(r.Metric, float64(other.Main.Median))-badness(r.Metric, float64(then.Median)))
		}
	}
	if len(drifts) == 0 {
		return 0
	}
	return stat.Median(drifts)
}
