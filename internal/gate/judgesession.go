package gate

import (
	"fmt"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Judge decides from the records of an A/B benchmark whether the new version is worse than the old,
// by the rules in spec. Like the original session, it tests at each pair count in spec.Looks and
// stops at the first conclusive result.
func Judge(x *Experiment, spec verdict.Spec, records []*runrecord.Record) Result {
	if len(records) == 0 && x.SameCode() {
		return x.WithNotes(verdict.SameCode(spec))
	}
	counted := x.Counted(records)
	if len(x.Arms) > 2 {
		return x.judgeManyArms(spec, counted)
	}
	return x.judgeTwoArms(spec, counted)
}

// judgeTwoArms compares head with base.
func (x *Experiment) judgeTwoArms(spec verdict.Spec, records []*runrecord.Record) TwoArms {
	cells, err := verdict.Pairs(records, x.ArmFactors...)
	if err != nil {
		return x.WithNotes(verdict.Broken(spec, err))
	}
	return x.WithNotes(verdict.Gate(spec, cells))
}

// judgeManyArms compares each of three or more arms with every other.
func (x *Experiment) judgeManyArms(spec verdict.Spec, records []*runrecord.Record) ManyArms {
	names := x.ArmNames()
	cells, err := verdict.Rounds(records, names, x.ArmFactors...)
	if err != nil {
		return x.ArmsWithNotes(verdict.BrokenArms(spec, names, err.Error()))
	}
	return x.ArmsWithNotes(verdict.GateArms(spec, names, cells))
}

// Counted returns a copy of records without the superseded trials.
func (x *Experiment) Counted(records []*runrecord.Record) []*runrecord.Record {
	superseded := func(r *runrecord.Record) bool { return slices.Contains(x.Superseded, r.RunID) }
	return slices.DeleteFunc(slices.Clone(records), superseded)
}

// WithNotes returns v as a Result, annotated with any caveats about how base and head were measured.
func (x *Experiment) WithNotes(v verdict.Verdict) TwoArms {
	v.Unequal = x.Unequal
	if x.Bench == BenchHead {
		v.Notes = append(v.Notes, "the latencydemo of head measured the broker of each arm")
	}
	for _, a := range x.Arms {
		for _, key := range a.Without {
			note := fmt.Sprintf("the broker of %s lacks the setting %s and ran without it", a.Name, key)
			v.Notes = append(v.Notes, note)
		}
	}
	return TwoArms{&v}
}

// ArmsWithNotes is like WithNotes for three or more arms. It adds only the differences in delivery guarantees.
func (x *Experiment) ArmsWithNotes(v verdict.ArmsVerdict) ManyArms {
	v.Unequal = x.Unequal
	return ManyArms{&v}
}

// ReadRecords reads all the data needed to judge an A/B benchmark from the session directory of s. It returns the records of
// the trials (the measurements), followed by the sentinel records (checks of the machine's speed taken alongside the trials).
// Skipped input is reported through logf.
func ReadRecords(s *runrecord.Session, logf func(format string, args ...any)) ([]*runrecord.Record, error) {
	reader := runrecord.NewSessionReader(logf)
	trials, err := reader.All(s, runrecord.RecordsFile)
	if err != nil || len(trials) == 0 { // sentinels are meaningless without trials
		return nil, err
	}
	sentinels, err := reader.All(s, runrecord.SentinelsFile)
	return append(trials, sentinels...), err
}
