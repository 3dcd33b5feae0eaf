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

// Before any statistics, this file finds out whether the trials of base, the old version, and head, the new one, can be
// compared at all. They must have run the same cells (benchmark cases) on the same host, for example.

// sharedCells returns the cells that both arms have. It is an error if only one arm has a cell. If Spec.AllowMissing names
// the cell, this becomes a note.
func (s *Spec) sharedCells(cells []Cell) (both []*Cell, notes []string, err error) {
	var unshared []string
	names := map[string]bool{}
	for i := range cells {
		c := &cells[i]
		if names[c.Name] {
			return nil, nil, fmt.Errorf("cell %q occurs twice", c.Name)
		}
		names[c.Name] = true
		text := ""
		switch base, head := c.hasTrials(); {
		case base && head:
			both = append(both, c)
			continue
		case base:
			text = fmt.Sprintf("%q only in base", c.Name)
		case head:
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
	case len(both) == 0:
		return nil, notes, errors.New("no cells: nothing was measured")
	}
	return both, notes, nil
}

// armTrial is a valid trial of one arm, base or head. The other trial of its pair need not be valid.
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

// notComparable returns why the trials cannot be compared, whatever their figures: for example different hosts, or a
// build with -race.
func (s *Spec) notComparable(trials []armTrial) []string {
	hosts, instruments, badBuilds := map[string]int{}, map[string]int{}, map[string]int{} // each with its number of trials
	builds, toolchains := newByArm(), newByArm()
	otherMetrics := map[string]bool{}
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
		// A setting in which the arms differ, such as the batch, can decide which metrics have a meaning.
		if !slices.Equal(GatedMetrics(s.Metrics, &t.Case), t.gated) {
			otherMetrics[fmt.Sprintf("%s: %s measured a case with other metrics (%s)", t.cell, t.arm, t.Case.Key)] = true
		}
	}
	var out []string
	if len(hosts) > 1 {
		out = append(out, "the trials ran on different hosts, which cannot be compared: "+counted(hosts))
	}
	if len(instruments) > 0 {
		out = append(out, "instruments disturbed the trials: "+counted(instruments))
	}
	for _, text := range slices.Sorted(maps.Keys(badBuilds)) {
		out = append(out, fmt.Sprintf("%s, which distorts what is measured (%d trials)", text, badBuilds[text]))
	}
	for _, arm := range []string{Base, Head} {
		if n := len(builds[arm]); n > 1 {
			out = append(out, fmt.Sprintf("%s has trials of %d different builds: %s", arm, n, builds.list(arm)))
		}
	}
	if toolchains.differ() {
		out = append(out, fmt.Sprintf("base is built by %s and head by %s: build both with one toolchain",
			toolchains.list(Base), toolchains.list(Head)))
	}
	return append(out, slices.Sorted(maps.Keys(otherMetrics))...)
}

// benchDiffers returns a reason if different benches (the code that measures) ran the arms, and "" if not.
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

// trialNotes returns what a reader should know about the trials, such as a noisy machine. It does not affect the outcome.
func trialNotes(trials []armTrial) []string {
	var unknownHost, unknownBench, noisy, undersized, uncalibrated, slowLink int
	profiled := newByArm()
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
		profiled[t.arm][strconv.FormatBool(t.Build.PGO)] = true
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
	if profiled.differ() {
		notes = append(notes, "only one arm was compiled with a CPU profile (default.pgo), which can explain a difference")
	}
	return notes
}

// byArm holds the values that a fact, such as the toolchain, has in the trials of each arm.
type byArm map[string]map[string]bool

func newByArm() byArm { return byArm{Base: {}, Head: {}} }

// differ reports whether the arms have different values. An arm without any value is not compared.
func (b byArm) differ() bool {
	return len(b[Base]) > 0 && len(b[Head]) > 0 && !maps.Equal(b[Base], b[Head])
}

func (b byArm) list(arm string) string { return strings.Join(slices.Sorted(maps.Keys(b[arm])), ", ") }

// buildID returns what identifies a build: the digest of its binary, or else of its source tree.
func buildID(b *runrecord.Build) string {
	switch {
	case b.BinarySHA256 != nil:
		return "binary " + *b.BinarySHA256
	case b.TreeDigest != nil:
		return "tree " + *b.TreeDigest
	}
	return ""
}

// counted lists the keys with their numbers of trials.
func counted(trials map[string]int) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(trials)) {
		out = append(out, fmt.Sprintf("%s (%d trials)", k, trials[k]))
	}
	return strings.Join(out, ", ")
}
