package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/judge/pairing"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
)

// The checks that can decide a verdict whatever its metrics say all follow one convention: a check
// that finds a problem sets v.Outcome, appends to v.Reasons and returns decided = true. The verdict
// is then final, and the caller runs no further check.

// examineCases separates the usable pairs from the rest, counts the tests, and checks that the trials allow a fair one.
func (j *judge) examineCases(allCases []pairing.PairedCase) (decided bool) {
	s := j.spec
	shared, notes, err := s.sharedCases(j.listScouts(allCases))
	j.Notes = append(j.Notes, notes...)
	var cases []runrecord.Case
	for _, c := range shared {
		e := s.examine(c)
		j.cases, j.Dropped, cases = append(j.cases, e), append(j.Dropped, e.drops), append(cases, c.Case)
		if !e.isScout {
			j.Tests += len(e.gated) - len(s.withoutAdded(e.gated))
		}
	}
	if err == nil {
		var main int
		main, err = j.specSoFar().Tests(cases)
		j.Tests += main
		err = cmp.Or(err, s.CheckFeasible(main*j.comparisons))
	}
	if err != nil {
		j.cannotJudge(Unusable(err))
		return true
	}
	if slices.ContainsFunc(j.cases, func(e examinedCase) bool { return e.hasStints() }) {
		j.Notes = append(j.Notes, Reason{Code: CodeMethod}.Saying("servers stayed up for several pairs: tests, intervals and n count the pairs of one server process as one"))
	}
	return j.checkComparable(s, j.cases)
}

// checkFlaws requires that no case has a flaw that more pairs will not mend.
func (j *judge) checkFlaws() (decided bool) {
	for i := range j.cases {
		if e := &j.cases[i]; e.hopeless {
			j.cannotJudge(e.flaws...)
			decided = true
		}
	}
	return decided
}

// checkComparable requires one host, comparable builds and the same benchmark code for all trials. It
// also adds the warnings about the trials to v.Notes.
func (v *Verdict) checkComparable(s *Spec, examined []examinedCase) (decided bool) {
	trials := validTrials(examined)
	base, head := sidesOf(trials)
	found := (unvaried.Unfit | unvaried.MixedBuilds | unvaried.OtherToolchain | unvaried.OtherBench).Between(base, head)
	if reasons := append(unfitReasons(found, base, head), s.differentMetrics(trials)...); len(reasons) > 0 {
		v.cannotJudge(reasons...)
		return true
	}
	v.Notes = append(v.Notes, trialNotes(trials)...)
	if unvaried.Profile.Differs(base, head) {
		v.Notes = append(v.Notes, Reason{}.Saying("only one arm was compiled with PGO, which can explain a difference"))
	}
	var differing unvaried.Differences
	for i := range examined {
		e := &examined[i]
		base, head := e.sides()
		differing = append(differing, unvaried.Find(base, head).In(e.paired.Name)...)
		found |= unvaried.OtherMeasuring.Between(base, head, e.gated...) // the records tell that even if a build has no digest
	}
	v.Unvaried = unvariedReasons(differing)
	switch unusable := (Reason{Code: CodeUnusable}); {
	case found.Has(unvaried.OtherMeasuring):
		v.Reasons = append(v.Reasons, unusable.Saying("%s; measure both sides with matrix ab --bench head", runrecord.MeasuringChanged))
	case found.Has(unvaried.OtherBench):
		v.Reasons = append(v.Reasons, unusable.Saying(
			"the benchmark harness differs between %s and %s (bench_digest): measure both with matrix ab --bench head", BaseSide, HeadSide))
	default:
		return false
	}
	v.Outcome = Inconclusive
	return true
}

// sides returns the valid pairs of the case. Their names are the verbs of a Reason, which gets the real ones when it is printed.
func (e *examinedCase) sides() (base, head unvaried.Side) {
	var ofBase, ofHead []*runrecord.Record
	for _, p := range e.validPairs {
		ofBase, ofHead = append(ofBase, p.Base), append(ofHead, p.Head)
	}
	return unvaried.SideOf("%[1]s", ofBase), unvaried.SideOf("%[2]s", ofHead)
}

// unvariedReasons names each condition in which the valid pairs of some case differ between the arms.
func unvariedReasons(found unvaried.Differences) (reasons []Reason) {
	for _, d := range found.Briefly() {
		reason := Reason{Case: d.Case}
		d.Case = ""
		reasons = append(reasons, reason.Saying(d.String(), BaseSide, HeadSide))
	}
	return reasons
}

// A comparison must be fair before any statistics are computed: both arms must have run the same cases
// on the same host and with comparable builds.

// sharedCases returns the cases in which both arms have trials. Any other case is an error, or only a
// note if s.AllowMissing names the case.
func (s *Spec) sharedCases(cases []pairing.PairedCase) (shared []*pairing.PairedCase, notes []Reason, err error) {
	var unshared []string
	seen := map[string]bool{}
	for i := range cases {
		c := &cases[i]
		if seen[c.Name] {
			return nil, nil, fmt.Errorf("case %q occurs twice", c.Name)
		}
		seen[c.Name] = true

		switch problem := whyUnshared(c); {
		case problem == "":
			shared = append(shared, c)
		case slices.Contains(s.AllowMissing, c.Name):
			notes = append(notes, Reason{Code: CodeNotJudged}.Saying("case %s (allowed by allow_missing)", problem))
		default:
			unshared = append(unshared, problem)
		}
	}
	if len(unshared) > 0 {
		return nil, notes, fmt.Errorf("base and head have different cases: %s; "+
			"to leave a case out, name it in allow_missing", strings.Join(unshared, ", "))
	}
	if len(shared) == 0 {
		return nil, notes, errors.New("no cases: nothing was measured")
	}
	return shared, notes, nil
}

// whyUnshared says which arm has trials in the case, or returns "" if both have.
func whyUnshared(c *pairing.PairedCase) string {
	inBase, inHead := c.HasTrials()
	switch {
	case inBase && inHead:
		return ""
	case inBase:
		return fmt.Sprintf("%q only in base", c.Name)
	case inHead:
		return fmt.Sprintf("%q only in head", c.Name)
	}
	return fmt.Sprintf("%q in neither arm", c.Name)
}

// armTrial is one valid trial, labelled with its case and arm.
type armTrial struct {
	*runrecord.Record
	arm      string
	caseName string
	ofScout  bool
	judgedAs *runrecord.Case // the case that both arms share
}

// validTrials returns every valid trial, even if the other trial of its pair is invalid.
func validTrials(cases []examinedCase) []armTrial {
	var trials []armTrial
	for _, e := range cases {
		for _, p := range e.pairs {
			if pairing.IsValid(p.Base) {
				trials = append(trials, armTrial{Record: p.Base, arm: pairing.Base, caseName: e.paired.Name, judgedAs: &e.paired.Case, ofScout: e.isScout})
			}
			if pairing.IsValid(p.Head) {
				trials = append(trials, armTrial{Record: p.Head, arm: pairing.Head, caseName: e.paired.Name, judgedAs: &e.paired.Case, ofScout: e.isScout})
			}
		}
	}
	return trials
}

// sidesOf sorts the trials of all cases by their arm.
func sidesOf(trials []armTrial) (base, head unvaried.Side) {
	arms := map[string][]*runrecord.Record{}
	for _, t := range trials {
		arms[t.arm] = append(arms[t.arm], t.Record)
	}
	return unvaried.SideOf(pairing.Base, arms[pairing.Base]), unvaried.SideOf(pairing.Head, arms[pairing.Head])
}

// unfitReasons describes the obstacles that leave a gate nothing to judge.
func unfitReasons(found unvaried.Obstacles, base, head unvaried.Side) (reasons []Reason) {
	add := func(format string, args ...any) {
		reasons = append(reasons, Reason{Code: CodeUnusable}.Saying(format, args...))
	}
	if found.Has(unvaried.OtherHost) {
		hosts := unvaried.Host.Count(base, head)
		if len(hosts) < 2 {
			hosts = unvaried.CPUModel.Count(base, head)
		}
		add("the trials ran on different hosts, which cannot be compared: %s", formatCounts(hosts))
	}
	if found.Has(unvaried.Instrumented) {
		add("instruments disturbed the trials: %s", formatCounts(unvaried.Instruments.Count(base, head)))
	}
	for _, s := range []unvaried.Side{base, head} {
		role := Role(s.Name == pairing.Head)
		if flags := unvaried.BuildFlags.Count(s); len(flags) > 0 {
			add("the build of %s distorts what is measured: %s", role, formatCounts(flags))
		}
		if programs := unvaried.Program.Values(s); len(programs) > 1 {
			add("%s has trials of %d different builds: %s", role, len(programs), strings.Join(programs, ", "))
		}
	}
	if found.Has(unvaried.OtherToolchain) {
		add("%s is built by %s and %s by %s: build both with one toolchain",
			BaseSide, strings.Join(unvaried.Go.Values(base), ", "), HeadSide, strings.Join(unvaried.Go.Values(head), ", "))
	}
	return reasons
}

// differentMetrics finds trials whose meaningful metrics are not those of their case. That happens when
// the arms differ in a setting such as the batch size. Memory may be known of one arm only; it is then not judged.
func (s *Spec) differentMetrics(trials []armTrial) (reasons []Reason) {
	seen := map[[3]string]bool{} // many trials have the same case
	for _, t := range trials {
		id := [3]string{t.caseName, t.arm, t.Case.Key}
		if !seen[id] && !t.ofScout && !slices.Equal(withoutMemory(s.mainMetrics(&t.Case)), withoutMemory(s.mainMetrics(t.judgedAs))) {
			reasons = append(reasons, Reason{Code: CodeUnusable, Case: t.caseName}.Saying(
				"%s measured a case with other metrics (%s)", Role(t.arm == pairing.Head), t.Case.Key))
		}
		seen[id] = true
	}
	return reasons
}

// formatCounts formats trial counts as "a (3 trials), b (5 trials)", sorted by key.
func formatCounts(trials map[string]int) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(trials)) {
		out = append(out, fmt.Sprintf("%s (%d trials)", k, trials[k]))
	}
	return strings.Join(out, ", ")
}
