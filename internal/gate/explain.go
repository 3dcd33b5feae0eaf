package gate

import (
	"fmt"
	"slices"

	"felix/internal/explain"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Explain analyses a finished A/B benchmark to find out why head is slower than base. base and head name two of the arms
// (program versions) that session s compared.
//
// Regressions found by the gate (the pass/fail check) are taken as established. If the session has CPU profiles, the
// explanation also names the functions responsible. Skipped input is reported through logf.
func Explain(s *runrecord.Session, base, head string, logf func(format string, args ...any)) (*explain.Explanation, error) {
	x, err := ReadExperiment(s.Dir)
	if err != nil {
		return nil, err
	}
	records, err := ReadRecords(s, logf)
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
	var trials []explain.Trials // one element per cell (benchmark case)
	for i := range cells {
		pairs := cells[i].Between(base, head)
		trials = append(trials, explain.PairsOf(&pairs))
	}
	if err := addProfiles(trials, s, x, base, head, logf); err != nil {
		return nil, err
	}
	// Reuse the gate's verdict only if it answers the same question: is the second of two arms worse than the first? A verdict
	// on three or more arms is reached differently.
	if result, ok := Judge(x, x.Spec, records).(TwoArms); ok && base == names[0] {
		markWorse(trials, result.Verdict)
		trials = append(trials, slowVersusFast(trials, result.Verdict)...)
	}
	e := explain.Explain(base, head, trials)
	e.Profile = "matrix ab --explain --resume " + s.Dir // the command that would add CPU profiles
	return e, nil
}

// markWorse copies the gate's findings into trials: the metrics that regressed, and the cells in which only head has invalid
// trials.
func markWorse(trials []explain.Trials, v *verdict.Verdict) {
	for _, m := range v.Metrics {
		if m.Outcome == verdict.Fail {
			t := trialsOf(trials, m.Cell)
			t.Failed = append(t.Failed, m.Metric)
		}
	}
	// A single cell may have too few invalid trials to be significant, so also test the sum over all cells.
	var total verdict.CellDrops
	for i := range v.Dropped {
		total.Base.Invalid += v.Dropped[i].Base.Invalid
		total.Head.Invalid += v.Dropped[i].Head.Invalid
	}
	for i := range v.Dropped {
		d := &v.Dropped[i]
		contributesToTotal := total.OnlyInHead() && d.Head.Invalid > 0
		if d.OnlyInHead() || contributesToTotal {
			trialsOf(trials, d.Cell).OnlyHeadInvalid = true
		}
	}
}

// trialsOf returns the trials of the named cell, which must exist. Every cell in the verdict does, because the verdict and
// trials are computed from the same records.
func trialsOf(trials []explain.Trials, cell string) *explain.Trials {
	return &trials[slices.IndexFunc(trials, func(t explain.Trials) bool { return t.Name == cell })]
}

// slowVersusFast handles intermittent regressions, where some of head's trials are much slower than the rest and base has
// hardly any such trials. For each affected cell it returns an extra comparison: head's slow trials against head's fast trials.
func slowVersusFast(trials []explain.Trials, v *verdict.Verdict) []explain.Trials {
	var out []explain.Trials
	for _, m := range v.Modes {
		if !m.Regression {
			continue
		}
		cell := trialsOf(trials, m.Cell)
		metric := cell.Case.ComparedMetrics()[0]    // the cell's main metric, to which m.Limit refers
		slowBelow := metric.Speed(float64(m.Limit)) // Speed converts any metric so that higher is better
		t := explain.Trials{
			Name: cell.Name, Case: cell.Case, BaseName: "its fast trials", HeadName: "the slow trials of head",
			Failed: []runrecord.Metric{metric},
		}
		for _, r := range cell.Head {
			if metric.Speed(metric.Value(r)) < slowBelow {
				t.Head = append(t.Head, r)
			} else {
				t.Base = append(t.Base, r)
			}
		}
		out = append(out, t)
	}
	return out
}

// addProfiles attaches the session's CPU profiles of base and head to the matching cells. It skips unreadable profiles.
func addProfiles(
	trials []explain.Trials, s *runrecord.Session, x *Experiment, base, head string, logf func(format string, args ...any),
) error {
	records, err := runrecord.NewSessionReader(logf).All(s, runrecord.ProfiledFile)
	if err != nil {
		return err
	}
	for _, r := range records {
		cell := verdict.CellName(r, x.ArmFactors...)
		i := slices.IndexFunc(trials, func(t explain.Trials) bool { return t.Name == cell })
		if i < 0 || r.Arm == nil || !r.Valid {
			continue
		}
		profiles := explain.ReadProfiles(s, []*runrecord.Record{r}, logf)
		switch *r.Arm {
		case base:
			trials[i].BaseProfiles = append(trials[i].BaseProfiles, profiles...)
		case head:
			trials[i].HeadProfiles = append(trials[i].HeadProfiles, profiles...)
		}
	}
	return nil
}
