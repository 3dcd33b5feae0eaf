package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/levels"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// A remedy is how a user would follow the words of an advice. It returns pairs of a flag and its value, as testdata/bottlenecks/run
// takes them. match has the groups of the words.
type remedy struct {
	words string
	flags func(r *runrecord.Record, match []string) []string
}

const timesMore = 16

var remedies = []remedy{
	{`a larger --batch`, func(r *runrecord.Record, _ []string) []string { return flagOf("--batch", timesMore*r.Case.Batch) }},
	{`a higher --inflight`, func(r *runrecord.Record, _ []string) []string { return flagOf("--inflight", timesMore*r.Case.Inflight) }},
	{`a larger --lead`, func(r *runrecord.Record, _ []string) []string {
		return flagOf("--lead", timesMore*r.Rates.Lead.MeanBytes)
	}},
	{`more --procs`, func(r *runrecord.Record, _ []string) []string { return flagOf("--procs", int64(r.Activity.CPUs)) }},
	{`a longer (--warmup), such as (\w+)`, asWritten},
	{`(--transport-set) (gso=on|recv_gate_bytes=\w+)`, asWritten},
	{`the run without (--slow|--stall)`, func(_ *runrecord.Record, match []string) []string { return []string{match[1], ""} }},
	{`a shorter rtt in --link`, withLink(func(l *levels.Link) { l.RTT /= timesMore })},
	{`less loss in --link`, withLink(func(l *levels.Link) { l.Loss = 0 })},
	{`a larger queue in --link`, withLink(func(l *levels.Link) { l.Queue = timesMore * l.QueueBytes() })},
	{`a higher rate in --link`, withLink(func(l *levels.Link) { l.Rate = min(timesMore*l.Rate, levels.MaxLinkRate) })},
	{`a larger (--\w+-set) (\w+)`, largerWindow},
}

func flagOf[N int | int64](name string, value N) []string { return []string{name, fmt.Sprint(value)} }

func asWritten(_ *runrecord.Record, match []string) []string { return match[1:] }

func withLink(change func(*levels.Link)) func(*runrecord.Record, []string) []string {
	return func(r *runrecord.Record, _ []string) []string {
		link := r.Case.Link
		change(&link)
		return []string{"--link", link.String()}
	}
}

func largerWindow(r *runrecord.Record, match []string) []string {
	flag, key := match[1], match[2]
	w := r.Windows[slices.IndexFunc(r.Windows, func(w runrecord.Window) bool { return strings.HasPrefix(w.Setting, flag+" "+key) })]
	return []string{flag, fmt.Sprintf("%s=%d", key, timesMore*max(w.Messages, w.Bytes))}
}

// forAProfile is an advice that promises no gain, but the names of functions.
var forAProfile = regexp.MustCompile(`--pprof cpu (?:--broker-pprof perf )?--out DIR`)

// followAdvice tries each flag that the bottleneck of a planted run names, with the cause in place. It fails on one that it cannot follow.
func followAdvice(t *testing.T, env []string, plant string, r *runrecord.Record) {
	rest := r.Bottleneck.Try
	for _, remedy := range remedies {
		if match := regexp.MustCompile(remedy.words).FindStringSubmatch(rest); match != nil {
			checkGain(t, env, plant, r, "planted", remedy.flags(r, match)...)
			rest = strings.Replace(rest, match[0], "", 1)
		}
	}
	if flags := forAProfile.FindString(rest); flags != "" {
		profiled := runPlant(t, env, plant, "planted", "root", strings.Fields(flags)...)
		if len(optional.OrZero(profiled.TopFunctions).Functions) == 0 {
			t.Errorf("%s has named no function: %q", flags, profiled.Warnings)
		}
		rest = strings.Replace(rest, flags, "", 1)
	}
	if strings.Contains(rest, "--") {
		t.Errorf("no remedy follows the advice %q", r.Bottleneck.Try)
	}
}
