package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/pairing"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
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
		j.Notes = append(j.Notes, Reason{}.Saying("servers stayed up for several pairs: tests, intervals and n count the pairs of one server process as one"))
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
	builds := buildsOf(trials)
	if reasons := slices.Concat(unfitSetups(trials), builds.mixed(), builds.differentToolchains(), s.differentMetrics(trials)); len(reasons) > 0 {
		v.cannotJudge(reasons...)
		return true
	}
	v.Notes, v.Unvaried = append(v.Notes, trialNotes(trials)...), unvariedReasons(examined)
	if slices.ContainsFunc(examined, measuringChanged) { // the records tell that even if a build has no digest
		v.Outcome = Inconclusive
		v.Reasons = append(v.Reasons, Reason{Code: CodeUnusable}.Saying("%s; measure both sides with matrix ab --bench head", runrecord.MeasuringChanged))
		return true
	}
	if builds.differIn(benchFact) {
		v.Outcome = Inconclusive
		v.Reasons = append(v.Reasons, Reason{Code: CodeUnusable}.Saying(
			"the benchmark harness differs between %s and %s (bench_digest): measure both with matrix ab --bench head", BaseSide, HeadSide))
		return true
	}
	return false
}

// unvariedReasons names each condition in which the valid pairs of some case differ between the arms.
func unvariedReasons(examined []examinedCase) (reasons []Reason) {
	const baseVerb, headVerb = "%[1]s", "%[2]s" // the sides get their names when the reason is printed
	var found unvaried.Differences
	for i := range examined {
		e := &examined[i]
		var base, head []*runrecord.Record
		for _, p := range e.validPairs {
			base, head = append(base, p.Base), append(head, p.Head)
		}
		found = append(found, unvaried.Find(unvaried.SideOf(baseVerb, base), unvaried.SideOf(headVerb, head)).In(e.paired.Name)...)
	}
	for _, d := range found.Briefly() {
		reason := Reason{Case: d.Case}
		d.Case = ""
		reasons = append(reasons, reason.Saying(d.String(), BaseSide, HeadSide))
	}
	return reasons
}

// measuringChanged reports whether an older bench has distorted a judged metric on one side of the case.
func measuringChanged(e examinedCase) bool {
	return slices.ContainsFunc(e.validPairs, func(p *pairing.Pair) bool { return !p.MeasuredAlike(e.gated...) })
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

// unfitSetups finds trials on different hosts, with instruments, or of builds whose options change the program's speed.
func unfitSetups(trials []armTrial) (reasons []Reason) {
	hosts, instruments, options := map[string]int{}, map[string]int{}, map[string]map[string]int{pairing.Base: {}, pairing.Head: {}}
	for _, t := range trials {
		hosts[t.Host.Fingerprint]++
		for _, instrument := range t.Perturbed {
			instruments[instrument]++
		}
		for option, used := range map[string]bool{"-race": t.Build.Race, "coverage": t.Build.Coverage, "-N (not optimised)": !t.Build.Optimized} {
			if used {
				options[t.arm][option]++
			}
		}
	}
	unusable := Reason{Code: CodeUnusable}
	if delete(hosts, ""); len(hosts) > 1 {
		reasons = append(reasons, unusable.Saying("the trials ran on different hosts, which cannot be compared: %s", formatCounts(hosts)))
	}
	if len(instruments) > 0 {
		reasons = append(reasons, unusable.Saying("instruments disturbed the trials: %s", formatCounts(instruments)))
	}
	for _, arm := range []string{pairing.Base, pairing.Head} {
		for _, option := range slices.Sorted(maps.Keys(options[arm])) {
			reasons = append(reasons, unusable.Saying("%s is built with %s, which distorts what is measured (%d trials)",
				Role(arm == pairing.Head), option, options[arm][option]))
		}
	}
	return reasons
}

// mixed finds arms whose trials do not all come from one build.
func (b armBuilds) mixed() (reasons []Reason) {
	for _, arm := range []string{pairing.Base, pairing.Head} {
		if n := len(b[arm].Only(idFact)); n > 1 {
			reasons = append(reasons, Reason{Code: CodeUnusable}.Saying("%s has trials of %d different builds: %s", Role(arm == pairing.Head), n, b.list(arm, idFact)))
		}
	}
	return reasons
}

func (b armBuilds) differentToolchains() []Reason {
	if !b.differIn(goFact) {
		return nil
	}
	return []Reason{Reason{Code: CodeUnusable}.Saying("%s is built by %s and %s by %s: build both with one toolchain",
		BaseSide, b.list(pairing.Base, goFact), HeadSide, b.list(pairing.Head, goFact))}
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

// armBuilds describes the builds of each arm. A fact has a term for each value that it has in the arm's trials.
type armBuilds map[string]casekey.Key

const (
	idFact    = "id" // the digest of the binary, or else of the source tree
	goFact    = "go"
	pgoFact   = "pgo"
	benchFact = "bench" // the version of the benchmark harness
)

func buildsOf(trials []armTrial) armBuilds {
	builds := armBuilds{}
	for _, t := range trials {
		facts := casekey.Key{}.With(goFact, t.Build.Go).With(pgoFact, strconv.FormatBool(t.Build.PGO))
		if t.Build.BenchDigest != nil {
			facts = facts.With(benchFact, *t.Build.BenchDigest)
		}
		if t.Build.BinarySHA256 != nil {
			facts = facts.With(idFact, "binary "+*t.Build.BinarySHA256)
		} else if t.Build.TreeDigest != nil {
			facts = facts.With(idFact, "tree "+*t.Build.TreeDigest)
		}
		_, own := casekey.Split(builds[t.arm], facts)
		builds[t.arm] = append(builds[t.arm], own[1]...)
	}
	return builds
}

// differIn reports whether the arms have different values of a fact. An arm without any value is not compared.
func (b armBuilds) differIn(fact string) bool {
	base, head := b[pairing.Base].Only(fact), b[pairing.Head].Only(fact)
	return len(base) > 0 && len(head) > 0 && len(casekey.Differing(base, head)) > 0
}

func (b armBuilds) list(arm, fact string) string {
	var values []string
	for _, t := range b[arm].Only(fact) {
		values = append(values, t.Level)
	}
	slices.Sort(values)
	return strings.Join(values, ", ")
}

// formatCounts formats trial counts as "a (3 trials), b (5 trials)", sorted by key.
func formatCounts(trials map[string]int) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(trials)) {
		out = append(out, fmt.Sprintf("%s (%d trials)", k, trials[k]))
	}
	return strings.Join(out, ", ")
}
