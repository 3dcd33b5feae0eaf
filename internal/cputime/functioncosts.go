package cputime

import (
	"fmt"
	"io"
)

// Costs breaks down the CPU profile of one process by function, so that a slowdown can be traced to the code that caused it.
type Costs map[Spender]*Cost

// Spender is a function together with a purpose (Group) on which it spent CPU time. For example, a function that both
// computes and allocates appears as two Spenders. Time in the runtime, in system calls and in standard library helpers is
// attributed to the calling function.
type Spender struct {
	Function string // "" if no function is responsible, as for the garbage collector
	Group    Group
}

// Cost is the CPU time that one Spender took.
type Cost struct {
	Spent
	lines map[string]int64 // number of samples per "file:line"
}

// ReadCosts reads a CPU profile and sums its samples per Spender. It fails if the input is not a CPU profile.
func ReadCosts(in io.Reader) (Costs, error) {
	stacks, err := readProfile(in)
	if err != nil {
		return nil, err
	}
	costs := Costs{}
	for _, s := range stacks {
		group, frame := classify(s.stack)
		spender := Spender{Group: group}
		if frame != nil {
			spender.Function = frame.Function.Name
		}
		c := costs[spender]
		if c == nil {
			c = &Cost{lines: map[string]int64{}}
			costs[spender] = c
		}
		c.Spent.add(s.Spent)
		if frame != nil {
			c.lines[fmt.Sprintf("%s:%d", frame.Function.Filename, frame.Line)] += s.Samples
		}
	}
	return costs, nil
}

// Add adds other, typically the cost of the same Spender in another run, to c.
func (c *Cost) Add(other *Cost) {
	c.Spent.add(other.Spent)
	if c.lines == nil { // c may be a Cost{}
		c.lines = map[string]int64{}
	}
	for line, samples := range other.lines {
		c.lines[line] += samples
	}
}

// Line returns the source line with the most samples, such as "felix/broker/stream.go:59", or "" if the profile has none.
func (c *Cost) Line() string {
	best, maxSamples := "", int64(0)
	for line, samples := range c.lines {
		winsTie := samples == maxSamples && line < best // makes the result independent of map order
		if samples > maxSamples || winsTie {
			best, maxSamples = line, samples
		}
	}
	return best
}
