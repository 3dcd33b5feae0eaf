package effect

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
)

// minDependence is the ratio between the two effects of a Dependence below which it is not worth naming. On a quiet machine,
// nearly every effect depends significantly on every factor.
const minDependence = 1.1

// Dependence says that an effect differs between two levels of another factor. Statistics calls that an interaction.
type Dependence struct {
	Factor string
	Levels [2]string
	Ratios [2]compare.Cell // the effect at each of the Levels

	p float64
}

// Size is the distance between the two effects, on a logarithmic scale.
func (d *Dependence) Size() float64 { return math.Abs(math.Log(d.Ratios[1].Ratio / d.Ratios[0].Ratio)) }

// dependenceAcross tests whether an effect differs between the two levels of a step of another factor. logsOf has the
// effect's log ratios for the cases of that step, and risk is that of the ratio of a single case.
//
// Both levels get the same number of pairs from each match. Otherwise a third factor that changes the effect would be
// mixed into them in different shares, wherever the grid has holes or trials are invalid, and pass for this one.
func dependenceAcross(s step, logsOf map[*bycase.MeasuredCase][]float64, risk float64) Dependence {
	var from, to []float64
	for _, m := range s.matches {
		n := min(len(logsOf[m.base]), len(logsOf[m.head]))
		from, to = append(from, logsOf[m.base][:n]...), append(to, logsOf[m.head][:n]...)
	}
	ratio := func(logs []float64) compare.Cell {
		return compare.OfPairs(compare.Rounds, logs).At(compare.Level{Risk: risk})
	}
	return Dependence{
		Factor: s.factor, Levels: [2]string{s.from, s.to}, Ratios: [2]compare.Cell{ratio(from), ratio(to)},
		p: compare.OfValues(from, to).TwoSided,
	}
}

// keepClearDependences reduces the candidates to those that are large enough, and significant with Holm's correction for all
// of the session. An effect keeps its largest one on each factor, and the largest of these first.
func (fs Figures) keepClearDependences() {
	effects := fs.effects()
	var ps []float64
	for _, e := range effects {
		for _, d := range e.DependsOn {
			ps = append(ps, d.p)
		}
	}
	corrected := stat.Holm(ps)
	for _, e := range effects {
		candidates := e.DependsOn
		for i := range candidates {
			candidates[i].p, corrected = corrected[0], corrected[1:]
		}
		slices.SortStableFunc(candidates, func(a, b Dependence) int { return cmp.Compare(b.Size(), a.Size()) })
		e.DependsOn = nil
		for _, d := range candidates {
			named := slices.ContainsFunc(e.DependsOn, func(kept Dependence) bool { return kept.Factor == d.Factor })
			if !named && d.p <= compare.Alpha && d.Size() >= math.Log(minDependence) {
				e.DependsOn = append(e.DependsOn, d)
			}
		}
	}
}
