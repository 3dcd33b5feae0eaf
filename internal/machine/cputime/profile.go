package cputime

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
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
	group Group
	frame *profile.Line // the one that is responsible for the time; may be nil
	Spent
}

// readProfile parses a pprof CPU profile. It fails for any other input, including other kinds of profile.
func readProfile(in io.Reader) ([]stackTime, error) {
	p, err := profile.Parse(in)
	if err != nil {
		return nil, err
	}
	return stackTimes(p)
}

func stackTimes(p *profile.Profile) ([]stackTime, error) {
	countIndex := valueIndex(p, "samples", "count")
	cpuIndex := valueIndex(p, "cpu", "nanoseconds")
	if countIndex < 0 || cpuIndex < 0 {
		return nil, errors.New("not a CPU profile")
	}
	rules := classify
	if slices.Contains(p.Comments, serverComment) {
		rules = classifyServer
	}
	var stacks []stackTime
	for _, s := range p.Sample {
		spent := Spent{Samples: s.Value[countIndex], CPU: time.Duration(s.Value[cpuIndex])}
		group, frame := rules(s.Location)
		stacks = append(stacks, stackTime{stack: s.Location, group: group, frame: frame, Spent: spent})
	}
	return stacks, nil
}

// SamplesIn returns the number of samples in a CPU profile, or 0 for any other data.
func SamplesIn(data []byte) int64 {
	p, err := profile.ParseData(data)
	if err != nil || valueIndex(p, "samples", "count") < 0 {
		return 0
	}
	return (&ServerProfile{p}).Samples()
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

// Costs breaks down the CPU profile of one process by function, so that a slowdown can be traced to
// the code that caused it.
type Costs map[Spender]*Cost

// Spender is a function together with the purpose on which it spent CPU time. For example, a
// function that both computes and allocates appears as two Spenders. Time in the runtime, in system
// calls and in standard library helpers is attributed to the calling function.
type Spender struct {
	Function string // "" if no function is responsible, as for the garbage collector
	Group    Group
}

// Cost is the CPU time that one Spender took.
type Cost struct {
	Spent
	samplesByLine map[string]int64 // keyed by "file:line"
}

// ReadCosts reads a CPU profile and sums its samples per Spender. It fails if the input is not a CPU profile.
func ReadCosts(in io.Reader) (Costs, error) {
	stacks, err := readProfile(in)
	if err != nil {
		return nil, err
	}
	costs := Costs{}
	for _, s := range stacks {
		if s.frame != nil && groupOfFrame(s.frame) == Crypto { // what has changed is the code that asks for a hash or a cipher
			s.frame = responsibleFrame(slices.DeleteFunc(framesOf(s.stack), func(f *profile.Line) bool { return groupOfFrame(f) == Crypto }))
		}
		costs.addStack(s)
	}
	return costs, nil
}

// addStack charges the time of one call stack to its Spender.
func (c Costs) addStack(s stackTime) {
	group, frame := s.group, s.frame
	if frame == nil {
		c.entry(Spender{Group: group}).Spent.add(s.Spent)
		return
	}
	cost := c.entry(Spender{Function: frame.Function.Name, Group: group})
	cost.Spent.add(s.Spent)
	if frame.Function.Filename != "" { // a program without debugging information
		cost.samplesByLine[sourceLine(frame.Function, frame.Line)] += s.Samples
	}
}

// sourceLine returns "FILE:LINE". It names a file of Felix by its import path, which is the same in every checkout.
func sourceLine(f *profile.Function, line int64) string {
	file := f.Filename
	pkg, _ := splitFuncName(f.Name)
	if folder, ours := strings.CutPrefix(pkg, "felix/"); ours && strings.HasSuffix(path.Dir(file), "/"+folder) {
		file = path.Join(pkg, path.Base(file))
	}
	return fmt.Sprintf("%s:%d", file, line)
}

// entry returns the cost of spender, which it creates if necessary.
func (c Costs) entry(spender Spender) *Cost {
	if c[spender] == nil {
		c[spender] = &Cost{samplesByLine: map[string]int64{}}
	}
	return c[spender]
}

// Add adds other, typically the cost of the same Spender in another run, to c.
func (c *Cost) Add(other *Cost) {
	c.Spent.add(other.Spent)
	if c.samplesByLine == nil { // c may be a Cost{}
		c.samplesByLine = map[string]int64{}
	}
	for line, samples := range other.samplesByLine {
		c.samplesByLine[line] += samples
	}
}

// Line returns the source line with the most samples, such as "felix/broker/stream.go:59",
// or "" if the profile has none.
func (c *Cost) Line() string {
	var best string
	var maxSamples int64
	for line, samples := range c.samplesByLine {
		winsTie := samples == maxSamples && line < best // makes the result independent of map order
		if samples > maxSamples || winsTie {
			best = line
			maxSamples = samples
		}
	}
	return best
}
