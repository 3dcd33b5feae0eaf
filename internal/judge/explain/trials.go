package explain

import (
	"felix/internal/judge/absolute"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Trials is the input to Explain for one workload. It holds the trials of both sides.
type Trials struct {
	Name               string         // display name of the workload
	Case               runrecord.Case // the workload
	BaseName, HeadName string         // optional; override the names passed to Explain

	// Base and Head hold the valid trials. If Paired is set, both have the same length, and trials
	// with the same index ran back to back.
	Base, Head []*runrecord.Record
	Paired     bool
	Sessions   *Sessions // nil unless the sides are two sessions

	// BaseInvalid and HeadInvalid hold the trials that finished but are invalid. They only show
	// whether a side loses messages, or why it falls behind.
	BaseInvalid, HeadInvalid []*runrecord.Record
	BaseEnded, HeadEnded     int // number of trials that finished, valid or not

	baseAlone []*runrecord.Record // the valid trials of base whose partner is not valid

	// BaseProfiles and HeadProfiles are optional CPU profiles. An A/B session takes them in extra
	// trials, because profiling distorts all other measurements.
	BaseProfiles, HeadProfiles []Profile
	Profiled                   []*runrecord.Record // those extra trials
	TakeProfiles               []string            // commands that would profile this case; not set for an A/B session

	Ablations []Ablation // optional; one for each ingredient of a crowded case

	// Findings of an earlier test, which Explain accepts as significant.
	KnownWorse      []runrecord.Metric // metrics that are worse in head
	OnlyHeadInvalid bool               // head has invalid trials and base has none

	// BrokenLimits are those of a gate that head has failed in this case. Base may be no better.
	BrokenLimits []absolute.Limit

	// Judged holds the estimates that a gate's verdict has for the case. The explanation gives no second estimate of these.
	Judged []verdict.MetricResult
	// Headlined says that the verdict begins with a change in this case.
	Headlined bool
}

// PairsOf returns the trials of one workload of an A/B session, which runs base and head in
// back-to-back pairs. Base and Head get only the pairs in which both trials are valid.
func PairsOf(c *pairing.PairedCase) Trials {
	t := Trials{Name: c.Name, Case: c.Case, Paired: true}
	for _, pair := range c.Pairs {
		if pair.Discarded {
			continue // the first pair only warms up the machine
		}
		t.addPair(pair.Base, pair.Head)
	}
	return t
}

// addPair adds two trials that ran back to back. A missing trial is nil.
func (t *Trials) addPair(base, head *runrecord.Record) {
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
	if pairing.IsValid(base) && pairing.IsValid(head) {
		t.Base = append(t.Base, base)
		t.Head = append(t.Head, head)
	} else if pairing.IsValid(base) {
		t.baseAlone = append(t.baseAlone, base)
	}
}

// finished reports whether the trial ran to completion, without an error or an interruption.
func finished(r *runrecord.Record) bool { return r != nil && r.Error == nil && !r.Interrupted }

// values applies valueOf to every valid trial. It skips trials whose value is NaN or infinite, and
// in paired data the whole pair. Trials that share a server process give one value, their median.
func (t *Trials) values(valueOf func(*runrecord.Record) float64) *sample {
	if !t.Paired {
		return &sample{base: finiteValues(t.Base, valueOf), head: finiteValues(t.Head, valueOf), ofSessions: t.Sessions != nil}
	}
	pairs := pairing.Values{Signed: true}
	for i, base := range t.Base {
		pairs.Add(pairing.ValueOf(base, valueOf(base)), pairing.ValueOf(t.Head[i], valueOf(t.Head[i])))
	}
	base, head := pairs.Sides(stat.Median)
	return &sample{base: base, head: head, paired: true}
}

func finiteValues(trials []*runrecord.Record, valueOf func(*runrecord.Record) float64) []float64 {
	var values []float64
	var blocks stat.Blocks
	for _, r := range trials {
		if v := valueOf(r); optional.Finite(v) {
			values = append(values, v)
			blocks.Add(r.ServerID)
		}
	}
	return blocks.Medians(values)
}
