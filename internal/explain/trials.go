package explain

import (
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Trials are the trials of one case, that is one workload, on both sides of a comparison.
type Trials struct {
	Name string // of the case, for people
	Case runrecord.Case
	// Base and Head hold valid trials only. If Paired is set, both have the same length, and trials with the same index ran
	// back to back.
	Base, Head []*runrecord.Record
	Paired     bool
	// These trials ended, but are not valid. They only show whether a side loses messages.
	BaseInvalid, HeadInvalid []*runrecord.Record
	BaseEnded, HeadEnded     int    // number of trials that ended, valid or not
	BaseName, HeadName       string // of the sides; "" means the names that Explain gets
	// In an A/B, the profiles are of further trials, because profiling distorts all other figures of a trial.
	BaseProfiles, HeadProfiles []Profile
	TakeProfiles               []string // commands that take profiles of this case, if the trials are not those of an A/B
	// Failed are the metrics that an earlier test has already found to be worse. They need no further test.
	Failed []runrecord.Metric
	// OnlyHeadInvalid is set if an earlier test has already found that trials are invalid in head and not in base.
	OnlyHeadInvalid bool
}

// PairsOf returns the trials of one case of an A/B session. It leaves out the discarded first pair, which only warms up the
// machine. Base and Head hold the pairs of which both trials are valid.
func PairsOf(c *verdict.Cell) Trials {
	t := Trials{Name: c.Name, Case: c.Case, Paired: true}
	for i := range c.Pairs {
		base, head := c.Pairs[i].Base, c.Pairs[i].Head
		if c.Pairs[i].Discarded {
			continue
		}
		if ended(base) {
			t.BaseEnded++
			if !base.Valid {
				t.BaseInvalid = append(t.BaseInvalid, base)
			}
		}
		if ended(head) {
			t.HeadEnded++
			if !head.Valid {
				t.HeadInvalid = append(t.HeadInvalid, head)
			}
		}
		if ended(base) && base.Valid && ended(head) && head.Valid {
			t.Base, t.Head = append(t.Base, base), append(t.Head, head)
		}
	}
	return t
}

// ended reports whether the trial took place and came to its end.
func ended(r *runrecord.Record) bool { return r != nil && r.Error == nil && !r.Interrupted }

// values returns one figure of all trials. It leaves out trials without the figure, and pairs of which one trial lacks it.
func (t *Trials) values(of func(*runrecord.Record) float64) *sample {
	s := &sample{paired: t.Paired}
	if t.Paired {
		for i := range t.Base {
			if base, head := of(t.Base[i]), of(t.Head[i]); optional.Finite(base) && optional.Finite(head) {
				s.base, s.head = append(s.base, base), append(s.head, head)
			}
		}
		return s
	}
	for _, r := range t.Base {
		if v := of(r); optional.Finite(v) {
			s.base = append(s.base, v)
		}
	}
	for _, r := range t.Head {
		if v := of(r); optional.Finite(v) {
			s.head = append(s.head, v)
		}
	}
	return s
}
