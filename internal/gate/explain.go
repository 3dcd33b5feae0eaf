package gate

import (
	"fmt"
	"slices"

	"felix/internal/explain"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Explain says why head is slower than base. These are the names of two arms, that is versions, that a session has compared.
// What the gate judges to be worse counts as certain. If the session has trials with CPU profiles, Explain also names the
// functions. It reports what it skips through say.
func Explain(s *runrecord.Session, base, head string, say func(format string, args ...any)) (*explain.Explanation, error) {
	x, err := ReadExperiment(s.Dir)
	if err != nil {
		return nil, err
	}
	records, err := ReadRecords(s, say)
	if err != nil {
		return nil, err
	}
	names := x.ArmNames()
	for _, name := range []string{base, head} {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("%s has no arm %q: want two of %v", s.Dir, name, names)
		}
	}
	cells, err := verdict.Rounds(x.Counted(records), names, x.ArmFactors...)
	if err != nil {
		return nil, err
	}
	var trials []explain.Trials // by cell, that is workload
	for i := range cells {
		pairs := cells[i].Between(base, head)
		trials = append(trials, explain.PairsOf(&pairs))
	}
	if err := addProfiles(trials, s, x, base, head, say); err != nil {
		return nil, err
	}
	// With two arms, the gate has already judged whether the second is worse than the first. With more, it judges otherwise.
	if result, ok := Judge(x, x.Spec, records).(TwoArms); ok && base == names[0] {
		markWorse(trials, result.Verdict)
		trials = append(trials, slowAgainstFast(trials, result.Verdict)...)
	}
	e := explain.Explain(base, head, trials)
	e.Profile = "matrix ab --explain --resume " + s.Dir
	return e, nil
}

// markWorse marks what the gate judges to be worse: metrics, and trials that are not valid.
func markWorse(trials []explain.Trials, v *verdict.Verdict) {
	for _, m := range v.Metrics {
		if m.Outcome == verdict.Fail {
			t := trialsOf(trials, m.Cell)
			t.Failed = append(t.Failed, m.Metric)
		}
	}
	var all verdict.CellDrops // summed over the cells, because each alone may have too few invalid trials
	for i := range v.Dropped {
		all.Base.Invalid += v.Dropped[i].Base.Invalid
		all.Head.Invalid += v.Dropped[i].Head.Invalid
	}
	for i := range v.Dropped {
		if d := &v.Dropped[i]; d.OnlyInHead() || all.OnlyInHead() && d.Head.Invalid > 0 {
			trialsOf(trials, d.Cell).OnlyHeadInvalid = true
		}
	}
}

// trialsOf returns the trials of a cell. The verdict is made of the same records, so it names no other cells.
func trialsOf(trials []explain.Trials, cell string) *explain.Trials {
	return &trials[slices.IndexFunc(trials, func(t explain.Trials) bool { return t.Name == cell })]
}

// slowAgainstFast returns further comparisons, for cells in which some trials of head are much slower than the others, and
// hardly any of base. There it compares head's slow trials with its fast ones.
func slowAgainstFast(trials []explain.Trials, v *verdict.Verdict) []explain.Trials {
	var out []explain.Trials
	for _, m := range v.Modes {
		if !m.Regression {
			continue
		}
		cell := trialsOf(trials, m.Cell)
		metric := cell.Case.ComparedMetrics()[0] // the one that the limit is about
		limit := metric.Speed(float64(m.Limit))
		t := explain.Trials{
			Name: cell.Name, Case: cell.Case, BaseName: "its fast trials", HeadName: "the slow trials of head",
			Failed: []runrecord.Metric{metric},
		}
		for _, r := range cell.Head {
			if metric.Speed(metric.Value(r)) < limit {
				t.Head = append(t.Head, r)
			} else {
				t.Base = append(t.Base, r)
			}
		}
		out = append(out, t)
	}
	return out
}

// addProfiles adds the CPU profiles of the session's profiled trials. A profile that cannot be read is left out.
func addProfiles(
	trials []explain.Trials, s *runrecord.Session, x *Experiment, base, head string, say func(format string, args ...any),
) error {
	records, err := runrecord.NewSessionReader(say).All(s, runrecord.ProfiledFile)
	if err != nil {
		return err
	}
	for _, r := range records {
		cell := verdict.CellName(r, x.ArmFactors...)
		i := slices.IndexFunc(trials, func(t explain.Trials) bool { return t.Name == cell })
		if i < 0 || r.Arm == nil || !r.Valid {
			continue
		}
		profiles := explain.ReadProfiles(s, []*runrecord.Record{r}, say)
		switch *r.Arm {
		case base:
			trials[i].BaseProfiles = append(trials[i].BaseProfiles, profiles...)
		case head:
			trials[i].HeadProfiles = append(trials[i].HeadProfiles, profiles...)
		}
	}
	return nil
}
