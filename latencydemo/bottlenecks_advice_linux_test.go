package main

import (
	"regexp"
	"strings"
	"testing"

	"felix/internal/plan/advice"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// forAProfile is an advice that promises no gain, but the names of functions.
var forAProfile = regexp.MustCompile(`--pprof cpu (?:--broker-pprof perf )?--out DIR`)

// followAdvice makes each change that the bottleneck of a planted run advises, with the cause in place.
func followAdvice(t *testing.T, env []string, plant string, r *runrecord.Record) {
	for _, way := range r.Bottleneck.Advice {
		if way.Change != nil {
			checkGain(t, env, plant, r, "planted", flagsOf(way.Change)...)
		}
	}
	if flags := forAProfile.FindString(r.Bottleneck.Try); flags != "" {
		profiled := runPlant(t, env, plant, "planted", "root", strings.Fields(flags)...)
		if len(optional.OrZero(profiled.TopFunctions).Functions) == 0 {
			t.Errorf("%s has named no function: %q", flags, profiled.Warnings)
		}
	}
}

// flagsOf returns pairs of a flag and its value, as testdata/bottlenecks/run takes them.
func flagsOf(change advice.Change) (flags []string) {
	for _, edit := range change {
		flags = append(flags, append(edit.Args(), "")[:2]...)
	}
	return flags
}
