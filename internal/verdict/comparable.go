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

// This file checks that a comparison is fair before any statistics are computed. The two arms, base (the old version) and
// head (the new version), must have run the same cells (benchmark cases) on the same host, with comparable builds.

// sharedCells returns the cells in which both arms have trials. Any other cell is an error, or only a note if
// s.AllowMissing names the cell.
func (s *Spec) sharedCells(cells []Cell) (shared []*Cell, notes []string, err error) {
	var unshared []string
	names := map[string]bool{}
	for i := range cells {
		c := &cells[i]
		if names[c.Name] {
			return nil, nil, fmt.Errorf("cell %q occurs twice", c.Name)
		}
		names[c.Name] = true
		text := ""
		switch inBase, inHead := c.hasTrials(); {
		case inBase && inHead:
			shared = append(shared, c)
			continue
		case inBase:
			text = fmt.Sprintf("%q only in base", c.Name)
		case inHead:
			text = fmt.Sprintf("%q only in head", c.Name)
		default:
			text = fmt.Sprintf("%q in neither arm", c.Name)
		}
		if slices.Contains(s.AllowMissing, c.Name) {
			notes = append(notes, "not judged: cell "+text+" (allowed by allow_missing)")
		} else {
			unshared = append(unshared, text)
		}
	}
	switch {
	case len(unshared) > 0:
		return nil, notes, fmt.Errorf("base and head have different cells: %s; to leave a cell out, name it in allow_missing",
			strings.Join(unshared, ", "))
	case len(shared) == 0:
		return nil, notes, errors.New("no cells: nothing was measured")
	}
	return shared, notes, nil
}

// armTrial is one valid benchmark run, labelled with its cell and arm. The matching run of the other arm may be invalid.
type armTrial struct {
	cell  string
	gated []runrecord.Metric // the metrics that the gate judges in this cell
	arm   string
	*runrecord.Record
}

func validTrials(cells []examinedCell) []armTrial {
	var out []armTrial
	for _, e := range cells {
		for _, p := range e.pairs {
			if isValid(p.Base) {
				out = append(out, armTrial{e.cell.Name, e.gated, Base, p.Base})
			}
			if isValid(p.Head) {
				out = append(out, armTrial{e.cell.Name, e.gated, Head, p.Head})
			}
		}
	}
	return out
}

// notComparable returns the reasons why the trials cannot be compared whatever their results, for example different hosts
// or a build with -race. It returns nil if there are none.
func (s *Spec) notComparable(trials []armTrial) []string {
	hosts, instruments, badBuilds := map[string]int{}, map[string]int{}, map[string]int{} // values are trial counts
	builds, toolchains := newByArm(), newByArm()
	metricMismatches := map[string]bool{}
	for _, t := range trials {
		if t.Host.Fingerprint != "" {
			hosts[t.Host.Fingerprint]++
		}
		for _, instrument := range t.Perturbed {
			instruments[instrument]++
		}
		if t.Build.Race {
			badBuilds[t.arm+" is built with -race"]++
		}
		if t.Build.Coverage {
			badBuilds[t.arm+" is built with coverage"]++
		}
		if !t.Build.Optimized {
			badBuilds[t.arm+" is built with -N (not optimised)"]++
		}
		if id := buildID(&t.Build); id != "" {
			builds[t.arm][id] = true
		}
		toolchains[t.arm][t.Build.Go] = true
		// The arms may differ in a setting, such as the batch size, that changes which metrics are meaningful.
		if !slices.Equal(GatedMetrics(s.Metrics, &t.Case), t.gated) {
			metricMismatches[fmt.Sprintf("%s: %s measured a case with other metrics (%s)", t.cell, t.arm, t.Case.Key)] = true
		}
	}
	var problems []string
	if len(hosts) > 1 {
		problems = append(problems, "the trials ran on different hosts, which cannot be compared: "+formatCounts(hosts))
	}
	if len(instruments) > 0 {
		problems = append(problems, "instruments disturbed the trials: "+formatCounts(instruments))
	}
	for _, text := range slices.Sorted(maps.Keys(badBuilds)) {
		problems = append(problems, fmt.Sprintf("%s, which distorts what is measured (%d trials)", text, badBuilds[text]))
	}
	for _, arm := range []string{Base, Head} {
		if n := len(builds[arm]); n > 1 {
			problems = append(problems, fmt.Sprintf("%s has trials of %d different builds: %s", arm, n, builds.list(arm)))
		}
	}
	if toolchains.differ() {
		problems = append(problems, fmt.Sprintf("base is built by %s and head by %s: build both with one toolchain",
			toolchains.list(Base), toolchains.list(Head)))
	}
	return append(problems, slices.Sorted(maps.Keys(metricMismatches))...)
}

// benchDiffers returns a reason if the arms were measured by different versions of the benchmark code, and "" otherwise.
func benchDiffers(trials []armTrial) string {
	digests := newByArm()
	for _, t := range trials {
		if t.Build.BenchDigest != nil {
			digests[t.arm][*t.Build.BenchDigest] = true
		}
	}
	if digests.differ() {
		return "the measuring code differs between base and head (bench_digest): measure both with matrix ab --bench head"
	}
	return ""
}

// trialNotes returns warnings about the trials, such as a noisy machine. The warnings do not affect the outcome.
func trialNotes(trials []armTrial) []string {
	var unknownHost, unknownBench, noisy, undersized, uncalibrated, slowLink int
	usesPGO := newByArm()
	for _, t := range trials {
		if t.Host.Fingerprint == "" {
			unknownHost++
		}
		if t.Build.BenchDigest == nil {
			unknownBench++
		}
		if n := t.Host.Noise; n != nil && (n.Grade == "noisy" || n.Grade == "contaminated") {
			noisy++
		}
		if g := workload.Grade(t.SizeGrade); g == workload.GradeUndersized || g == workload.GradeBufferAbsorbed {
			undersized++
		}
		if t.Uncalibrated {
			uncalibrated++
		}
		if t.LinkWasSlow() {
			slowLink++
		}
		usesPGO[t.arm][strconv.FormatBool(t.Build.PGO)] = true
	}
	var notes []string
	for _, note := range []struct {
		n    int
		text string
	}{
		{unknownHost, "do not name their host"},
		{unknownBench, "do not name the measuring code"},
		{noisy, "ran while other programs used the machine"},
		{undersized, "were too short for a rate: they show how fast buffers fill"},
		{uncalibrated, "had a latency too low or a rate too high for the bench, according to its calibration"},
		{slowLink, "overloaded the emulated link, so it delayed or dropped more than --link says"},
	} {
		if note.n > 0 {
			notes = append(notes, fmt.Sprintf("%d of %d trials %s", note.n, len(trials), note.text))
		}
	}
	if usesPGO.differ() {
		notes = append(notes, "only one arm was compiled with a CPU profile (default.pgo), which can explain a difference")
	}
	return notes
}

// byArm maps each arm to the set of values that a property, such as the Go version, takes in the arm's trials.
type byArm map[string]map[string]bool

func newByArm() byArm { return byArm{Base: {}, Head: {}} }

// differ reports whether the arms have different values. An arm without any value is not compared.
func (b byArm) differ() bool {
	return len(b[Base]) > 0 && len(b[Head]) > 0 && !maps.Equal(b[Base], b[Head])
}

func (b byArm) list(arm string) string { return strings.Join(slices.Sorted(maps.Keys(b[arm])), ", ") }

// buildID identifies a build by the digest of its binary, or else of its source tree. It returns "" if both are unknown.
func buildID(b *runrecord.Build) string {
	switch {
	case b.BinarySHA256 != nil:
		return "binary " + *b.BinarySHA256
	case b.TreeDigest != nil:
		return "tree " + *b.TreeDigest
	}
	return ""
}

// formatCounts formats trial counts as "a (3 trials), b (5 trials)", sorted by key.
func formatCounts(trials map[string]int) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(trials)) {
		out = append(out, fmt.Sprintf("%s (%d trials)", k, trials[k]))
	}
	return strings.Join(out, ", ")
}
