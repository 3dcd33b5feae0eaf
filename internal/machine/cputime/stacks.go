package cputime

import (
	"io"
	"slices"
)

// Stack is a call stack and the CPU time that was sampled in it.
type Stack struct {
	Functions []string // outermost first, with inlined functions; empty if the profile has no symbols for it
	Group     Group
	Spent
}

// ReadStacks reads the call stacks of a CPU profile. It fails if the input is not a CPU profile.
func ReadStacks(in io.Reader) ([]Stack, error) {
	samples, err := readProfile(in)
	if err != nil {
		return nil, err
	}
	stacks := make([]Stack, len(samples))
	for i, s := range samples {
		stacks[i].Spent, stacks[i].Group = s.Spent, s.group
		for _, frame := range slices.Backward(framesOf(s.stack)) {
			stacks[i].Functions = append(stacks[i].Functions, frame.Function.Name)
		}
	}
	return stacks, nil
}
