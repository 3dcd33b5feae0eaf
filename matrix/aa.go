package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"felix/internal/gate"
	"felix/internal/verdict"
)

// reportAA reports how reliable the gate (the regression check) is on this machine, and returns the exit code. In an A/A
// experiment base and head are the same build, so every regression that the gate finds is a false alarm.
//
// The result is printed and saved as verdict.json. The measured noise is saved too, for use with --noise-floor.
func (x *experiment) reportAA() (int, error) {
	// A cell is one benchmark case. A pair is one trial of base and one of head.
	cells, err := verdict.Pairs(x.records(), x.armFactors()...)
	var r verdict.AAResult
	if err != nil {
		r = verdict.AAResult{Outcome: verdict.CannotJudge, Reasons: []string{err.Error()}}
	} else {
		r = verdict.AA(x.spec, cells)
	}
	if err := writeJSON(x.Dir, "verdict.json", &r); err != nil {
		return 0, err
	}
	code := x.spec.Inconclusive.ExitCode(r.Outcome)
	if err := printResult(x.stdout, x.opts.markdown, aaText(&r, code)); err != nil {
		return 0, err
	}
	if len(r.NoiseFloor) == 0 {
		return code, nil
	}
	return code, x.saveNoiseFloor(r.NoiseFloor)
}

// aaText formats the outcome, the rate of false alarms, and the noise of each metric.
func aaText(r *verdict.AAResult, code int) string {
	w := &strings.Builder{}
	fmt.Fprintf(w, "A/A: %s (exit code %d)\n", strings.ToUpper(r.Outcome.String()), code)
	for _, reason := range r.Reasons {
		fmt.Fprintf(w, "  - %s\n", reason)
	}
	if r.Judged > 0 {
		fmt.Fprintf(w, "false fails  %d of %d gates, 95 %% interval [%.1f %%, %.1f %%] (Clopper-Pearson)\n",
			r.FalseFails, r.Judged, 100*float64(r.Rate.Low), 100*float64(r.Rate.High))
	}
	for _, f := range r.Floors {
		if f.N < 2 {
			fmt.Fprintf(w, "noise        %s: %s n=%d: at least two pairs are needed\n", f.Cell, f.Metric, f.N)
			continue
		}
		fmt.Fprintf(w, "noise        %s: %s sd of log(head/base) %.2f %%, head/base %.3f [%.3f, %.3f] n=%d\n", f.Cell,
			f.Metric, 100*float64(f.SD), f.Ratio, f.Low, f.High, f.N)
	}
	return w.String()
}

// saveNoiseFloor writes the noise of each metric to a YAML file in the session directory, and prints the file's path.
func (x *experiment) saveNoiseFloor(floor verdict.NoiseFloor) error {
	var b strings.Builder
	b.WriteString("# The noise of this machine: the standard deviation of log(head/base) when both are the same build.\nnoise_floor:\n")
	for _, key := range slices.Sorted(maps.Keys(floor)) {
		fmt.Fprintf(&b, "  %s: %.5f\n", strconv.Quote(key), floor[key])
	}
	path := filepath.Join(x.Dir, gate.NoiseFloorFile)
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		return err
	}
	x.say("noise floor, for --noise-floor or a gate's file: " + path)
	return nil
}
