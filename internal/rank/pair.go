package rank

import (
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/enum"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/verdict"
)

// Pair compares two servers, of which the first has the better figure.
type Pair struct {
	First   string  `json:"first"`
	Second  string  `json:"second"`
	Ratio   Ratio   `json:"ratio"` // second/first
	Finding Finding `json:"finding"`
	// P is the p-value of "the second is worse by more than the margin", corrected for all pairs. A ranking by capacity has none.
	P verdict.Number `json:"p"`

	first, second int // in Ranking.Servers
}

// Finding is what the data show of a Pair.
type Finding uint8

const (
	TooFew    Finding = iota // no values of so few trials could have shown a difference
	Undecided                // neither of the next two is shown
	Alike                    // they differ by less than the pass margin
	Apart                    // the second is worse by more than the fail margin
)

var findingTexts = enum.Names[Finding]{"too few trials", "undecided", "alike", "apart"}

func (f Finding) String() string { return findingTexts.Name(f) }

// MarshalText implements encoding.TextMarshaler.
func (f Finding) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

func (p Pair) isOpen() bool { return p.Finding == TooFew || p.Finding == Undecided }

// Looks returns the numbers of rounds, without the warm-up, after which a ranking of so many servers may end. They belong in
// Spec.Looks. The first is enough to tell servers apart, and both are even, since the rounds come in two opposite orders.
func Looks(servers int) []int {
	const looks, usualLast = 2, 10
	first := stat.FewestPairs
	for leastP(first, first, first)*float64(testsOf(servers)) > verdict.DefaultAlpha/looks {
		first += 2
	}
	return []int{first, max(usualLast, first+2)}
}

// testsOf counts both directions of every pair, because the data have chosen which server is the first.
func testsOf(servers int) int { return servers * (servers - 1) }

// margin returns the margins of the main metric.
func (r *Ranking) margin() verdict.Margin {
	if own, ok := r.spec.Margins[r.Metric]; ok {
		return own
	}
	return verdict.Margin{Fail: r.spec.FailMargin, Pass: r.spec.PassMargin}
}

// level is the significance level of one look. A session that its budget or its user ends between two looks uses that of the
// next one, which it never reaches.
func (r *Ranking) level() float64 { return r.spec.Alpha / float64(len(r.spec.Looks)) }

// listPairs fills r.Pairs, with nothing found yet.
func (r *Ranking) listPairs() {
	ranked := r.ranked()
	for i := range ranked {
		for k := i + 1; k < len(ranked); k++ {
			r.Pairs = append(r.Pairs, Pair{First: ranked[i].Name, Second: ranked[k].Name, first: i, second: k, P: unknown})
		}
	}
}

// comparePairs tests every two servers that are Ranked, and sets their ratios to the first.
func (r *Ranking) comparePairs() {
	r.listPairs()
	fail, pass := math.Log1p(r.margin().Fail), math.Log1p(r.margin().Pass)
	var samples []sample
	for _, s := range r.ranked() {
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
		first, second := samples[p.first], samples[p.second]
		p.P, p.Ratio = verdict.Number(corrected[2*i]), ratioOf(r.Metric, r.Servers[p.second].counted, r.Servers[p.first].counted)
		switch {
		case corrected[2*i] <= r.level():
			p.Finding = Apart
		case max(pWithin(second, first, pass), pWithin(first, second, pass)) <= r.level():
			p.Finding = Alike
		case leastP(len(first), len(second), len(differences(second, first, best, worst)))*float64(len(raw)) <= r.level():
			p.Finding = Undecided
		}
		if p.first == 0 {
			r.Servers[p.second].Ratio = p.Ratio
		}
	}
	if len(samples) > 0 {
		r.Servers[0].Ratio.Estimate = 1
	}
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

func (s sample) values(bound int, shift float64) (values []float64) {
	for _, b := range s {
		values = append(values, b[bound]+shift)
	}
	slices.Sort(values)
	return values
}

// differences returns a - b in the rounds that both have, at the given bounds.
func differences(a, b sample, boundOfA, boundOfB int) (ds []float64) {
	for round, ofA := range a {
		if ofB, ok := b[round]; ok {
			ds = append(ds, ofA[boundOfA]-ofB[boundOfB])
		}
	}
	slices.Sort(ds)
	return ds
}

// pWorse returns the p-value of "a is worse than b by more than the margin". Either of two tests may show it, and each gets
// half of the level. The paired one sees through a machine that changes between rounds. The other needs fewer rounds, and
// what the trials of a round have in common only makes it more cautious.
func pWorse(a, b sample, margin float64) float64 {
	paired := stat.SignedRank(differences(a, b, best, worst), margin).Greater
	unpaired := stat.MannWhitney(a.values(best, 0), b.values(worst, margin)).Greater
	return eitherP(paired, unpaired)
}

func eitherP(paired, unpaired float64) float64 { return min(1, 2*paired, 2*unpaired) }

// pWithin returns the p-value of "a is worse than b by less than the margin, or better".
func pWithin(a, b sample, margin float64) float64 {
	return stat.SignedRank(differences(a, b, worst, best), margin).Less
}

// leastP returns the least that pWorse can be, for samples of these sizes with so many rounds in common.
func leastP(inA, inB, inBoth int) float64 {
	rising := make([]float64, inA+inB)
	for i := range rising {
		rising[i] = float64(i + 1)
	}
	return eitherP(stat.SignedRank(rising[:inBoth], 0).Greater, stat.MannWhitney(rising[inB:], rising[:inB]).Greater)
}

// ratioOf estimates m in the trials of a, divided by m in those of b, from the rounds that both have.
func ratioOf(m runrecord.Metric, a, b []*runrecord.Record) Ratio {
	var pairs stat.Pairs
	for _, ofA := range a {
		if i := slices.IndexFunc(b, func(t *runrecord.Record) bool { return *t.Pair == *ofA.Pair }); i >= 0 {
			pairs.AddPositive(m.Value(b[i]), m.Value(ofA))
		}
	}
	ratio, interval, _ := stat.PairedRatio(pairs.LogRatios(), cells.Confidence)
	return Ratio{Estimate: verdict.Number(ratio), Interval: intervalOf(interval)}
}
