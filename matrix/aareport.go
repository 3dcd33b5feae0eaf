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

// This file reports the result of matrix aa, which shows how reliable the gate (the regression
// check) is on this machine. Base and head are the same build, so every regression that the gate
// finds is a false alarm, and every difference between them is noise.

// reportAA prints the result, saves it as verdict.json and returns the exit code. It also saves the
// measured noise, for use with --noise-floor.
func (x *experiment) reportAA() (int, error) {
	r := x.judgeAA()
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

// judgeAA runs the gate on the recorded trials. If they cannot be arranged in pairs of one base and
// one head trial, the outcome is CannotJudge.
func (x *experiment) judgeAA() verdict.AAResult {
	cells, err := verdict.Pairs(x.records(), x.armFactors()...)
	if err != nil {
		return verdict.AAResult{Outcome: verdict.CannotJudge, Reasons: []string{err.Error()}}
	}
	return verdict.AA(x.spec, cells)
}

// aaText formats the outcome, the rate of false alarms, and the noise of each metric.
func aaText(r *verdict.AAResult, code int) string {
	w := &strings.Builder{}
	fmt.Fprintf(w, "A/A: %s (exit code %d)\n", strings.ToUpper(r.Outcome.String()), code)
	for _, reason := range r.Reasons {
		fmt.Fprintf(w, "  - %s\n", reason)
	}
	if r.Judged > 0 {
		lowPercent := 100 * float64(r.Rate.Low)
		highPercent := 100 * float64(r.Rate.High)
		fmt.Fprintf(w, "false fails  %d of %d gates, 95 %% interval [%.1f %%, %.1f %%] (Clopper-Pearson)\n",
			r.FalseFails, r.Judged, lowPercent, highPercent)
	}
	for _, noise := range r.Floors {
		fmt.Fprintf(w, "noise        %s: %s %s\n", noise.Cell, noise.Metric, metricNoiseText(noise))
	}
	return w.String()
}

// metricNoiseText describes the noise of one metric in one benchmark case: its standard deviation,
// the ratio of head to base with its interval, and the number of pairs. For example:
//
//	sd of log(head/base) 0.85 %, head/base 1.002 [0.997, 1.007] n=16
func metricNoiseText(noise verdict.MetricNoise) string {
	if noise.N < 2 {
		return fmt.Sprintf("n=%d: at least two pairs are needed", noise.N)
	}
	sdPercent := 100 * float64(noise.SD)
	return fmt.Sprintf("sd of log(head/base) %.2f %%, head/base %.3f [%.3f, %.3f] n=%d",
		sdPercent, noise.Ratio, noise.Low, noise.High, noise.N)
}

// saveNoiseFloor writes the noise of each metric to a YAML file in the session directory, and prints
// the file's path.
func (x *experiment) saveNoiseFloor(floor verdict.NoiseFloor) error {
	var b strings.Builder
	b.WriteString("# The noise of this machine: the standard deviation of log(head/base) when both are the same build.\n")
	b.WriteString("noise_floor:\n")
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
