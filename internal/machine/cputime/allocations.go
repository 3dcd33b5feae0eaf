package cputime

import (
	"errors"
	"io"
	"math"
	"slices"

	"github.com/google/pprof/profile"
)

// Allocations is a heap profile, by the function that has allocated. A call of the standard library counts for its caller.
type Allocations struct {
	Allocated map[string]*Site // in the whole life of the process
	Live      map[string]*Site // at the end
}

// Site is the memory that one function has allocated.
type Site struct {
	Bytes float64
	Line  string // the source line with most of them

	Objects, Samples int64 // only in Allocated

	byLine map[string]float64
}

// ReadAllocations reads a heap profile of Go. It leaves out what the profilers have allocated.
func ReadAllocations(in io.Reader) (*Allocations, error) {
	p, err := profile.Parse(in)
	if err != nil {
		return nil, err
	}
	if !isHeap(p) {
		return nil, errors.New("not a heap profile")
	}
	a := newAllocations()
	a.add(p)
	return a, nil
}

func newAllocations() *Allocations {
	return &Allocations{Allocated: map[string]*Site{}, Live: map[string]*Site{}}
}

func isHeap(p *profile.Profile) bool {
	return valueIndex(p, "alloc_space", "bytes") >= 0 && valueIndex(p, "inuse_space", "bytes") >= 0
}

func (a *Allocations) add(p *profile.Profile) {
	allocated, live := valueIndex(p, "alloc_space", "bytes"), valueIndex(p, "inuse_space", "bytes")
	objects := valueIndex(p, "alloc_objects", "count")
	for _, s := range p.Sample {
		frames := serverFrames(s.Location)
		own := slices.IndexFunc(frames, serverFrame.isOwn)
		if own < 0 || slices.ContainsFunc(frames, serverFrame.isProfiler) {
			continue
		}
		addToSite(a.Live, frames[own].Line, s.Value[live])
		if site := addToSite(a.Allocated, frames[own].Line, s.Value[allocated]); objects >= 0 {
			site.Objects += s.Value[objects]
			site.Samples += samplesBehind(s.Value[objects], s.Value[allocated], p.Period)
		}
	}
}

// samplesBehind undoes Go's scaling. An object is sampled with the probability 1 - exp(-size/period).
func samplesBehind(objects, bytes, period int64) int64 {
	if objects == 0 || period <= 1 {
		return objects
	}
	size := float64(bytes) / float64(objects)
	return int64(math.Round(-float64(objects) * math.Expm1(-size/float64(period))))
}

func (f serverFrame) isProfiler() bool {
	return hasAnyPrefix(f.Function.Name, []string{"runtime/pprof.", "runtime/trace."})
}

func addToSite(sites map[string]*Site, frame *profile.Line, bytes int64) *Site {
	name, line := frame.Function.Name, sourceLine(frame.Function, frame.Line)
	if sites[name] == nil {
		sites[name] = &Site{byLine: map[string]float64{}}
	}
	s := sites[name]
	s.Bytes += float64(bytes)
	if s.byLine[line] += float64(bytes); s.byLine[line] > s.byLine[s.Line] {
		s.Line = line
	}
	return s
}
