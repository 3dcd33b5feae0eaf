package cputime

import (
	"errors"
	"io"
	"time"

	"github.com/google/pprof/profile"
)

// Suffix is the file name suffix of CPU profiles. The rest of the name identifies the process, as in "broker.cpu.pprof".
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
	countIndex, cpuIndex := -1, -1 // indexes into Sample.Value
	for i, t := range p.SampleType {
		switch {
		case t.Type == "samples" && t.Unit == "count":
			countIndex = i
		case t.Type == "cpu" && t.Unit == "nanoseconds":
			cpuIndex = i
		}
	}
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
