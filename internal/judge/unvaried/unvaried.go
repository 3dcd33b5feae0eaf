// Package unvaried says whether sides differ in more than what the user has varied.
//
// Obstacles.Between says whether two sides are comparable at all. Find names the conditions that can differ without being asked for:
// the threads in use, a switch of them during the measurement, the kind of load, and the binding to CPUs. Every table, comparison
// and explanation names such a difference in its first lines, and then gives no other cause.
package unvaried

import (
	"maps"
	"math"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// Side is the trials of one case, on one build and host.
type Side struct {
	Name   string
	Case   *runrecord.Case // may be nil without Trials
	Host   runrecord.HostID
	Env    map[string]string
	Trials []Conditions

	Setups    map[Setup]int // counts the trials
	Measuring runrecord.Measuring
}

// SideOf returns the side that the records form.
func SideOf(name string, records []*runrecord.Record) Side {
	s := Side{Name: name, Setups: map[Setup]int{}, Measuring: runrecord.MeasuringOf(records...)}
	for _, r := range records {
		s.Case, s.Host, s.Env = &r.Case, r.HostID(), r.Env
		s.Trials = append(s.Trials, Of(r))
		s.Setups[SetupOf(s.Host, &r.Build, r.Perturbed)]++
	}
	return s
}

// Find returns the conditions in which some of the sides differ, unless that is what the user has asked for. Given a single side,
// it returns those in which its trials differ from each other.
func Find(sides ...Side) (found Differences) {
	for c := range conditionCount {
		if c == ThreadSwitch && len(found) > 0 && found[0].Condition == ServerThreads {
			continue // it would add nothing
		}
		d := Difference{Condition: c}
		tallies, involved := make([]tally, len(sides)), make([]bool, len(sides))
		for i := range sides {
			tallies[i] = sides[i].tally(c)
			involved[i] = len(sides) == 1 && len(tallies[i]) > 1
			for k := range i {
				if tallies[k].differs(tallies[i]) && !c.follows(&sides[k], &sides[i]) {
					involved[k], involved[i] = true, true
					d.Imposed = d.Imposed || c.isImposed(&sides[k]) || c.isImposed(&sides[i])
				}
			}
		}
		for i := range sides {
			if involved[i] {
				d.parties = append(d.parties, party{index: i, name: sides[i].Name, tally: tallies[i]})
			}
		}
		if len(d.parties) > 0 {
			found = append(found, d)
		}
	}
	return found
}

// follows reports whether a difference in c is part of what the user compares.
func (c Condition) follows(a, b *Side) bool {
	x, y := a.Case, b.Case
	otherProgram := x.System != y.System || x.Probe != y.Probe // each has its own use of threads
	placed := x.Procs != y.Procs || x.CPUs != y.CPUs || !a.Host.Same(b.Host)
	threadsAsked := placed || otherProgram || a.Env["GOMAXPROCS"] != b.Env["GOMAXPROCS"]
	switch c {
	case ServerThreads, ThreadSwitch:
		return threadsAsked
	case ClientThreads:
		return threadsAsked || x.Topology != y.Topology
	case Load:
		return namesLoad(x) || namesLoad(y)
	case ServerCPUs, ClientCPUs:
		return placed && !otherProgram // fewer CPUs for one of two systems are unfair, whoever has asked for it
	case TimerSlack:
		return x.TimerSlack != y.TimerSlack && !otherProgram
	default:
		return (x.Awake != y.Awake || !a.Host.Same(b.Host)) && !otherProgram
	}
}

// namesLoad reports whether the user has chosen the kind of load. A record has only the resolved one.
func namesLoad(c *runrecord.Case) bool {
	auto := c.Case
	auto.Load = workload.LoadAuto
	auto, err := auto.Resolve()
	return err != nil || auto.Load != c.Load || c.Load == workload.LoadOpen || c.Load == workload.LoadBurst
}

// isImposed reports whether it is the bench that has set c for the side. A server may choose its threads, and any but our own
// Felix may have been bound by whoever has started it.
func (c Condition) isImposed(s *Side) bool {
	ours := s.Case.System == workload.SystemFelix && workload.StartsServer(&s.Case.Case)
	switch c {
	case ServerThreads, ThreadSwitch:
		return ours && !slices.ContainsFunc(s.Trials, func(t Conditions) bool { return t.chose })
	case ServerCPUs:
		return ours
	default:
		return true
	}
}

// tally counts the trials of a side at each known level of a Condition.
type tally map[level]int

func (s Side) tally(c Condition) tally {
	t := tally{}
	for i := range s.Trials {
		if l := s.Trials[i].levels[c]; l != unknown {
			t[l]++
		}
	}
	return t
}

func (t tally) levels() []level { return slices.Sorted(maps.Keys(t)) }

func (t tally) total() (trials int) {
	for _, n := range t {
		trials += n
	}
	return trials
}

// differs reports whether a level is much more common on one side. A stray trial does not move a median, and must not hide the
// cause of a change that all others show.
func (t tally) differs(other tally) bool {
	const stray = 0.34 // one of three trials
	n, m := float64(t.total()), float64(other.total())
	if n == 0 || m == 0 {
		return false
	}
	return slices.ContainsFunc(append(t.levels(), other.levels()...), func(l level) bool {
		return math.Abs(float64(t[l])/n-float64(other[l])/m) > stray
	})
}
