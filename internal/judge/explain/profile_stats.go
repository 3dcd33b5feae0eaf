package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/machine/cputime"
)

// A profile counts samples, and a function's count varies between runs for two reasons: Poisson
// sampling noise, whose variance equals the count, and the changing speed of the machine, which
// scales the count. A change is significant if it is large compared with both.

// spender is the unit of comparison: one function of one process, doing one kind of work.
type spender struct {
	process string
	cputime.Spender
}

// allSpenders returns the distinct spenders in the profiles, sorted.
func allSpenders(profiles []Profile) []spender {
	var spenders []spender
	for _, p := range profiles {
		for s := range p.Costs {
			spenders = append(spenders, spender{process: p.Process, Spender: s})
		}
	}
	slices.SortFunc(spenders, func(a, b spender) int {
		return cmp.Or(
			cmp.Compare(a.process, b.process),
			cmp.Compare(a.Function, b.Function),
			cmp.Compare(a.Group, b.Group),
		)
	})
	return slices.Compact(spenders)
}

// cost is the CPU time of one spender in the profiles of one side.
type cost struct {
	cputime.Cost
	runs  []runCost // one per profile of the spender's process
	total runCost   // sum of runs
	file  string    // path of the last of these profiles
}

// runCost is the number of samples that a spender took for an amount of work.
type runCost struct {
	samples float64
	work    float64 // see Profile.Work
}

// costsOf returns the costs of the spenders, in their order.
func costsOf(spenders []spender, profiles []Profile) []cost {
	costs := make([]cost, len(spenders))
	for i, s := range spenders {
		for _, p := range profiles {
			if p.Process == s.process {
				costs[i].addRun(p, s)
			}
		}
	}
	return costs
}

// addRun adds what s spent in profile p.
func (c *cost) addRun(p Profile, s spender) {
	spent := p.Costs[s.Spender]
	if spent == nil {
		spent = &cputime.Cost{} // a run without samples counts too
	}
	run := runCost{samples: float64(spent.Samples), work: p.Work}
	c.runs = append(c.runs, run)
	c.total.samples += run.samples
	c.total.work += run.work
	c.Add(spent)
	c.file = p.File
}

// rate returns the number of samples per unit of work.
func (c *cost) rate() float64 { return c.total.samples / c.total.work }

// rateVariance returns the variance of c.rate(). relativeSD is the result of runToRunSD.
func (c *cost) rateVariance(relativeSD float64) float64 {
	rate := c.rate()
	samplingVariance := rate / c.total.work
	machineVariance := relativeSD * relativeSD * rate * rate / float64(len(c.runs))
	return samplingVariance + machineVariance
}

// compareCosts tests the change in the CPU time of s, with a two-sided z-test. The p-value is not
// yet corrected for the number of functions. relativeSD is the result of runToRunSD.
func compareCosts(s spender, base, head *cost, relativeSD float64) Function {
	const z95 = 1.96 // normal quantile for a two-sided 95 % interval

	f := Function{Process: s.process, Name: s.Function, Purpose: s.Group}
	samples := base.total.samples + head.total.samples
	if samples == 0 || base.total.work <= 0 || head.total.work <= 0 {
		f.P = 1 // nothing to compare
		return f
	}
	rateDelta := head.rate() - base.rate()
	sd := math.Sqrt(base.rateVariance(relativeSD) + head.rateVariance(relativeSD))
	z := math.Abs(rateDelta) / sd
	f.P = Number(math.Erfc(z / math.Sqrt2))

	usPerSample := float64((base.CPU + head.CPU).Microseconds()) / samples
	halfWidth := Number(z95 * sd * usPerSample)
	f.Base = Number(base.rate() * usPerSample)
	f.Head = Number(head.rate() * usPerSample)
	f.Delta = Number(rateDelta * usPerSample)
	f.Low = f.Delta - halfWidth
	f.High = f.Delta + halfWidth

	slower := head
	if base.rate() > head.rate() {
		slower = base
	}
	f.Line = slower.Line()
	f.File = slower.file
	return f
}

// runToRunSD estimates how much the speed of the machine varies between runs, as a relative
// standard deviation. It is the variation that sampling noise does not account for, pooled over all
// functions because there are too few runs to estimate it per function.
func runToRunSD(costs []cost) float64 {
	const (
		minSD     = 0.05
		defaultSD = 0.2 // typical of a busy machine
	)
	var excessVariance, squaredCounts float64
	for i := range costs {
		c := &costs[i]
		n := float64(len(c.runs))
		if n < 2 || c.total.work <= 0 {
			continue
		}
		for _, run := range c.runs {
			// The expected count comes from a mean that includes this run, hence the factors (n-1)/n.
			expected := c.total.samples * run.work / c.total.work
			residual := run.samples - expected
			samplingVariance := expected * (n - 1) / n
			excessVariance += residual*residual - samplingVariance
			squaredCounts += expected * expected * (n - 1) / n
		}
	}
	if squaredCounts == 0 {
		return defaultSD // a single run per side says nothing about variation
	}
	relativeVariance := max(0, excessVariance/squaredCounts)
	return max(minSD, math.Sqrt(relativeVariance))
}

// minDetectableCost returns the approximate CPU time, in microseconds per unit of work, from which
// a new function would be significant. For example, 16 samples of 10 ms in 1000 deliveries are
// 160 us per delivery. It returns NaN if the runs vary so much that no cost would be.
func minDetectableCost(costs []cost, relativeSD float64) Number {
	const minSamples = 16 // approximate number of samples that make a new function significant
	var samples, microseconds float64
	minWork := math.Inf(1)
	for i := range costs {
		c := &costs[i]
		samples += c.total.samples
		microseconds += float64(c.CPU.Microseconds())
		if c.total.work > 0 { // 0 if the process was profiled only on the other side
			// A new function's z cannot exceed sqrt(runs) / relativeSD, and must reach sqrt(minSamples).
			if minSamples*relativeSD*relativeSD >= float64(len(c.runs)) {
				return Number(math.NaN())
			}
			minWork = min(minWork, c.total.work)
		}
	}
	detectableMicroseconds := minSamples * microseconds / samples
	return Number(detectableMicroseconds / minWork)
}
