package explain

import (
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Trials is the input to Explain for one benchmark case (workload): the trials, or benchmark runs, of the two sides being
// compared. Base is the reference side, and head is the side compared with it.
type Trials struct {
	Name string // display name of the case
	Case runrecord.Case
	// Base and Head hold valid trials only. If Paired is set, both have the same length, and trials with the same index ran
	// back to back.
	Base, Head []*runrecord.Record
	Paired     bool

	// BaseInvalid and HeadInvalid hold the trials that finished but are invalid. They only show whether a side loses messages.
	BaseInvalid, HeadInvalid []*runrecord.Record
	BaseEnded, HeadEnded     int    // number of trials that finished, valid or not
	BaseName, HeadName       string // optional; override the names passed to Explain

	// BaseProfiles and HeadProfiles are optional CPU profiles. An A/B session takes them in extra trials, because profiling
	// distorts all other measurements.
	BaseProfiles, HeadProfiles []Profile
	TakeProfiles               []string // commands that would profile this case; not set for an A/B session

	// Failed lists the metrics that an earlier test has already found to be worse. Explain treats them as significant.
	Failed []runrecord.Metric
	// OnlyHeadInvalid is set if an earlier test has already found that trials are invalid in head and not in base.
	OnlyHeadInvalid bool
}

// PairsOf returns the trials of one case of an A/B session, which runs base and head in back-to-back pairs. It skips the
// first pair, which only warms up the machine. Base and Head get only the pairs in which both trials are valid.
func PairsOf(c *verdict.Cell) Trials {
	t := Trials{Name: c.Name, Case: c.Case, Paired: true}
	for i := range c.Pairs {
		base, head := c.Pairs[i].Base, c.Pairs[i].Head
		if c.Pairs[i].Discarded {
			continue
		}
		if finished(base) {
			t.BaseEnded++
			if !base.Valid {
				t.BaseInvalid = append(t.BaseInvalid, base)
			}
		}
		if finished(head) {
			t.HeadEnded++
			if !head.Valid {
				t.HeadInvalid = append(t.HeadInvalid, head)
			}
		}
		if finished(base) && base.Valid && finished(head) && head.Valid {
			t.Base, t.Head = append(t.Base, base), append(t.Head, head)
		}
	}
	return t
}

// finished reports whether the trial ran to completion, without an error or an interruption. r may be nil.
func finished(r *runrecord.Record) bool { return r != nil && r.Error == nil && !r.Interrupted }

// values applies valueOf to every valid trial. It skips trials whose value is NaN or infinite, and in paired data the whole
// pair.
func (t *Trials) values(valueOf func(*runrecord.Record) float64) *sample {
	s := &sample{paired: t.Paired}
	if t.Paired {
		for i := range t.Base {
			if base, head := valueOf(t.Base[i]), valueOf(t.Head[i]); optional.Finite(base) && optional.Finite(head) {
				s.base, s.head = append(s.base, base), append(s.head, head)
			}
		}
		return s
	}
	for _, r := range t.Base {
		if v := valueOf(r); optional.Finite(v) {
			s.base = append(s.base, v)
		}
	}
	for _, r := range t.Head {
		if v := valueOf(r); optional.Finite(v) {
			s.head = append(s.head, v)
		}
	}
	return s
}
