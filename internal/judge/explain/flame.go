package explain

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"

	"felix/internal/machine/cputime"
)

// Flame is the call tree of the CPU profiles of both sides, for a differential flame graph.
type Flame struct {
	Root               Frame  // its children are the processes
	Unit               string // the unit of work: "delivery" or "MB"
	BaseRuns, HeadRuns int    // number of profiled trials
}

// Frame is a function at one place in the call tree.
type Frame struct {
	Name string
	// Base and Head are the CPU time of the function and its callees, in microseconds per unit of work. Shares of a
	// profile would hide a slowdown: a saturated server uses the same time for less work.
	Base, Head float64

	// Purposes divides Base + Head.
	Purposes map[cputime.Group]float64

	variance float64 // of Head - Base, from sampling alone
	callees  map[string]*Frame
}

// Flame merges the case's CPU profiles. It returns nil if no process was profiled on both sides.
func (c *Case) Flame() (*Flame, error) {
	base := inBoth(c.baseProfiles, c.headProfiles)
	head := inBoth(c.headProfiles, c.baseProfiles)
	if len(base) == 0 {
		return nil, nil
	}
	f := &Flame{Unit: cmp.Or(c.WorkUnit, "delivery"), BaseRuns: countRuns(base), HeadRuns: countRuns(head)}
	if err := f.addSide(base, func(frame *Frame, us float64) { frame.Base += us }); err != nil {
		return nil, err
	}
	if err := f.addSide(head, func(frame *Frame, us float64) { frame.Head += us }); err != nil {
		return nil, err
	}
	return f, nil
}

// CallTree merges CPU profiles of one process that are compared with no others. Their time is in Head.
func CallTree(profiles []Profile) (*Frame, error) {
	var f Flame
	err := f.addSide(profiles, func(frame *Frame, us float64) { frame.Head += us })
	return f.Root.callee(profiles[0].Process), err
}

// inBoth returns the profiles that did some work, of the processes that also did some in others.
func inBoth(profiles, others []Profile) []Profile {
	work := workByProcess(others)
	return slices.DeleteFunc(slices.Clone(profiles), func(p Profile) bool { return p.Work <= 0 || work[p.Process] <= 0 })
}

func workByProcess(profiles []Profile) map[string]float64 {
	work := map[string]float64{}
	for _, p := range profiles {
		work[p.Process] += p.Work
	}
	return work
}

// addSide calls charge for every frame of every stack in the profiles.
func (f *Flame) addSide(profiles []Profile, charge func(frame *Frame, us float64)) error {
	work := workByProcess(profiles)
	for _, p := range profiles {
		stacks, err := readStacks(p.File)
		if err != nil {
			return fmt.Errorf("%s: %w", p.File, err)
		}
		for _, s := range stacks {
			us := float64(s.CPU.Nanoseconds()) / 1e3 / work[p.Process]
			variance := us * us / float64(max(1, s.Samples)) // the number of samples is Poisson distributed
			frame := &f.Root
			charge(frame, us)
			frame.variance += variance
			for _, name := range slices.Concat([]string{p.Process}, shortStack(s.Functions)) {
				frame = frame.callee(name)
				frame.Purposes[s.Group] += us
				charge(frame, us)
				frame.variance += variance
			}
		}
	}
	return nil
}

func readStacks(file string) ([]cputime.Stack, error) {
	in, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }() // only read
	return cputime.ReadStacks(in)
}

// shortStack merges direct recursion, and cuts the middle out of a stack that is still too deep to draw.
func shortStack(functions []string) []string {
	const outer, inner = 15, 30
	functions = slices.Compact(functions)
	if len(functions) <= outer+inner+1 {
		return functions
	}
	return slices.Concat(functions[:outer], []string{"…"}, functions[len(functions)-inner:])
}

func (f *Frame) callee(name string) *Frame {
	if f.callees == nil {
		f.callees = map[string]*Frame{}
	}
	if f.callees[name] == nil {
		f.callees[name] = &Frame{Name: name, Purposes: map[cputime.Group]float64{}}
	}
	return f.callees[name]
}

// Callees returns the functions that f calls, sorted by name.
func (f *Frame) Callees() []*Frame {
	return slices.SortedFunc(maps.Values(f.callees), func(a, b *Frame) int { return cmp.Compare(a.Name, b.Name) })
}

// Differs reports whether Head and Base are further apart than sampling explains. It guides the eye and is no test:
// of thousands of frames, a few differ by chance.
func (f *Frame) Differs() bool {
	const standardErrors = 2.5
	return math.Abs(f.Head-f.Base) > standardErrors*math.Sqrt(f.variance)
}
