package engine

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"time"

	"felix/internal/experiment"
	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/machine/cputime"
	"felix/internal/plan/deployment"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// ExplanationTime is the most that an explanation takes for which the user has not asked.
const ExplanationTime = 30 * time.Second

// explainer takes the trials of an explanation.
type explainer struct {
	*Engine
	end time.Time // of its trials; zero if it may take its time
}

// Explain says why one arm is slower or faster than another, and stores that. It takes at most limit, unless that is 0.
//
// The trials already recorded show which part of the system has changed. Naming the functions takes CPU
// profiles. Profiling distorts measurements, so it runs in extra trials that never count towards the verdict.
func (x *Engine) Explain(v gate.Result, limit time.Duration) (*explain.Explanation, error) {
	const toAnalyse = 2 * time.Second
	e := explainer{Engine: x}
	if limit > 0 {
		e.end = time.Now().Add(limit - toAnalyse)
	}
	base, head := x.armsToExplain(v)
	caseIndex := x.caseToExplain(v)
	before := e.keepingTimeForProfiles(caseIndex)
	if err := before.ablate(v); err != nil {
		return nil, err
	}
	if err := before.measureFurther(caseIndex); err != nil {
		return nil, err
	}
	explanation, err := gate.Explain(x.Experiment.Stored, base, head, x.Logf)
	if err != nil {
		return nil, err
	}

	// Profile only the first case, which has the clearest difference.
	cases := explanation.Cases
	worthProfiling := len(cases) > 0 && cases[0].WorthProfiling() && !x.Spec.IsLongCase(cases[0].Name)
	if worthProfiling && !x.Interrupted() {
		if err := e.profileCase(&cases[0], base, head); err != nil {
			return nil, err
		}
		// Explain again, now that the session directory holds the profiles.
		explanation, err = gate.Explain(x.Experiment.Stored, base, head, x.Logf)
		if err != nil {
			return nil, err
		}
	}
	return explanation, cmd.WriteJSON(x.Dir(), gate.ExplanationFile, explanation)
}

// fitting returns how many of the wanted pairs end in time, if each takes so long.
func (x explainer) fitting(wanted int, each time.Duration) int {
	if x.end.IsZero() {
		return wanted
	}
	return max(0, min(wanted, int(time.Until(x.end)/max(time.Millisecond, each))))
}

// keepingTimeForProfiles returns an explainer that ends early enough for the profiles of a case, which tell most.
func (x explainer) keepingTimeForProfiles(caseIndex int) explainer {
	if x.end.IsZero() || caseIndex < 0 {
		return x
	}
	_, each := x.profiledPairs(caseIndex)
	if pairs := x.fitting(clearProfiledPairs, each); pairs >= minProfiledPairs {
		x.end = x.end.Add(-time.Duration(pairs) * each)
	}
	return x
}

// caseToExplain returns the case of the metric that has failed or, without a failure, has changed most clearly. It is -1 if there is none.
func (x *Engine) caseToExplain(v gate.Result) int {
	t, ok := v.(gate.TwoArms)
	if !ok {
		return -1
	}
	switch regression, _ := verdict.RegressionOf(t.Verdict); {
	case t.FailsOnlyLimits():
		return x.Arms.indexOfReportedCase(t.BrokenLimits()[0].Case)
	case regression.Metric != "":
		return x.Arms.indexOfReportedCase(regression.Case)
	case t.Outcome != verdict.Fail && t.ClearestChange() != nil:
		return x.Arms.indexOfReportedCase(t.ClearestChange().Case)
	}
	return -1
}

// measureFurther gives a case the pairs that an explanation needs, as far as they fit into profilingBudget. The gate stops at the
// first proof, but an explanation tests many more figures than the gate. Who gives looks has chosen the pairs.
func (x explainer) measureFurther(caseIndex int) error {
	const explainedPairs = 12
	if caseIndex < 0 || len(x.Spec.Looks) > 0 || x.BlockPairs() > 1 || x.Interrupted() {
		return nil
	}
	each := x.Experiment.PairTime(caseIndex)
	pairs := x.fitting(min(explainedPairs-x.LatestPair(caseIndex), int(profilingBudget/max(time.Second, each))), each)
	if pairs < 1 {
		return nil
	}
	return x.measureAside(x.Experiment.Aside(gate.FurtherFile, x.Experiment.Arms), experiment.Paired{Last: pairs - 1, Cases: []int{caseIndex}},
		fmt.Sprintf("measuring %s of %s for the explanation", phrase.Count(pairs, "more pair"), x.plainNames()[caseIndex]))
}

// measureAside completes the pairs of an explanation, and announces them unless an earlier invocation has measured all. It stops
// if one more pair as long as the last would not end in time, and interrupts one that takes longer.
func (x explainer) measureAside(aside *experiment.Experiment, pairs experiment.Paired, announcement string) error {
	if err := aside.Read(); err != nil {
		return err
	}
	if pairs.Rest(aside) > 0 {
		aside.Say(announcement)
	}
	if !x.end.IsZero() {
		var cancel context.CancelFunc
		aside.Stop.Soft, cancel = context.WithDeadline(aside.Stop.Soft, x.end)
		defer cancel()
	}
	enough, began := pairs.Enough, time.Now()
	pairs.Enough = func() bool {
		took := time.Since(began)
		began = time.Now()
		return x.fitting(1, took) == 0 || enough != nil && enough()
	}
	return aside.Measure(pairs)
}

// armsToExplain returns the names of the two arms to contrast: by default the first and the last. With
// three or more arms, it prefers an arm that was judged worse than the first. In a sweep it prefers the two sides of a step.
func (x *Engine) armsToExplain(v gate.Result) (base, head string) {
	names := x.Description.ArmNames()
	base = names[0]
	if w, ok := v.(gate.Sweep); ok && len(w.Suspects()) > 0 {
		step := w.Suspects()[0]
		return step[0], step[1]
	}
	if many, ok := v.(gate.ManyArms); ok {
		for _, comparison := range many.Comparisons {
			if comparison.A == base && comparison.Verdict.Outcome == verdict.Fail {
				return base, comparison.B
			}
		}
	}
	return base, names[len(names)-1]
}

const (
	// maxProfiledPairs is enough to find a function that adds 3 % to the CPU time per message. A case with long trials
	// gets fewer, to stay within profilingBudget, but at least the two that show how much the trials vary.
	maxProfiledPairs = 5
	minProfiledPairs = 2
	// clearProfiledPairs are enough if they show the function that accounts for the change.
	clearProfiledPairs = 3
	profilingBudget    = 50 * time.Second
	// profiledTime is the duration of a profiled latency trial. The profiler takes one sample per 10 ms, so
	// the usual one-second trial yields too few samples.
	profiledTime = 2 * time.Second
)

// profileCase profiles the arms base and head on the case. Profiled pairs from an earlier invocation are reused.
func (x explainer) profileCase(c *explain.Case, base, head string) error {
	caseIndex := x.Arms.indexOfReportedCase(c.Name)
	if caseIndex < 0 {
		return fmt.Errorf("the grid has no case %q", c.Name)
	}
	kinds, what, wanted := explain.ProfileKinds(false), "CPU profiles", ""
	switch {
	case c.OnlyServersDiffer: // what was missing for the server's profile may be there by now, but more pairs would lack it too
		wanted = explain.ServerProcess + cputime.Suffix
	case len(c.MemoryEffects()) > 0:
		kinds, what, wanted = explain.ProfileKinds(true), "CPU and heap profiles", "*"+cputime.HeapSuffix
	}
	aside := x.Experiment.Aside(store.ProfiledFile, x.profiledArms(caseIndex, base, head, kinds))
	if err := aside.Read(); err != nil {
		return err
	}
	aside.Superseded = withoutProfile(aside, wanted)
	enough := func() bool {
		clear := aside.Pairs.Latest(aside.Done(), caseIndex)+1 == clearProfiledPairs && x.namesCause(base, head)
		return clear || withoutProfile(aside, wanted) != nil
	}
	pairs, each := x.profiledPairs(caseIndex)
	if x.fitting(pairs, each) < minProfiledPairs {
		x.Logf("no profiles within %s: they take about %s", phrase.About(ExplanationTime), phrase.About(minProfiledPairs*each))
		return nil
	}
	return x.measureAside(aside, experiment.Paired{Last: pairs - 1, Cases: []int{caseIndex}, Apart: true, Enough: enough},
		fmt.Sprintf("taking %s of %s, in about %s", what, x.plainNames()[caseIndex], phrase.About(time.Duration(x.fitting(pairs, each))*each)))
}

// profiledPairs returns the number of pairs in which a case is profiled, and estimates the time of each.
func (x *Engine) profiledPairs(caseIndex int) (pairs int, each time.Duration) {
	trial := x.Experiment.TimeOf(experiment.Step{{Arm: &x.Arms[0].Arm, Slot: session.Slot{Case: caseIndex}}})
	each = 2 * (trial + profiledTime)
	return min(max(int(profilingBudget/each), minProfiledPairs), maxProfiledPairs), each
}

// namesCause reports whether the profiles so far show where the change of the first case comes from. More pairs find smaller
// costs in CPU time, but tell no more about a wait.
func (x *Engine) namesCause(base, head string) bool {
	explanation, err := gate.Explain(x.Experiment.Stored, base, head, func(string, ...any) {})
	if err != nil || len(explanation.Cases) == 0 {
		return false // the final explanation reports it
	}
	c := &explanation.Cases[0]
	cause := c.Cause()
	return c.SiteIsCause() || cause != nil && (cause.Function != "" || cause.Call != "")
}

// withoutProfile returns the run ids of the valid trials that have left no file that matches the pattern. "" asks for none.
func withoutProfile(aside *experiment.Experiment, pattern string) (ids []string) {
	for _, r := range aside.Records() {
		if files, _ := fs.Glob(os.DirFS(aside.Stored.RunDir(r.RunID)), pattern); pattern != "" && r.Valid && files == nil {
			ids = append(ids, r.RunID)
		}
	}
	return ids
}

// profiledArms returns copies of the arms base and head that take these kinds of profile in the case.
func (x *Engine) profiledArms(caseIndex int, base, head, kinds string) []*session.Arm {
	profileFlags := append([]string{"--pprof", kinds}, x.longerTrialFlags(caseIndex)...)
	caseCount := len(x.Arms[0].Grid.Cells)
	var arms []*session.Arm
	for _, a := range x.Arms {
		if a.Name != base && a.Name != head {
			continue
		}
		profiled := a.Arm
		profiled.Flags = make([][]string, caseCount)
		profiled.Flags[caseIndex] = slices.Concat(a.Flags[caseIndex], profileFlags) // keeps a slowdown from --canary
		if a.Broker != nil {                                                        // latencydemo does not know that the brokerd is ours
			profiled.Flags[caseIndex] = append(profiled.Flags[caseIndex], "--broker-pprof", deployment.Perf)
		}
		arms = append(arms, &profiled)
	}
	return arms
}

// longerTrialFlags returns the flags that extend a latency trial to profiledTime, or nil to leave the trial
// unchanged. Throughput trials are long enough already.
func (x *Engine) longerTrialFlags(caseIndex int) []string {
	c := &x.Arms[0].Grid.Cells[caseIndex]
	if (c.Cost || c.Scout) && c.Sizes.Duration > 0 && c.Sizes.Duration < profiledTime {
		return []string{"--duration", profiledTime.String()}
	}
	hasExplicitSize := c.Sizes.Total > 0 || c.Sizes.Duration > 0
	if c.Case.MeasuresThroughput() || hasExplicitSize {
		return nil
	}
	messages := x.medianPublishRate(caseIndex) * profiledTime.Seconds()
	if messages > 0 { // false for NaN
		return []string{"--total", strconv.FormatInt(int64(messages), 10)}
	}
	return nil
}

// medianPublishRate returns the messages per second of the case's valid trials, or NaN if none has a rate.
func (x *Engine) medianPublishRate(caseIndex int) float64 {
	var rates []float64
	for _, trial := range x.Experiment.Done() {
		rate := trial.Record.Rates.PublishedMsgsPerSec
		if trial.Case == caseIndex && trial.Record.Valid && rate != nil {
			rates = append(rates, *rate)
		}
	}
	return stat.Median(rates)
}
