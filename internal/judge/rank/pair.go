package rank

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// Pair compares two servers, of which the first has the better figure and is the base.
type Pair struct {
	First  string `json:"first"`
	Second string `json:"second"`

	compare.Cell `json:"-"`

	// P is the p-value of "the second is worse by more than the margin", corrected for all pairs. A ranking by capacity has none.
	P verdict.Number `json:"p"`
	// Outcome is Fail if that is shown, and Pass if each would pass a gate against the other. It is CannotJudge if no values of so
	// few trials could have shown a difference.
	Outcome verdict.Outcome `json:"outcome"`
	// Slow is set if one of the two has more slow trials than the other.
	Slow *SlowExcess `json:"slow,omitempty"`
	// RoundsNeeded is set if the two seem to differ, but the rounds were too few to prove it. So many are likely to do.
	RoundsNeeded int `json:"rounds_needed,omitempty"`

	first, second int     // in Ranking.Servers
	rawP          float64 // P before its correction
}

// MarshalJSON adds the ratio, its interval and the finding.
func (p Pair) MarshalJSON() ([]byte, error) {
	type fields Pair
	return json.Marshal(struct {
		fields
		contrast.JSON
	}{fields(p), p.JSON()})
}

// SlowExcess counts slow trials with Server as head, and Other as base.
type SlowExcess struct {
	Server string `json:"server"`
	Other  string `json:"other"`
	pairing.SlowTrials
}

// IsApart reports whether the two may get different ranks.
func (p Pair) IsApart() bool { return p.Outcome == verdict.Fail }

// IsOpen reports whether the data show neither a difference beyond the margins nor that there is none.
func (p Pair) IsOpen() bool { return !p.IsApart() && p.Outcome != verdict.Pass }

// MaxRounds is the number of rounds, without the warm-up, after which a ranking gives up telling servers apart.
const MaxRounds = 20

// SureRounds returns the number of rounds that tell so many servers apart if each is behind the one before in every round. A large
// difference needs fewer. It is even, since the rounds come in two opposite orders.
func SureRounds(servers int) int {
	const slightly = 0.001
	rounds := stat.FewestPairs
	for bestP(rounds, slightly)*float64(testsOf(servers)) > verdict.DefaultAlpha {
		rounds += 2
	}
	return rounds
}

// testsOf counts both directions of every pair, because the data have chosen which server is the first.
func testsOf(servers int) int { return servers * (servers - 1) }

// Tests returns the number of tests for which the p-values are corrected.
func (r *Ranking) Tests() int { return testsOf(len(r.Ranked())) }

// PairsWithin returns the pairs of the servers that share a rank.
func (r *Ranking) PairsWithin(rank int) []Pair {
	return slices.DeleteFunc(slices.Clone(r.Pairs), func(p Pair) bool { return r.Servers[p.first].Rank != rank || r.Servers[p.second].Rank != rank })
}

// Between returns the cell of two servers in the rounds that both have run, or nil unless they are Ranked by those.
func (r *Ranking) Between(base, head string) *compare.Cell {
	for _, p := range r.Pairs {
		switch {
		case p.Pairs == 0:
		case p.First == base && p.Second == head:
			return &p.Cell
		case p.First == head && p.Second == base:
			return new(p.Swapped())
		}
	}
	return nil
}

// Margin returns the margins of the main metric.
func (r *Ranking) Margin() verdict.Margin {
	if own, ok := r.Spec.Margins[r.Metric]; ok {
		return own
	}
	return verdict.Margin{Fail: r.Spec.FailMargin, Pass: r.Spec.PassMargin}
}

// listPairs fills r.Pairs, with nothing found yet.
func (r *Ranking) listPairs() {
	ranked := r.Ranked()
	for i := range ranked {
		for k := i + 1; k < len(ranked); k++ {
			r.Pairs = append(r.Pairs, Pair{First: ranked[i].Name, Second: ranked[k].Name, first: i, second: k, P: unknown})
		}
	}
}

// comparePairs tests every two servers that are Ranked. Their interval is that of the test.
func (r *Ranking) comparePairs() {
	r.listPairs()
	fail := r.Margin().Fail
	var samples []sample
	for _, s := range r.Ranked() {
		samples = append(samples, sampleOf(r.Metric, s.counted))
	}
	var raw []float64
	for _, p := range r.Pairs {
		first, second := samples[p.first], samples[p.second]
		raw = append(raw, pWorse(second, first, math.Log1p(fail)), pWorse(first, second, math.Log1p(fail)))
	}
	corrected := stat.Holm(raw)
	for i := range r.Pairs {
		p := &r.Pairs[i]
		first, second := samples[p.first], samples[p.second]
		s := compare.OfPairs(compare.Pairs, differences(second, first, worst, worst))
		if s.HigherIsBetter, s.Margin = r.Metric.HigherIsBetter(), r.Margin().Pass; s.HigherIsBetter {
			s = s.Swapped()
		}
		apart, level := corrected[2*i] <= r.Spec.Alpha, r.Spec.Alpha/float64(r.Tests())
		if apart && raw[2*i] > 0 { // Holm's method has demanded less of it
			level = r.Spec.Alpha * raw[2*i] / corrected[2*i]
		}
		shown := compare.Margins{Doubtful: r.Servers[p.second].Main.Obscured}
		if apart {
			shown.ExceededAt = level
		}
		p.Cell, p.P = s.Sequential(compare.Level{Within: r.Spec.Alpha, Risk: level}, shown), verdict.Number(corrected[2*i])
		p.rawP = raw[2*i]
		r.decide(p, first, second)
	}
}

// decide completes a pair that has its interval and its p-value.
func (r *Ranking) decide(p *Pair, first, second sample) {
	const tenfold = math.Ln10
	a, b, pass := &r.Servers[p.first], &r.Servers[p.second], math.Log1p(r.Margin().Pass)
	p.Slow = cmp.Or(slowExcess(r.Metric, a, b), slowExcess(r.Metric, b, a))
	gaps := differences(second, first, best, worst)
	closeness := verdict.Closeness{
		Margin: r.Margin(), P: verdict.Number(max(pWithin(second, first, pass), pWithin(first, second, pass))),
		Change: p.Size(), N: len(gaps), Exhausted: r.Rounds >= r.Spec.MaxPairs,
	}
	switch {
	case float64(p.P) <= r.Spec.Alpha:
		p.Outcome = verdict.Fail
	case r.Spec.Passes(closeness) && (p.Slow == nil || !p.Slow.HoldOpen()):
		p.Outcome = verdict.Pass
	case bestP(len(gaps), tenfold)*float64(r.Tests()) <= r.Spec.Alpha:
		p.Outcome, p.RoundsNeeded = verdict.Inconclusive, r.roundsNeeded(gaps)
	}
}

// roundsNeeded estimates the even number of rounds that tell two servers apart if their gaps go on as they have begun. It is 0
// if the gaps hint at no difference beyond the margin, or at one that even a gate would give up on.
func (r *Ranking) roundsNeeded(gaps []float64) int {
	e := compare.OfPairs(compare.Pairs, gaps).ByItself()
	beyond := math.Log(e.Ratio) - math.Log1p(r.Margin().Fail)
	likely := stat.LikelyPairs(beyond, stat.StandardDeviation(gaps), r.Spec.Alpha/float64(r.Tests()))
	if e.Low <= 1 || likely > verdict.DefaultMaxPairs {
		return 0
	}
	rounds := max(int(likely), SureRounds(len(r.Ranked())), r.Rounds+1)
	return rounds + rounds%2
}

// slowExcess returns nil unless s has more slow trials than other.
func slowExcess(m runrecord.Metric, s, other *Server) *SlowExcess {
	slow := pairing.CountSlow(valuesOf(m, other, s), m)
	if slow.Excess() == 0 {
		return nil
	}
	return &SlowExcess{Server: s.Name, Other: other.Name, SlowTrials: slow}
}

// sample holds the main metric of a server by round, as logarithms in which more is worse.
type sample map[int]bounds

// bounds holds the best and the worst that the server's value can be. They differ if the bench's own delays obscure it.
type bounds [2]float64

const (
	best = iota
	worst
)

func sampleOf(m runrecord.Metric, trials []*runrecord.Record) sample {
	s := sample{}
	for _, t := range trials {
		value := m.Value(t)
		if math.IsNaN(value) {
			continue
		}
		least := value
		if share := m.Obscured(t); share != nil {
			least = float64(share.Ns - share.OwnNs)
		}
		s[*t.Pair] = bounds{badness(m, least), badness(m, value)}
	}
	return s
}

func badness(m runrecord.Metric, value float64) float64 {
	log := math.Log(max(value, math.SmallestNonzeroFloat64)) // a value of 0 is a result too
	if m.HigherIsBetter() {
		return -log
	}
	return log
}

// differences returns a - b in the rounds that both have, at the given bounds and in the order of the rounds.
func differences(a, b sample, boundOfA, boundOfB int) (ds []float64) {
	for _, round := range slices.Sorted(maps.Keys(a)) {
		if ofB, ok := b[round]; ok {
			ds = append(ds, a[round][boundOfA]-ofB[boundOfB])
		}
	}
	return ds
}

// pWorse returns the p-value of "a is worse than b by more than the margin". It is valid after any round.
func pWorse(a, b sample, margin float64) float64 {
	return compare.OfPairs(compare.Pairs, differences(a, b, best, worst)).PWorse(margin)
}

// pWithin returns the p-value of "a is worse than b by less than the margin, or better".
func pWithin(a, b sample, margin float64) float64 {
	return compare.OfPairs(compare.Pairs, differences(a, b, worst, best)).PNotWorse(margin)
}

// bestP returns the least that pWorse can be after so many rounds, if a is that far beyond the margin in each.
func bestP(rounds int, distance float64) float64 {
	return compare.OfPairs(compare.Pairs, slices.Repeat([]float64{distance}, rounds)).PWorse(0)
}

// valuesOf reads m from the rounds that both servers have. Every trial counts, as in figureOf.
func valuesOf(m runrecord.Metric, base, head *Server) *pairing.Values {
	var values pairing.Values
	pairs, _ := pairing.ByNumber(slices.Concat(base.counted, head.counted), base.Name, head.Name, pairing.ArmOf)
	for _, p := range pairs {
		if p.IsWhole() && !m.MixesOrigins(p.Base, p.Head) {
			values.Add(pairing.Value{Figure: m.Value(p.Base)}, pairing.Value{Figure: m.Value(p.Head)})
		}
	}
	return &values
}
