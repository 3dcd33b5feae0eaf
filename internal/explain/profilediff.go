package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/cputime"
	"felix/internal/stat"
)

// Code lists the functions whose CPU time differs between the CPU profiles of two versions, base and head. Times are in
// microseconds per unit of work: per delivered message, or per MB in a throughput benchmark.
type Code struct {
	BaseRuns  int        `json:"base_runs"` // number of profiled runs of base
	HeadRuns  int        `json:"head_runs"` // number of profiled runs of head
	Functions []Function `json:"functions"` // statistically significant changes, largest first
	// Detectable is the approximate minimum CPU time at which a new function would be detected.
	Detectable Number `json:"detectable"`
	// Unprofiled names the processes that lack a profile, such as a third-party server.
	Unprofiled []string `json:"unprofiled,omitempty"`
}

// Function is a function whose CPU time changed.
type Function struct {
	Process string        `json:"process"`
	Name    string        `json:"function"` // "" for the runtime's own work, such as collecting garbage
	Purpose cputime.Group `json:"purpose"`  // kind of work, such as copying or scheduling
	Line    string        `json:"line"`     // the source line that took the most time
	Base    Number        `json:"base"`
	Head    Number        `json:"head"`
	Delta   Number        `json:"delta"` // Head - Base
	Low     Number        `json:"low"`   // Low and High bound the 95 % confidence interval of Delta
	High    Number        `json:"high"`
	P       Number        `json:"p"` // p-value, corrected for the number of functions tested
	// Counterpart names the function that the cost moved from or to. It is empty if the cost is new or has disappeared.
	Counterpart string `json:"other"`

	file string // path of the last profile of the side on which the function took more time
}

// Profile is the CPU profile of one process in one run.
type Profile struct {
	Process string
	File    string  // path of the profile
	Work    float64 // messages delivered in the run, or MB in a throughput benchmark
	Costs   cputime.Costs
}

// compareProfiles finds the functions whose CPU time changed significantly. It returns nil if a side has no profiles.
func compareProfiles(base, head []Profile) *Code {
	c := &Code{BaseRuns: countRuns(base), HeadRuns: countRuns(head)}
	if c.BaseRuns == 0 || c.HeadRuns == 0 {
		return nil
	}
	spenders := allSpenders(slices.Concat(base, head))
	baseCosts, headCosts := costsOf(spenders, base), costsOf(spenders, head)
	allCosts := slices.Concat(baseCosts, headCosts)
	relativeSD := runToRunSD(allCosts)
	functions, pValues := make([]Function, len(spenders)), make([]float64, len(spenders))
	for i, s := range spenders {
		functions[i], pValues[i] = compareCosts(&baseCosts[i], &headCosts[i], relativeSD)
		functions[i].Process, functions[i].Name, functions[i].Purpose = s.process, s.Function, s.Group
	}
	for i, p := range stat.Holm(pValues) { // corrected for the number of tests
		if p <= alphaDetail {
			functions[i].P = Number(p)
			c.Functions = append(c.Functions, functions[i])
		}
	}
	slices.SortStableFunc(c.Functions, func(x, y Function) int {
		return cmp.Compare(math.Abs(float64(y.Delta)), math.Abs(float64(x.Delta)))
	})
	c.linkCounterparts()
	c.Detectable = detectable(allCosts)
	return c
}

// unprofiled returns the processes that lack a profile on either side.
func (t *Trials) unprofiled() (names []string) {
	if len(t.Head) == 0 {
		return nil
	}
	for _, process := range t.Head[0].Processes {
		isOfProcess := func(p Profile) bool { return p.Process == process.Name }
		if !slices.ContainsFunc(t.BaseProfiles, isOfProcess) || !slices.ContainsFunc(t.HeadProfiles, isOfProcess) {
			names = append(names, process.Name)
		}
	}
	return names
}

// countRuns returns how many runs the profiles come from. Each run has one profile per process.
func countRuns(profiles []Profile) int {
	perProcess := map[string]int{}
	maxCount := 0
	for _, p := range profiles {
		perProcess[p.Process]++
		maxCount = max(maxCount, perProcess[p.Process])
	}
	return maxCount
}

// spender is the unit of comparison: one function of one process, doing one kind of work.
type spender struct {
	process string
	cputime.Spender
}

// allSpenders returns the distinct spenders in the profiles, sorted.
func allSpenders(profiles []Profile) []spender {
	var out []spender
	for _, p := range profiles {
		for s := range p.Costs {
			out = append(out, spender{p.Process, s})
		}
	}
	slices.SortFunc(out, func(x, y spender) int {
		return cmp.Or(cmp.Compare(x.process, y.process), cmp.Compare(x.Function, y.Function), cmp.Compare(x.Group, y.Group))
	})
	return slices.Compact(out)
}

// cost is the CPU time of one spender in the profiles of one side.
type cost struct {
	cputime.Cost
	samples, work []float64 // one element per profile of the spender's process
	file          string    // path of the last such profile
}

// costsOf returns the costs of the spenders, in their order.
func costsOf(spenders []spender, profiles []Profile) []cost {
	out := make([]cost, len(spenders))
	for i, s := range spenders {
		c := &out[i]
		for _, p := range profiles {
			if p.Process != s.process {
				continue
			}
			inProfile := cmp.Or(p.Costs[s.Spender], &cputime.Cost{}) // zero if the spender is not in this profile
			c.samples, c.work = append(c.samples, float64(inProfile.Samples)), append(c.work, p.Work)
			c.Add(inProfile)
			c.file = p.File
		}
	}
	return out
}

func (c *cost) sums() (samples, work float64) {
	for i := range c.samples {
		samples += c.samples[i]
		work += c.work[i]
	}
	return samples, work
}

// runToRunSD estimates how much CPU times vary between runs, as a relative standard deviation.
//
// A function's sample count varies for two reasons: Poisson sampling noise, and the changing speed of the machine. The
// result covers only the second. It is pooled over all functions, because there are too few runs to estimate it per
// function.
func runToRunSD(costs []cost) float64 {
	const (
		minSD     = 0.05
		defaultSD = 0.2 // typical of a busy machine
	)
	excess, squares := 0.0, 0.0
	for i := range costs {
		c := &costs[i]
		samples, work := c.sums()
		n := float64(len(c.samples))
		if n < 2 || work <= 0 {
			continue
		}
		for k := range c.samples {
			// The expected count comes from a mean that includes this run, hence the factors (n-1)/n.
			expected := samples * c.work[k] / work
			residual := c.samples[k] - expected
			poissonVariance := expected * (n - 1) / n
			excess += residual*residual - poissonVariance
			squares += expected * expected * (n - 1) / n
		}
	}
	if squares == 0 {
		return defaultSD // a single run per side says nothing about variation
	}
	return max(minSD, math.Sqrt(max(0, excess/squares)))
}

// compareCosts compares one spender's CPU time on both sides, and returns the change with its two-sided p-value. relativeSD
// is the result of runToRunSD.
func compareCosts(base, head *cost, relativeSD float64) (f Function, p float64) {
	baseSamples, baseWork := base.sums()
	headSamples, headWork := head.sums()
	samples := baseSamples + headSamples
	if samples == 0 || baseWork <= 0 || headWork <= 0 {
		return f, 1
	}
	usPerSample := float64((base.CPU + head.CPU).Microseconds()) / samples
	baseRate, headRate := baseSamples/baseWork, headSamples/headWork // samples per unit of work
	baseVariance := variance(baseRate, baseWork, len(base.samples), relativeSD)
	headVariance := variance(headRate, headWork, len(head.samples), relativeSD)
	sd := math.Sqrt(baseVariance + headVariance)
	f.Base, f.Head = Number(baseRate*usPerSample), Number(headRate*usPerSample)
	f.Delta = Number((headRate - baseRate) * usPerSample)
	const z95 = 1.96 // normal quantile for a two-sided 95 % interval
	halfWidth := Number(z95 * sd * usPerSample)
	f.Low, f.High = f.Delta-halfWidth, f.Delta+halfWidth
	f.Line, f.file = head.Line(), head.file
	if baseRate > headRate {
		f.Line, f.file = base.Line(), base.file
	}
	return f, math.Erfc(math.Abs(headRate-baseRate) / sd / math.Sqrt2)
}

// variance returns the variance of a sample rate measured over n runs: Poisson noise plus run-to-run variation.
func variance(rate, work float64, n int, relativeSD float64) float64 {
	return rate/work + relativeSD*relativeSD*rate*rate/float64(n)
}

// detectable returns the value for Code.Detectable.
func detectable(costs []cost) Number {
	const minSamples = 16 // approximate number of samples that make a new function significant
	samples, microseconds, minWork := 0.0, 0.0, math.Inf(1)
	for i := range costs {
		n, work := costs[i].sums()
		samples += n
		microseconds += float64(costs[i].CPU.Microseconds())
		if work > 0 { // 0 if the process was profiled only on the other side
			minWork = min(minWork, work)
		}
	}
	return Number(minSamples * microseconds / samples / minWork)
}

// linkCounterparts finds costs that moved between two functions of a process: one function grows by about as much as the
// other shrinks. c.Functions must be sorted by size of change, largest first.
func (c *Code) linkCounterparts() {
	const minSizeRatio = 0.7 // of the smaller change to the larger
	for i := range c.Functions {
		f := &c.Functions[i]
		for k := i + 1; k < len(c.Functions); k++ {
			g := &c.Functions[k]
			opposite := float64(f.Delta)*float64(g.Delta) < 0
			similar := math.Abs(float64(g.Delta)) > minSizeRatio*math.Abs(float64(f.Delta))
			unlinked := f.Counterpart == "" && g.Counterpart == ""
			if f.Process == g.Process && opposite && similar && unlinked {
				f.Counterpart, g.Counterpart = g.label(), f.label()
			}
		}
	}
}
