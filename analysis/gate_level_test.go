package main

import (
	"strings"
	"testing"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// The action is green after a warning, so a fault of head must be an error even if the verdict is inconclusive.
func TestFaultOfHeadIsAnError(t *testing.T) {
	for want, faults := range map[string]verdict.Faults{
		"error":   {{Head: 1, Base: 1}},
		"warning": {{Base: 1}, {Head: 1, Metric: runrecord.P50}},
	} {
		for _, r := range []gate.Result{
			gate.TwoArms{Verdict: &verdict.Verdict{Outcome: verdict.Inconclusive, Faults: faults}},
			gate.ManyArms{ArmsVerdict: &verdict.ArmsVerdict{Outcome: verdict.Inconclusive, Faults: faults}},
		} {
			if got := annotationLevel(r); got != want {
				t.Errorf("%T with %+v: %s, want %s", r, faults, got, want)
			}
		}
	}
}

func TestFigureThatLooksWorseIsAnError(t *testing.T) {
	for want, looksWorse := range map[string]bool{"error": true, "warning": false} {
		r := gate.TwoArms{Verdict: &verdict.Verdict{Outcome: verdict.Inconclusive, LooksWorse: looksWorse}}
		if got := annotationLevel(r); got != want {
			t.Errorf("looks worse %v: %s, want %s", looksWorse, got, want)
		}
		var text strings.Builder // by which the action tells it from a fault
		if err := writeResult(&text, r, nil, newFormatFlag("json"), false); err != nil || strings.Contains(text.String(), `"looks_worse": true`) != looksWorse {
			t.Errorf("looks worse %v: %v\n%s", looksWorse, err, &text)
		}
	}
}

func TestTooFewPairsAreAnError(t *testing.T) {
	r := gate.TwoArms{Verdict: &verdict.Verdict{Outcome: verdict.Inconclusive, TooFewPairs: true}}
	var text strings.Builder
	err := writeResult(&text, r, nil, newFormatFlag("json"), false)
	if level := annotationLevel(r); err != nil || level != "error" || !strings.Contains(text.String(), `"too_few_pairs": true`) {
		t.Errorf("level %s, %v\n%s", level, err, &text)
	}
}
