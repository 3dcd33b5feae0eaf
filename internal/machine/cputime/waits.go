package cputime

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"felix/internal/machine/waitfor"
)

// A wait profile is an off-CPU profile in the format of pprof. It has only the waits that can delay a message. It lacks the
// waits for work, and all waits of the threads and goroutines that handle no messages, such as one that sleeps between sweeps.

// WaitSuffix is the file name suffix of wait profiles, as in "broker.wait.pprof".
const WaitSuffix = ".wait.pprof"

// Labels of the samples in a wait profile.
const (
	kindLabel = "kind"
	callLabel = "call"
)

// Waiter is a function of the server, with the way in which it waits.
type Waiter struct {
	Function string // "" if the program has no symbols
	Kind     waitfor.Kind
	Call     string // such as "fdatasync" or "time.Sleep"; may be ""
}

// Waited sums up the waits of a Waiter.
type Waited struct {
	Count int64
	Time  time.Duration
	Line  string // "file:line" of the call stack with the most time; may be ""
}

// Waits is the content of a wait profile.
type Waits struct {
	Covered  time.Duration // for how long the server was watched
	ByWaiter map[Waiter]Waited
}

// ReadWaits reads a wait profile. It fails for any other input.
func ReadWaits(in io.Reader) (*Waits, error) {
	p, err := profile.Parse(in)
	if err != nil {
		return nil, err
	}
	count, delay := valueIndex(p, "waits", "count"), valueIndex(p, "delay", "nanoseconds")
	if count < 0 || delay < 0 || p.DurationNanos <= 0 {
		return nil, errors.New("not a wait profile")
	}
	waits := &Waits{Covered: time.Duration(p.DurationNanos), ByWaiter: map[Waiter]Waited{}}
	longest := map[Waiter]int64{}
	for _, s := range p.Sample {
		frames := serverFrames(s.Location)
		own := slices.IndexFunc(frames, serverFrame.isOwn)
		if own < 0 { // a wait of the runtime or of the profiler
			continue
		}
		function := frames[own].Function
		waiter := Waiter{Kind: waitfor.Kind(strings.Join(s.Label[kindLabel], "")), Call: strings.Join(s.Label[callLabel], "")}
		if Named(function.Name) {
			waiter.Function = function.Name
		}
		sum := waits.ByWaiter[waiter]
		sum.Count += s.Value[count]
		sum.Time += time.Duration(s.Value[delay])
		if function.Filename != "" && s.Value[delay] > longest[waiter] {
			longest[waiter], sum.Line = s.Value[delay], sourceLine(function, frames[own].Line.Line)
		}
		waits.ByWaiter[waiter] = sum
	}
	return waits, nil
}

// Named reports whether function is a name from the source, and no placeholder such as "[kernel]".
func Named(function string) bool { return function != "" && !strings.HasPrefix(function, "[") }

// addWaits adds the waits of one call stack.
func (b *profileBuilder) addWaits(stack []*profile.Location, kind waitfor.Kind, call string, waited Waited) {
	b.p.Sample = append(b.p.Sample, &profile.Sample{
		Location: stack, Value: []int64{waited.Count, int64(waited.Time)},
		Label: map[string][]string{kindLabel: {string(kind)}, callLabel: {call}},
	})
}

// waitProfile returns the profile of the added waits.
func (b *profileBuilder) waitProfile(covered time.Duration) *profile.Profile {
	b.p.SampleType = []*profile.ValueType{{Type: "waits", Unit: "count"}, {Type: "delay", Unit: "nanoseconds"}}
	b.p.PeriodType, b.p.Period, b.p.DurationNanos = b.p.SampleType[0], 1, int64(covered)
	return b.p.Compact()
}

func encode(p *profile.Profile) ([]byte, error) {
	var b bytes.Buffer
	err := p.Write(&b)
	return b.Bytes(), err
}
