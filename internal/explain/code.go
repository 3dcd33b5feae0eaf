package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/cputime"
	"felix/internal/stat"
)

// Code says which functions took more or less CPU time. Times are in us a delivery, or us a MB in a throughput case.
type Code struct {
	BaseRuns  int        `json:"base_runs"` // profiled trials
	HeadRuns  int        `json:"head_runs"`
	Functions []Function `json:"functions"` // that certainly changed, the largest change first
	// Detectable is the smallest change of a function that is usually found.
	Detectable Number `json:"detectable"`
	// Unprofiled are the processes about whose functions nothing is known, such as the server of another project.
	Unprofiled []string `json:"unprofiled,omitempty"`
}

// Function is a function whose CPU time changed.
type Function struct {
	Process string        `json:"process"`
	Name    string        `json:"function"` // "" for the runtime's own work, such as collecting garbage
	Purpose cputime.Group `json:"purpose"`
	Line    string        `json:"line"` // that took most of the time
	Base    Number        `json:"base"`
	Head    Number        `json:"head"`
	Delta   Number        `json:"delta"`
	Low     Number        `json:"low"` // 95 % interval of Delta
	High    Number        `json:"high"`
	P       Number        `json:"p"` // corrected for all functions
	// Counterpart is the function from which, or to which, the cost has moved; "" if the cost is new or gone.
	Counterpart string `json:"other"`

	file string // the last profile of the side in which the function took more time
}

// Profile is the CPU profile of one process in one trial.
type Profile struct {
	Process string
	File    string  // where it lies
	Work    float64 // what the trial delivered: messages, or MB in a throughput case
	Costs   cputime.Costs
}

// code compares the profiles of both sides. It returns nil if a side has none.
func code(base, head []Profile) *Code {
	c := &Code{BaseRuns: runs(base), HeadRuns: runs(head)}
	if c.BaseRuns == 0 || c.HeadRuns == 0 {
		return nil
	}
	spenders := allSpenders(slices.Concat(base, head))
	baseCosts, headCosts := costsOf(spenders, base), costsOf(spenders, head)
	both := slices.Concat(baseCosts, headCosts)
	spread := variation(both)
	all, ps := make([]Function, len(spenders)), make([]float64, len(spenders))
	for i, s := range spenders {
		all[i], ps[i] = difference(&baseCosts[i], &headCosts[i], spread)
		all[i].Process, all[i].Name, all[i].Purpose = s.process, s.Function, s.Group
	}
	for i, p := range stat.Holm(ps) { // corrected for the number of tests
		if p <= alphaDetail {
			all[i].P = Number(p)
			c.Functions = append(c.Functions, all[i])
		}
	}
	slices.SortStableFunc(c.Functions, func(x, y Function) int {
		return cmp.Compare(math.Abs(float64(y.Delta)), math.Abs(float64(x.Delta)))
	})
	c.link()
	c.Detectable = detectable(both)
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

// runs returns how many trials the profiles come from. Each trial has one profile of each process.
func runs(profiles []Profile) int {
	n := map[string]int{}
	most := 0
	for _, p := range profiles {
		n[p.Process]++
		most = max(most, n[p.Process])
	}
	return most
}

// spender is a function of one process, with one of the purposes on which it spent CPU time.
type spender struct {
	process string
	cputime.Spender
}

// allSpenders returns every spender that any of the profiles has, each once.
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

// cost is what one spender took in the profiles of one side.
type cost struct {
	cputime.Cost
	samples, work []float64 // by profile of its process
	file          string    // the last of these profiles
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
			one := cmp.Or(p.Costs[s.Spender], &cputime.Cost{}) // 0 if the profile does not have it
			c.samples, c.work = append(c.samples, float64(one.Samples)), append(c.work, p.Work)
			c.Add(one)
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

// variation estimates how much CPU times vary from run to run, as a relative standard deviation. The samples of a function
// vary like a Poisson number, and also with the speed of the machine. Only the second part is returned. It is estimated from
// all functions together, because each alone has too few runs.
func variation(costs []cost) float64 {
	const least = 0.05
	excess, squares := 0.0, 0.0
	for i := range costs {
		c := &costs[i]
		samples, work := c.sums()
		n := float64(len(c.samples))
		if n < 2 || work <= 0 {
			continue
		}
		for k := range c.samples {
			expected := samples * c.work[k] / work // by a mean that includes this run, hence (n-1)/n
			poisson := expected * (n - 1) / n
			excess += (c.samples[k]-expected)*(c.samples[k]-expected) - poisson
			squares += expected * expected * (n - 1) / n
		}
	}
	if squares == 0 {
		return 0.2 // a single run on each side tells nothing; runs on a busy machine vary like this
	}
	return max(least, math.Sqrt(max(0, excess/squares)))
}

// difference compares one function on both sides, and returns its p-value. spread is the variation from run to run.
func difference(base, head *cost, spread float64) (f Function, p float64) {
	baseSamples, baseWork := base.sums()
	headSamples, headWork := head.sums()
	samples := baseSamples + headSamples
	if samples == 0 || baseWork <= 0 || headWork <= 0 {
		return f, 1
	}
	usPerSample := float64((base.CPU + head.CPU).Microseconds()) / samples
	baseRate, headRate := baseSamples/baseWork, headSamples/headWork // samples a delivery
	baseVariance := variance(baseRate, baseWork, len(base.samples), spread)
	sd := math.Sqrt(baseVariance + variance(headRate, headWork, len(head.samples), spread))
	f.Base, f.Head = Number(baseRate*usPerSample), Number(headRate*usPerSample)
	f.Delta = Number((headRate - baseRate) * usPerSample)
	f.Low, f.High = f.Delta-Number(1.96*sd*usPerSample), f.Delta+Number(1.96*sd*usPerSample)
	f.Line, f.file = head.Line(), head.file
	if baseRate > headRate {
		f.Line, f.file = base.Line(), base.file
	}
	return f, math.Erfc(math.Abs(headRate-baseRate) / sd / math.Sqrt2)
}

// variance returns the variance of a rate of samples: that of a Poisson number, and that between n runs.
func variance(rate, work float64, n int, spread float64) float64 {
	return rate/work + spread*spread*rate*rate/float64(n)
}

// detectable returns the CPU time from which on a new function is found. A certain one needs about 16 samples.
func detectable(costs []cost) Number {
	const needed = 16
	samples, us, leastWork := 0.0, 0.0, math.Inf(1)
	for i := range costs {
		n, work := costs[i].sums()
		samples += n
		us += float64(costs[i].CPU.Microseconds())
		if work > 0 { // 0 if the process was profiled only on the other side
			leastWork = min(leastWork, work)
		}
	}
	return Number(needed * us / samples / leastWork)
}

// link finds costs that have moved from one function of a process to another: one grows by about as much as the other
// shrinks.
func (c *Code) link() {
	for i := range c.Functions {
		f := &c.Functions[i]
		for k := i + 1; k < len(c.Functions); k++ {
			g := &c.Functions[k] // its change is not larger, because the largest come first
			opposite := float64(f.Delta)*float64(g.Delta) < 0
			similar := math.Abs(float64(g.Delta)) > 0.7*math.Abs(float64(f.Delta))
			if f.Process == g.Process && opposite && similar && f.Counterpart == "" && g.Counterpart == "" {
				f.Counterpart, g.Counterpart = g.label(), f.label()
			}
		}
	}
}
