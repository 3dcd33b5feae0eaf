package cputime

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/google/pprof/profile"
)

// Suffix is the file name suffix of CPU profiles. The rest of the name identifies the process,
// as in "broker.cpu.pprof".
const Suffix = ".cpu.pprof"

// Spent is an amount of CPU time, and the number of samples on which it is based.
type Spent struct {
	Samples int64
	CPU     time.Duration
}

func (s *Spent) add(more Spent) {
	s.Samples += more.Samples
	s.CPU += more.CPU
}

// stackTime is the CPU time that a profile attributes to one call stack.
type stackTime struct {
	stack []*profile.Location // innermost first
	Spent
}

// readProfile parses a pprof CPU profile. It fails for any other input, including other kinds of profile.
func readProfile(in io.Reader) ([]stackTime, error) {
	p, err := profile.Parse(in)
	if err != nil {
		return nil, err
	}
	countIndex := valueIndex(p, "samples", "count")
	cpuIndex := valueIndex(p, "cpu", "nanoseconds")
	if countIndex < 0 || cpuIndex < 0 {
		return nil, errors.New("not a CPU profile")
	}
	var stacks []stackTime
	for _, s := range p.Sample {
		spent := Spent{Samples: s.Value[countIndex], CPU: time.Duration(s.Value[cpuIndex])}
		stacks = append(stacks, stackTime{stack: s.Location, Spent: spent})
	}
	return stacks, nil
}

// valueIndex returns the index in Sample.Value of the value with this type and unit, or -1 if the
// profile has no such value.
func valueIndex(p *profile.Profile, valueType, unit string) int {
	for i, t := range slices.Backward(p.SampleType) {
		if t.Type == valueType && t.Unit == unit {
			return i
		}
	}
	return -1
}
