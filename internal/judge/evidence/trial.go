package evidence

import (
	"slices"
	"strings"

	"felix/internal/judge/stat"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Trial is what one trial has found. It is small, so that a program can keep those of many sessions.
type Trial struct {
	serverID  string
	fault     finding.Cause // "" if it has none
	unread    bool
	anomalies []runrecord.Tally // by runrecord.AnomalyKinds; nil unless the trial is valid
	warnings  []finding.Code    // about the server, if the trial is valid
}

// Of returns what a record has found. Anomalies count only in a valid trial, where the guarantee allows them. In any other
// they are a fault already, or may follow from what has disturbed it.
func Of(r *runrecord.Record) Trial {
	t := Trial{serverID: r.ServerID, unread: IsUnread(r)}
	if r.HasFault() {
		t.fault, _ = r.Why()
	}
	if r.Outcome() == runrecord.Valid {
		t.anomalies = make([]runrecord.Tally, len(runrecord.AnomalyKinds))
		for i, kind := range runrecord.AnomalyKinds {
			t.anomalies[i] = r.Anomaly(kind)
		}
		for _, f := range r.AllFindings() {
			saysMore := f.Code != finding.CodeSurvivorsOnly // than the anomalies do
			if f.Blame.OfSystem() && saysMore && !slices.Contains(t.warnings, f.Code) {
				t.warnings = append(t.warnings, f.Code)
			}
		}
	}
	return t
}

// IsUnread reports whether the trial has no fault only as far as is known, because its final read has failed. r may be nil.
func IsUnread(r *runrecord.Record) bool {
	if r == nil || r.Outcome() == runrecord.Valid || r.Interrupted || r.HasFault() {
		return false
	}
	return slices.ContainsFunc(r.AllFindings(), func(f finding.Finding) bool { return f.Cause() == finding.CauseUnchecked })
}

func (t Trial) hasFault() bool { return t.fault != "" }
func (t Trial) isUnread() bool { return t.unread }

func (t Trial) anomaly(kind runrecord.AnomalyKind) runrecord.Tally {
	if t.anomalies == nil {
		return runrecord.Tally{}
	}
	return t.anomalies[slices.Index(runrecord.AnomalyKinds, kind)]
}

// Trials are those of one server, or of one side of a comparison.
type Trials []Trial

// OfAll returns what the records have found. It skips nil, which stands for a missing trial.
func OfAll(records []*runrecord.Record) Trials {
	trials := make(Trials, 0, len(records))
	for _, r := range records {
		if r != nil {
			trials = append(trials, Of(r))
		}
	}
	return trials
}

// count returns how many of the trials match. Trials that share a server process count as one.
func (ts Trials) count(matches func(Trial) bool) (n, of int) {
	var matching, all stat.Blocks
	for _, t := range ts {
		all.Add(t.serverID)
		if matches(t) {
			matching.Add(t.serverID)
		}
	}
	return matching.Len(), all.Len()
}

// Causes names the faults of the trials, as "crash, lost messages". It is "" if they have none.
func (ts Trials) Causes() string {
	var causes []string
	for _, t := range ts {
		if t.hasFault() {
			causes = append(causes, string(t.fault))
		}
	}
	return strings.Join(phrase.Distinct(causes), ", ")
}

// Anomaly adds up one kind over the valid trials.
func (ts Trials) Anomaly(kind runrecord.AnomalyKind) (sum runrecord.Tally) {
	for _, t := range ts {
		sum = sum.Plus(t.anomaly(kind))
	}
	return sum
}

// Allowed lists the anomalies of the valid trials, as "refused 1500 of 2000 (75 %)". It is "" if they have none.
func (ts Trials) Allowed() string {
	var parts []string
	for _, kind := range runrecord.AnomalyKinds {
		if sum := ts.Anomaly(kind); sum.Count > 0 {
			parts = append(parts, string(kind)+" "+sum.String())
		}
	}
	return strings.Join(parts, ", ")
}

// Warnings counts the warnings about the server in the valid trials, as "long-drain in 3 trials". It is "" if they have none.
func (ts Trials) Warnings() string { return Case{Head: ts}.NewWarnings() }

// NewWarnings is like Warnings for the trials of head, but leaves out what a trial of base has too. A warning has no weight.
func (c Case) NewWarnings() string {
	trials := map[string]int{}
	for _, t := range c.Head {
		for _, code := range t.warnings {
			trials[code.String()]++
		}
	}
	for _, t := range c.Base {
		for _, code := range t.warnings {
			delete(trials, code.String())
		}
	}
	var parts []string
	for _, name := range phrase.MostFrequentFirst(trials) {
		parts = append(parts, name+" in "+phrase.Count(trials[name], "trial"))
	}
	return strings.Join(parts, ", ")
}
