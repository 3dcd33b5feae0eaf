package verdict

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// The checks that can decide a verdict whatever its metrics say all follow one convention: a check
// that finds a problem sets v.Outcome, appends to v.Reasons and returns decided = true. The verdict
// is then final, and the caller runs no further check.

// examineCells separates the usable pairs from the rest, among the first plannedPairs of each cell that has not retired.
// It then checks that they allow a fair test. The share of dropped pairs is taken of dropBase.
func (v *Verdict) examineCells(s *Spec, cells []Cell, plannedPairs, dropBase int) (examined []examinedCell, decided bool) {
	shared, notes, err := s.sharedCells(cells)
	v.Notes = append(v.Notes, notes...)
	if err != nil {
		v.cannotJudge(err.Error())
		return nil, true
	}
	for _, c := range shared {
		e := s.examine(c, v.pairsOf(c.Name, plannedPairs))
		examined = append(examined, e)
		v.Dropped = append(v.Dropped, e.drops)
	}

	decided = v.checkTestCount(s, examined) ||
		v.checkComparable(s, examined) ||
		v.checkDroppedPairs(s, examined, dropBase)
	if decided {
		return nil, true
	}
	return examined, false
}

// checkTestCount counts the tests in v.Tests. Every cell needs at least one, and there must not be so
// many that the planned pairs could never prove a regression.
func (v *Verdict) checkTestCount(s *Spec, examined []examinedCell) (decided bool) {
	var cases []runrecord.Case
	for i := range examined {
		e := &examined[i]
		cases = append(cases, e.cell.Case)
		if len(e.gated) == 0 {
			v.cannotJudge(fmt.Sprintf("%s: %v", e.cell.Name, errNothingGated))
			return true
		}
		v.Tests += len(s.withoutBeside(e.gated))
	}
	limits, err := countLimits(s.Limits, cases)
	v.Tests += limits
	if err == nil {
		err = s.CheckFeasible(v.Tests)
	}
	if err != nil {
		v.cannotJudge(err.Error())
		return true
	}
	return false
}

// checkComparable requires one host, comparable builds and the same benchmark code for all trials. It
// also adds the warnings about the trials to v.Notes.
func (v *Verdict) checkComparable(s *Spec, examined []examinedCell) (decided bool) {
	trials := validTrials(examined)
	if reasons := s.whyNotComparable(trials); len(reasons) > 0 {
		v.cannotJudge(reasons...)
		return true
	}
	v.Notes = append(v.Notes, trialNotes(trials)...)
	if buildsOf(trials).differIn(benchFact) {
		v.Outcome = Inconclusive
		v.Reasons = append(v.Reasons, "the measuring code differs between base and head (bench_digest): "+
			"measure both with matrix ab --bench head")
		return true
	}
	return false
}

// checkDroppedPairs requires that no cell has dropped more than s.MaxDropped of its planned pairs.
func (v *Verdict) checkDroppedPairs(s *Spec, examined []examinedCell, plannedPairs int) (decided bool) {
	reasons := s.tooManyDropped(examined, plannedPairs)
	if len(reasons) == 0 {
		return false
	}
	v.cannotJudge(reasons...)
	return true
}

// collectValues returns the values of every judged metric. It decides the verdict if a required metric
// is missing.
func (v *Verdict) collectValues(s *Spec, examined []examinedCell) (values []pairedValues, decided bool) {
	values, notes, problems := s.gatedValues(examined)
	v.Notes = append(v.Notes, notes...)
	if len(problems) > 0 {
		v.cannotJudge(problems...)
		return nil, true
	}
	for i := range examined {
		v.NotJudged += len(examined[i].gated)
	}
	v.NotJudged -= len(values)
	return values, false
}

// checkMachineSpeed requires that the machine was equally fast for base and head. The evidence comes
// from sentinels, fixed workloads that run next to each trial. Unless s.SentinelOptional is set, enough
// pairs must have one.
func (v *Verdict) checkMachineSpeed(s *Spec, examined []examinedCell) (decided bool) {
	readings, missing, pairs := sentinelReadings(examined)
	speedChanged := false
	for _, probe := range slices.Sorted(maps.Keys(readings)) {
		r := s.testSentinel(probe, readings[probe])
		v.Sentinels = append(v.Sentinels, r)
		if r.SpeedChanged {
			speedChanged = true
			v.Reasons = append(v.Reasons, r.String())
		}
	}
	if speedChanged {
		v.Outcome = Inconclusive
		return true
	}

	if !s.exceedsMaxDropped(missing, pairs) {
		return false
	}
	text := fmt.Sprintf("%d of %d pairs have no speed check of the machine, "+
		"so a change of the machine would go unnoticed", missing, pairs)
	if s.SentinelOptional {
		v.Notes = append(v.Notes, text)
		return false
	}
	v.cannotJudge(text)
	return true
}

// checkEnoughValidPairs requires that every tested metric has enough valid pairs to be able to fail.
func (v *Verdict) checkEnoughValidPairs(s *Spec) (decided bool) {
	need := s.MinPairs(v.Tests)
	for i := range v.Metrics {
		if r := &v.Metrics[i]; r.N < need && !v.HasRetired(r.Cell) {
			v.cannotJudge(fmt.Sprintf("%s: %d valid pairs are too few to find a regression: want at least %d",
				CellMetric(r.Cell, r.Metric), r.N, need))
			decided = true
		}
	}
	return decided
}

// A comparison must be fair before any statistics are computed: both arms must have run the same cells
// on the same host and with comparable builds.

// sharedCells returns the cells in which both arms have trials. Any other cell is an error, or only a
// note if s.AllowMissing names the cell.
func (s *Spec) sharedCells(cells []Cell) (shared []*Cell, notes []string, err error) {
	var unshared []string
	seen := map[string]bool{}
	for i := range cells {
		c := &cells[i]
		if seen[c.Name] {
			return nil, nil, fmt.Errorf("cell %q occurs twice", c.Name)
		}
		seen[c.Name] = true

		switch problem := whyUnshared(c); {
		case problem == "":
			shared = append(shared, c)
		case slices.Contains(s.AllowMissing, c.Name):
			notes = append(notes, "not judged: case "+problem+" (allowed by allow_missing)")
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

// whyUnshared says which arm has trials in the cell, or returns "" if both have.
func whyUnshared(c *Cell) string {
	inBase, inHead := c.hasTrials()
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

// armTrial is one valid trial, labelled with its cell and arm.
type armTrial struct {
	*runrecord.Record
	arm   string
	cell  string
	gated []runrecord.Metric // the metrics that the gate judges in this cell
}

// validTrials returns every valid trial, even if the other trial of its pair is invalid.
func validTrials(cells []examinedCell) []armTrial {
	var trials []armTrial
	for _, e := range cells {
		for _, p := range e.pairs {
			if isValid(p.Base) {
				trials = append(trials, armTrial{Record: p.Base, arm: Base, cell: e.cell.Name, gated: e.gated})
			}
			if isValid(p.Head) {
				trials = append(trials, armTrial{Record: p.Head, arm: Head, cell: e.cell.Name, gated: e.gated})
			}
		}
	}
	return trials
}

// whyNotComparable returns the reasons why the trials cannot be compared, whatever their results. Each
// function that it calls looks for one kind of problem and returns nil if there is none.
func (s *Spec) whyNotComparable(trials []armTrial) []string {
	builds := buildsOf(trials)
	return slices.Concat(
		differentHosts(trials),
		disturbingInstruments(trials),
		distortingBuilds(trials),
		builds.mixed(),
		builds.differentToolchains(),
		s.differentMetrics(trials),
	)
}

func differentHosts(trials []armTrial) []string {
	trialsByHost := map[string]int{}
	for _, t := range trials {
		if t.Host.Fingerprint != "" {
			trialsByHost[t.Host.Fingerprint]++
		}
	}
	if len(trialsByHost) <= 1 {
		return nil
	}
	return []string{"the trials ran on different hosts, which cannot be compared: " + formatCounts(trialsByHost)}
}

func disturbingInstruments(trials []armTrial) []string {
	trialsByInstrument := map[string]int{}
	for _, t := range trials {
		for _, instrument := range t.Perturbed {
			trialsByInstrument[instrument]++
		}
	}
	if len(trialsByInstrument) == 0 {
		return nil
	}
	return []string{"instruments disturbed the trials: " + formatCounts(trialsByInstrument)}
}

// distortingBuilds finds compiler options that change the performance of the program.
func distortingBuilds(trials []armTrial) (reasons []string) {
	trialsByProblem := map[string]int{}
	for _, t := range trials {
		if t.Build.Race {
			trialsByProblem[t.arm+" is built with -race"]++
		}
		if t.Build.Coverage {
			trialsByProblem[t.arm+" is built with coverage"]++
		}
		if !t.Build.Optimized {
			trialsByProblem[t.arm+" is built with -N (not optimised)"]++
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(trialsByProblem)) {
		reasons = append(reasons, fmt.Sprintf("%s, which distorts what is measured (%d trials)",
			problem, trialsByProblem[problem]))
	}
	return reasons
}

// mixed finds arms whose trials do not all come from one build.
func (b armBuilds) mixed() (reasons []string) {
	for _, arm := range []string{Base, Head} {
		if n := len(b[arm].Only(idFact)); n > 1 {
			reasons = append(reasons, fmt.Sprintf("%s has trials of %d different builds: %s", arm, n, b.list(arm, idFact)))
		}
	}
	return reasons
}

func (b armBuilds) differentToolchains() []string {
	if !b.differIn(goFact) {
		return nil
	}
	return []string{fmt.Sprintf("base is built by %s and head by %s: build both with one toolchain",
		b.list(Base, goFact), b.list(Head, goFact))}
}

// differentMetrics finds trials whose meaningful metrics are not those of their cell. That happens when
// the arms differ in a setting such as the batch size. Memory may be known of one arm only; it is then not judged.
func (s *Spec) differentMetrics(trials []armTrial) []string {
	reasons := map[string]bool{} // a set, because many trials give the same reason
	for _, t := range trials {
		if !slices.Equal(withoutMemory(s.mainMetrics(&t.Case)), withoutMemory(s.withoutBeside(t.gated))) {
			reason := fmt.Sprintf("%s: %s measured a case with other metrics (%s)", t.cell, t.arm, t.Case.Key)
			reasons[reason] = true
		}
	}
	return slices.Sorted(maps.Keys(reasons))
}

// armBuilds describes the builds of each arm. A fact has a term for each value that it has in the arm's trials.
type armBuilds map[string]workload.Key

const (
	idFact    = "id" // the digest of the binary, or else of the source tree
	goFact    = "go"
	pgoFact   = "pgo"
	benchFact = "bench" // the version of the measuring code
)

func buildsOf(trials []armTrial) armBuilds {
	builds := armBuilds{}
	for _, t := range trials {
		facts := workload.Key{}.With(goFact, t.Build.Go).With(pgoFact, strconv.FormatBool(t.Build.PGO))
		if t.Build.BenchDigest != nil {
			facts = facts.With(benchFact, *t.Build.BenchDigest)
		}
		if t.Build.BinarySHA256 != nil {
			facts = facts.With(idFact, "binary "+*t.Build.BinarySHA256)
		} else if t.Build.TreeDigest != nil {
			facts = facts.With(idFact, "tree "+*t.Build.TreeDigest)
		}
		_, own := workload.Split(builds[t.arm], facts)
		builds[t.arm] = append(builds[t.arm], own[1]...)
	}
	return builds
}

// differIn reports whether the arms have different values of a fact. An arm without any value is not compared.
func (b armBuilds) differIn(fact string) bool {
	base, head := b[Base].Only(fact), b[Head].Only(fact)
	return len(base) > 0 && len(head) > 0 && len(workload.Differing(base, head)) > 0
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

// checkGrossEffects fails the gate if a metric is so much worse, so consistently, that no look need be awaited.
func (v *Verdict) checkGrossEffects(s *Spec, examined []examinedCell) (decided bool) {
	values, _, _ := s.gatedValues(examined) // the first look reports what is missing
	var results []MetricResult
	for i := range values {
		pv := &values[i]
		r := s.testMetric(pv)
		r.Outcome = Inconclusive
		if pairs, factor := pv.grossPairs(r.FailMargin); pairs > 0 {
			r.Outcome, v.Outcome, decided = Fail, Fail, true
			v.Pairs = max(v.Pairs, pv.Len())
			v.Reasons = append(v.Reasons, fmt.Sprintf("%s: %s: at least %.3g times as bad in %d of %d pairs",
				worseWord(r.Metric), r.String(), factor, pairs, r.N))
		}
		results = append(results, r)
	}
	if decided {
		v.Metrics, v.Tests = results, len(results)
	}
	return decided
}
