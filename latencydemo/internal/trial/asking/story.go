package asking

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// Heard is what the asking of a trial has found.
type Heard struct {
	Accounts []Account
	// Nodes is the number of the server's nodes, or 0 if it is a cluster of unknown size.
	Nodes int
	// Outages are the times in which our clients were without the server, which may restart in each.
	Outages []Span
}

// Story is what the server has told about a measurement. Its times count from the zero that Tell was given.
type Story struct {
	Nodes     []runrecord.ReportedNode
	Reports   []serverstats.Series // of each of those
	Events    []causes.Event
	Questions []Span // that may have held up a node

	// These are of all nodes together, and lack a figure unless each has told it.
	Usage   runrecord.ReportedUsage
	Samples serverstats.Series
	Heaps   []driver.Heap // one for each node

	Doubts []Doubt
}

// Doubt says why a source has given no figures, or not all.
type Doubt struct {
	Text     string
	Named    bool // the user has named the source, and so expects figures of it
	TooLarge bool // its page was dropped for its size
	Partial  bool // it has given figures, but not for all of the time
}

// Tell sums up the accounts for a measurement, which includes the drain.
func (h Heard) Tell(measured Span, zero int64) (s Story) {
	since := func(span Span) Span { return Span{From: span.From - zero, To: span.To - zero} }
	var believed []Account
	for _, a := range h.Accounts {
		for _, asked := range a.Costly {
			s.Questions = append(s.Questions, since(asked))
		}
		why, usable := a.doubt(measured, h.Outages)
		if why != "" {
			s.Doubts = append(s.Doubts, Doubt{
				Text: a.name() + ": " + why, Named: a.AdminHost != "", TooLarge: errors.Is(a.Failure, driver.ErrPageTooLarge),
				Partial: usable && a.Changes == 0 && a.unseenNs(measured) > 0,
			})
		}
		if usable {
			believed = append(believed, a)
		}
	}
	believed = oncePerProcess(believed)
	for _, a := range believed {
		s.Nodes = append(s.Nodes, a.record(measured))
		s.Reports = append(s.Reports, a.Steps.CountedFrom(zero))
		for _, e := range a.Events {
			e.Within = since(e.Within)
			s.Events = append(s.Events, e)
		}
	}
	slices.SortStableFunc(s.Events, func(a, b causes.Event) int { return cmp.Compare(a.Within.From, b.Within.From) })
	if h.Nodes > 0 && len(believed) >= h.Nodes && len(believed) >= h.expected() {
		s.addUp(believed)
	}
	return s
}

// expected returns how many nodes the sources stand for. The driver's own and the pages beside them may tell of the same ones.
func (h Heard) expected() int {
	pages := 0
	for _, a := range h.Accounts {
		if a.Unverified {
			pages++
		}
	}
	return max(pages, len(h.Accounts)-pages)
}

func (a *Account) name() string {
	if a.AdminHost == "" {
		return a.Source
	}
	return a.Source + " at " + a.AdminHost
}

// doubt says what is wrong with an account, and whether anything of it can be used.
func (a *Account) doubt(measured Span, outages []Span) (why string, usable bool) {
	switch {
	case a.changesApartFrom(outages) > 1:
		return "several processes have answered in turn", false
	case a.Cached:
		return "its answers did not change, so they may come from a cache", false
	case len(a.Steps) == 0 && a.Failure != nil:
		return a.Failure.Error(), false
	case len(a.Steps) == 0 && a.Cost >= noticeable:
		return fmt.Sprintf("an answer takes %v, which is too long for so short a trial", a.Cost.Round(time.Millisecond)), false
	case len(a.Steps) == 0:
		return "it has not given two answers that fit together", false
	case a.Changes > 0:
		return "another process has answered than before, as after a restart", true
	case a.Unverified && a.onlyAnswers():
		return "its process has used too little CPU time to be told from an exporter", false
	case a.unseenNs(measured) > 0:
		if why = "no new figures for " + phrase.Stretch(a.unseenNs(measured)); a.Failure != nil {
			why += ": " + a.Failure.Error()
		}
		return why, true
	case a.AdminHost != "" && a.TellsCPU && a.total(measured, cpuOf) == nil:
		return "its answers tell the CPU time for too little of the measurement", true
	}
	return "", true
}

// unseenNs returns for how long the questions have failed, or the steps end too early. The account must have steps.
func (a *Account) unseenNs(measured Span) int64 {
	const stepsOfPatience, leastPatience = 2, int64(4 * time.Second)
	usualStep, rest := a.AnsweredNs/max(1, a.Answers), measured.To-a.Steps[len(a.Steps)-1].End
	if rest > max(leastPatience, stepsOfPatience*usualStep) {
		return max(a.FailedNs, rest)
	}
	return a.FailedNs
}

// onlyAnswers reports whether the process has done little more than answer our questions.
func (a *Account) onlyAnswers() bool {
	const (
		idleShare  = 0.003                  // of a CPU, for timers and a collector
		measurable = 100 * time.Millisecond // ten ticks of the kernel's accounts, from which such pages take the time
	)
	answering := a.Answers * int64(a.Cost+a.Cost/2)
	return a.UsedNs < max(int64(measurable), answering+int64(idleShare*float64(a.AnsweredNs)))
}

// oncePerProcess leaves out the accounts that may tell of a process for the second time. Those of the driver's own sources come before
// unverified ones, unless only these have the CPU time.
func oncePerProcess(accounts []Account) (kept []Account) {
	tellsCPU := func(unverified bool) bool {
		return slices.ContainsFunc(accounts, func(a Account) bool {
			return a.Unverified == unverified && a.UsedNs > 0
		})
	}
	unverified := tellsCPU(true) && !tellsCPU(false)
	for _, a := range accounts {
		repeats := func(b Account) bool { return a.Process != "" && a.Process == b.Process }
		if a.Unverified == unverified && !slices.ContainsFunc(kept, repeats) {
			kept = append(kept, a)
		}
	}
	return kept
}

func cpuOf(s *serverstats.Sample) int64 { return s.ServerCPUNs }

// leastShare is the part of a measurement that must have been seen, for a figure of the whole.
const leastShare = 0.9

func (a *Account) mostlySeen(measured Span) bool {
	return float64(a.unseenNs(measured)) <= (1-leastShare)*float64(measured.Length())
}

// total returns a time for the whole measurement, or nil if the steps that have it cover too little of that.
func (a *Account) total(measured Span, of func(*serverstats.Sample) int64) *int64 {
	const leastShareOfGauge = 0.4 // it misses the first seconds
	var sum, covered int64
	least := leastShare
	for i := range a.Steps {
		step := &a.Steps[i]
		spent, overlap := of(step), measured.Overlap(Span{From: step.Start(), To: step.End})
		if spent == serverstats.Unknown {
			continue
		}
		// The rest of a step lies between the warm-up and the measurement, or after the drain, when a counter stands still.
		if a.FromGauge {
			spent, least = int64(step.Share(spent)*float64(overlap)), leastShareOfGauge
		}
		sum, covered = sum+spent, covered+overlap
	}
	if a.Changes > 0 || covered == 0 || float64(covered) < least*float64(measured.Length()) || a.FromGauge && !a.mostlySeen(measured) {
		return nil
	}
	return new(int64(float64(sum) * float64(measured.Length()) / float64(covered)))
}

func (a *Account) record(measured Span) runrecord.ReportedNode {
	const mostCommands = 5
	r := runrecord.ReportedNode{
		Source: a.Source, Ns: measured.Length(), CPUs: a.CPUs, Monitors: a.Monitors,
		CPUNs:        a.total(measured, cpuOf),
		MainThreadNs: a.total(measured, func(s *serverstats.Sample) int64 { return s.MainThreadNs }),
		CollectorNs:  a.total(measured, func(s *serverstats.Sample) int64 { return s.CollectorNs }),
		DiskNs:       a.total(measured, func(s *serverstats.Sample) int64 { return s.DiskNs }),
		ExpiryNs:     optional.OrZero(a.total(measured, func(s *serverstats.Sample) int64 { return s.ExpiryNs })),
		PausedNs:     optional.OrZero(a.total(measured, func(s *serverstats.Sample) int64 { return s.PausedNs })),
		SlowReader:   a.SlowReader,
	}
	if !a.HeapOnly && a.mostlySeen(measured) {
		r.MaxRSSBytes = a.Steps.PeakBytes()
	}
	for name, total := range a.Others {
		r.Others = append(r.Others, runrecord.OthersWork{Command: name, Calls: total.Calls, Ns: int64(total.Time)})
	}
	slices.SortFunc(r.Others, func(a, b runrecord.OthersWork) int {
		return cmp.Or(cmp.Compare(b.Ns, a.Ns), cmp.Compare(a.Command, b.Command))
	})
	r.Others = r.Others[:min(len(r.Others), mostCommands)]
	return r
}

// addUp sets the figures of the whole server.
func (s *Story) addUp(accounts []Account) {
	if !slices.ContainsFunc(accounts, func(a Account) bool { return a.Heap == nil }) {
		for _, a := range accounts {
			s.Heaps = append(s.Heaps, *a.Heap)
		}
	}
	s.Samples = s.Reports[0]
	for _, other := range s.Reports[1:] {
		s.Samples = s.Samples.Plus(other)
	}
	cpuNs, peak := int64(0), s.Samples.PeakBytes()
	for _, node := range s.Nodes {
		cpuNs = serverstats.Sum(cpuNs, optional.Or(node.CPUNs, serverstats.Unknown))
		if node.MaxRSSBytes == 0 {
			peak = 0
		}
	}
	s.Usage = runrecord.ReportedUsage{CPUNs: serverstats.Known(cpuNs), MaxRSSBytes: optional.NonZero(peak)}
}
