package rank

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"felix/internal/judge/estimate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// Pair compares two servers, of which the first has the better figure.
type Pair struct {
	First   string             `json:"first"`
	Second  string             `json:"second"`
	Ratio   Ratio              `json:"ratio"` // second/first
	Finding verdict.Separation `json:"finding"`
	// P is the p-value of "the second is worse by more than the margin", corrected for all pairs. A ranking by capacity has none.
	P verdict.Number `json:"p"`
	// Slow is set if one of the two has more slow trials than the other.
	Slow *SlowExcess `json:"slow,omitempty"`
	// RoundsNeeded is set if the two seem to differ, but the rounds were too few to prove it. So many are likely to do.
	RoundsNeeded int `json:"rounds_needed,omitempty"`

	first, second int // in Ranking.Servers
}

// SlowExcess counts slow trials with Server as head, and Other as base.
type SlowExcess struct {
	Server string `json:"server"`
	Other  string `json:"other"`
	verdict.SlowTrials
}

// IsOpen reports whether the data show neither a difference nor that there is none.
func (p Pair) IsOpen() bool { return p.Finding == verdict.TooFew || p.Finding == verdict.Undecided }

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
			r.Pairs = append(r.Pairs, Pair{First: ranked[i].Name, Second: ranked[k].Name, first: i, second: k, P: unknown, Finding: verdict.TooFew})
		}
	}
}

// comparePairs tests every two servers that are Ranked, and sets their ratios to the first.
func (r *Ranking) comparePairs() {
	r.listPairs()
	fail := math.Log1p(r.Margin().Fail)
	var samples []sample
	for _, s := range r.Ranked() {
		samples = append(samples, sampleOf(r.Metric, s.counted))
	}
	var raw []float64
	for _, p := range r.Pairs {
		first, second := samples[p.first], samples[p.second]
		raw = append(raw, pWorse(second, first, fail), pWorse(first, second, fail))
	}
	corrected := stat.Holm(raw)
	for i := range r.Pairs {
		p := &r.Pairs[i]
		p.P = verdict.Number(corrected[2*i])
		r.decide(p, samples[p.first], samples[p.second])
		if p.first == 0 {
			r.Servers[p.second].Ratio = p.Ratio
		}
	}
	if len(r.Ranked()) > 0 {
		r.Servers[0].Ratio.Estimate = 1
	}
}

// decide completes a pair that has its p-value. Two servers are alike if each would pass a gate against the other.
func (r *Ranking) decide(p *Pair, first, second sample) {
	const tenfold = math.Ln10
	a, b := &r.Servers[p.first], &r.Servers[p.second]
	e, pass := valuesOf(r.Metric, a, b).Estimate(), math.Log1p(r.Margin().Pass)
	p.Ratio = Ratio{verdict.Number(e.Ratio), intervalOf(e.Bounds())}
	p.Slow = cmp.Or(slowExcess(r.Metric, a, b), slowExcess(r.Metric, b, a))
	gaps := differences(second, first, best, worst)
	closeness := verdict.Closeness{
		Margin: r.Margin(), P: verdict.Number(max(pWithin(second, first, pass), pWithin(first, second, pass))),
		Change: estimate.OfPairs(estimate.Pairs, differences(second, first, worst, worst)).Size(), N: len(gaps), Exhausted: r.Rounds >= r.Spec.MaxPairs,
	}
	switch {
	case float64(p.P) <= r.Spec.Alpha:
		p.Finding = verdict.Apart
	case r.Spec.Passes(closeness) && (p.Slow == nil || !p.Slow.HoldOpen()):
		p.Finding = verdict.Alike
	case bestP(len(gaps), tenfold)*float64(r.Tests()) <= r.Spec.Alpha:
		p.Finding, p.RoundsNeeded = verdict.Undecided, r.roundsNeeded(gaps)
	}
}

// roundsNeeded estimates the even number of rounds that tell two servers apart if their gaps go on as they have begun. It is 0
// if the gaps hint at no difference beyond the margin, or at one that even a gate would give up on.
func (r *Ranking) roundsNeeded(gaps []float64) int {
	e := estimate.OfPairs(estimate.Pairs, gaps)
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
	slow := verdict.CountSlow(valuesOf(m, other, s), m)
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
	return stat.NewSequence(differences(a, b, best, worst)).FarAbove(margin)
}

// pWithin returns the p-value of "a is worse than b by less than the margin, or better".
func pWithin(a, b sample, margin float64) float64 {
	return stat.NewSequence(differences(a, b, worst, best)).Below(margin)
}

// bestP returns the least that pWorse can be after so many rounds, if a is that far beyond the margin in each.
func bestP(rounds int, distance float64) float64 {
	return stat.NewSequence(slices.Repeat([]float64{distance}, rounds)).FarAbove(0)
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
