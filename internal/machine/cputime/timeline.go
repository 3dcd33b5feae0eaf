package cputime

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"
)

// Span is a period, in nanoseconds on the machine's monotonic clock.
type Span struct{ From, To int64 }

// Overlaps reports whether the two periods have a moment in common.
func (s Span) Overlaps(other Span) bool { return s.From < other.To && other.From < s.To }

// Ns returns the length of the period.
func (s Span) Ns() int64 { return s.To - s.From }

// Timeline tells when the functions of a server have used the CPU. A profile of pprof has no time stamps, so it is taken in
// pieces. They are in chronological order.
type Timeline []Piece

// GapsNs returns how much of a period lies between two pieces.
func (t Timeline) GapsNs(during Span) (ns int64) {
	for i := 1; i < len(t); i++ {
		ns += max(0, min(during.To, t[i].From)-max(during.From, t[i-1].To))
	}
	return ns
}

// Piece holds the samples of one period.
type Piece struct {
	Span
	Total     Spent
	Functions map[string]Use // the server's own, and collectorFunction
}

// Use is the time for which a function was on the stack.
type Use struct {
	Spent
	Depth int64 // the number of its callers, summed over the samples
}

// collectorFunction stands for Go's garbage collector, which no function of the server calls.
const collectorFunction = "runtime.gcBgMarkWorker"

// add counts a sample for each of its functions, which are given innermost first.
func (p *Piece) add(functions []string, spent Spent) {
	p.Total.add(spent)
	if p.Functions == nil {
		p.Functions = map[string]Use{}
	}
	for i, name := range functions {
		if slices.Contains(functions[i+1:], name) { // it is recursive
			continue
		}
		use := p.Functions[name]
		use.add(spent)
		use.Depth += int64(len(functions)-1-i) * spent.Samples
		p.Functions[name] = use
	}
}

// felixFunctions returns the functions on a stack of Felix that can be responsible for its time, innermost first.
func felixFunctions(stack []*profile.Location) (names []string) {
	for _, f := range withoutRawCallback(framesOf(stack)) {
		if group := groupOfFrame(f); group != noGroup && group != OtherCalls || f.Function.Name == collectorFunction {
			names = append(names, f.Function.Name)
		}
	}
	return names
}

// serverFunctions is felixFunctions for a server that is a program of its own.
func serverFunctions(stack []*profile.Location) (names []string) {
	for _, f := range serverFrames(stack) {
		if name := f.Function.Name; f.isOwn() && !strings.HasPrefix(name, unknownPrefix) || name == collectorFunction {
			names = append(names, name)
		}
	}
	return names
}

// Joiner adds up consecutive CPU profiles of one process, and keeps their Timeline. The zero value is ready for the profiles
// of a process of Felix.
type Joiner struct {
	OfServer bool // they come from the pprof endpoint of a server that is a program of its own

	parts    []*profile.Profile
	timeline Timeline
}

// Add takes the next profile, which has the samples of the period during.
func (j *Joiner) Add(data []byte, during Span) error {
	const mergeEvery = 64 // bounds the memory
	p, err := profile.ParseData(data)
	if err != nil {
		return err
	}
	count, cpu := valueIndex(p, "samples", "count"), valueIndex(p, "cpu", "nanoseconds")
	if count < 0 || cpu < 0 {
		return errors.New("not a CPU profile")
	}
	functionsOf := felixFunctions
	if j.OfServer {
		functionsOf = serverFunctions
		for _, f := range p.Function {
			f.Name = plainName(f.Name)
		}
	}
	piece := Piece{Span: during}
	for _, s := range p.Sample {
		piece.add(functionsOf(s.Location), Spent{Samples: s.Value[count], CPU: time.Duration(s.Value[cpu])})
	}
	j.timeline, j.parts = append(j.timeline, piece), append(j.parts, p)
	if len(j.parts) < mergeEvery {
		return nil
	}
	sum, err := profile.Merge(j.parts)
	j.parts = []*profile.Profile{sum}
	return err
}

// Timeline returns a piece for each profile.
func (j *Joiner) Timeline() Timeline { return j.timeline }

// Bytes returns the sum of Felix's profiles in the format of pprof.
func (j *Joiner) Bytes() ([]byte, error) {
	sum, err := profile.Merge(j.parts)
	if err != nil {
		return nil, err
	}
	return encode(sum)
}

// ServerProfile returns the sum of a server's profiles.
func (j *Joiner) ServerProfile() (*ServerProfile, error) {
	sum, err := profile.Merge(j.parts)
	if err != nil {
		return nil, err
	}
	sum.Comments = append(sum.Comments, serverComment)
	return &ServerProfile{sum}, nil
}

// timeLabel holds the time of a sample from perf, until TakeTimeline removes it.
const timeLabel = "monotonic"

// TakeTimeline moves the time stamps of a profile from perf into a Timeline of the period during. It returns nil if there are none.
func (s *ServerProfile) TakeTimeline(during Span) Timeline {
	const shortestPiece, maxPieces = 10 * time.Millisecond, 20_000
	pieceNs := max(int64(shortestPiece), during.Ns()/maxPieces)
	var timeline Timeline
	for from := during.From; from < during.To; from += pieceNs {
		timeline = append(timeline, Piece{Span: Span{from, from + pieceNs}})
	}
	placed := false
	for _, sample := range s.p.Sample {
		if at := sample.NumLabel[timeLabel]; len(at) == 1 && during.From <= at[0] && at[0] < during.To {
			spent := Spent{Samples: sample.Value[0], CPU: time.Duration(sample.Value[1])}
			timeline[(at[0]-during.From)/pieceNs].add(serverFunctions(sample.Location), spent)
			placed = true
		}
		sample.NumLabel, sample.NumUnit = nil, nil
	}
	s.p = s.p.Compact()
	if !placed {
		return nil
	}
	return timeline
}
