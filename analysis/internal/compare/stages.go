package compare

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// The stages of a message can settle what its whole latency leaves open. Those that wait for a wake-up follow the state of the
// machine, and those that only compute hardly do.

const nsPerMicrosecond = 1e3

// onlyComputes reports whether a message waits for nothing in the place. It can wait for other publishers anywhere, and in the
// queues for earlier messages.
func (p *place) onlyComputes() bool {
	c := &p.in.Base.Case.Case
	if !p.IsStage() || p.IsWakingStage() || c.Publishers*c.TenantCount() > 1 {
		return false
	}
	return workload.SendsOneAtATime(c) || slices.Contains([]string{"client write", "broker ingress", "broker write"}, p.At)
}

// shareOfLatency returns the share of base's median latency that so many microseconds are.
func (r *Row) shareOfLatency(us float64) float64 {
	return us * nsPerMicrosecond / r.Base.MeasuredCase.Figure(runrecord.P50).Median
}

// regressionInStages words the first case whose computing stages have grown by the limit of the whole latency, beyond the time that
// other stages have given back. It returns "" if there is none. Later pairs, and an interval that rules the limit out, overrule stages.
func (c *Comparison) regressionInStages(limit float64) string {
	for _, r := range c.rowsThat(func(r *Row) bool { return r.Main && !r.FromPairs() && r.High >= math.Exp(limit) }) {
		var names []string
		var grownUs float64
		for i := range c.places {
			if p := &c.places[i]; p.in.Key == r.Key && p.Delta > 0 && p.onlyComputes() {
				names, grownUs = append(names, p.At), grownUs+float64(p.Delta)
			}
		}
		if len(names) > 0 && len(r.matched().unvaried()) == 0 && math.Log1p(r.shareOfLatency(grownUs-r.givenBackUs(grownUs))) >= limit {
			return fmt.Sprintf("%s %s %s us longer, which is %s %% of p50", phrase.List(names), phrase.Either(len(names) == 1, "takes", "take"),
				phrase.Digits(grownUs), phrase.Percent(r.shareOfLatency(grownUs)))
		}
	}
	return ""
}

// givenBackUs returns the time that the other stages have saved, beside those that have grown by so much. What a faster machine
// has saved does not count.
func (r *Row) givenBackUs(grownUs float64) float64 {
	ofMachineUs := r.loneWakeupsNs() / nsPerMicrosecond
	if ofMachineUs == 0 && !math.IsNaN(r.Faster) {
		ofMachineUs = (1/r.Faster - 1) / r.shareOfLatency(1)
	}
	ofOthersUs := r.stages.AllUs - grownUs
	return min(max(0, ofMachineUs-ofOthersUs), r.stages.SavedUs)
}

// shareOfWakeups returns the part of the logarithm of a median latency's growth that slower wake-ups are shown to have caused:
// the machine has taken that much longer to wake a thread before the trials, and the stages that wait for one have grown by it.
func (r *Row) shareOfWakeups() float64 {
	ns := min(r.loneWakeupsNs(), r.stages.WakingUs*nsPerMicrosecond)
	if ns <= 0 || ns >= r.Head.median {
		return 0
	}
	return math.Log(r.Head.median / (r.Head.median - ns))
}

// expectedOfWakeups is shareOfWakeups without the proof by stages. That much of a growth is no evidence against head.
func (r *Row) expectedOfWakeups() float64 { return max(0, r.sample.Allowance.Bias) }

// meanIn returns the mean of a share over the rows of a pool.
func (c *Comparison) meanIn(p *Pool, shareOf func(*Row) float64) (mean float64) {
	for _, r := range c.rowsThat(func(r *Row) bool { return r.Main == p.main && r.Metric == p.Metric && r.judged() }) {
		mean += shareOf(r) / float64(p.Cases)
	}
	return mean
}
