package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/evidence"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// Verdict says whether head is worse than base, and why.
type Verdict struct {
	Outcome Outcome  `json:"outcome"`
	Reasons []Reason `json:"reasons"` // what explains the outcome
	Notes   []Reason `json:"notes"`   // warnings that did not affect the outcome

	// Covered lists, with a pass, what the proved cases have put the server through.
	Covered []string `json:"covered,omitempty"`
	// ServerCPUs lists on how many CPUs the servers of both sides could run in those cases, as far as that is known.
	ServerCPUs []int `json:"server_cpus,omitempty"`
	// Scouts lists the loads that the gate has only scouted. A gate that proves its scouts lists those that it has not measured.
	Scouts []Scout `json:"scouts,omitempty"`

	// Improvements has a sentence for each of Metrics that is Improved.
	Improvements []Reason `json:"improvements,omitempty"`

	// Faults lists the cases in which a trial of either arm had a fault, or one of head was several times worse than all of base.
	Faults Faults `json:"faults,omitempty"`

	// Anomalies has the shares of both arms, for each anomaly that a valid trial of either had.
	Anomalies []evidence.Shares `json:"anomalies,omitempty"`
	// Seen has a sentence for each of them that does not speak against head, for the warnings that only head has, and for
	// an excess of slow trials that is not among Reasons.
	Seen []Reason `json:"seen,omitempty"`

	// Wanted names the cases that should get the next pairs. It is set only with Continue.
	Wanted []string `json:"-"`
	// Rest is set if more pairs could decide the gate.
	Rest *Rest `json:"rest,omitempty"`

	// Unequal describes how the guarantees of the compared systems differ, for example in acks. It is empty if they match.
	Unequal string `json:"unequal,omitempty"`

	// Unvaried has a sentence for each condition in which the arms differ although the user has not varied it. The outcome stands,
	// because a slower head can itself be why its server takes more threads.
	Unvaried []Reason `json:"unvaried,omitempty"`

	// The evidence for the outcome.
	Metrics []MetricResult   `json:"metrics"` // gated metrics, by case and metric
	Shown   []MetricResult   `json:"shown"`   // informational metrics, without p-values or outcome
	Modes   []SlowModeResult `json:"modes"`   // how many trials were slow, by case
	Dropped []CaseDrops      `json:"dropped"` // invalid pairs; one entry per case, even if nothing was dropped

	// SideEffects are the watched metrics that look worse beside one that has failed. A waiver of that one alone would not do.
	SideEffects []MetricResult `json:"-"`

	NotJudged int `json:"not_judged,omitempty"` // gated metrics that could not be tested; Notes says why

	Unwatched []Unwatched `json:"unwatched,omitempty"` // watched metrics that could not be tested

	Obscured []Obscured `json:"obscured,omitempty"` // metrics and limits that the bench's own delays keep from being judged

	Limits []LimitResult `json:"limits,omitempty"` // absolute limits, by case

	// How far the measurement has got.
	Look  int `json:"look"`  // how many of Spec.Looks were reached
	Looks int `json:"looks"` // how many there are; 0 if the gate may stop after any pair
	Pairs int `json:"pairs"` // of the case that has most, excluding the warm-up pair

	// Retired lists the cases that have passed with fewer than Pairs.
	Retired []Retired `json:"retired,omitempty"`

	// The thresholds that were applied; see Spec.
	Tests        int            `json:"tests"` // number of tests that the p-values are corrected for
	Level        float64        `json:"level"` // the part of Alpha that these tests share
	Alpha        float64        `json:"alpha"` // probability of a false alarm of the whole gate
	FailMargin   float64        `json:"fail_margin"`
	PassMargin   float64        `json:"pass_margin"`
	Margins      Margins        `json:"margins,omitempty"` // of the judged metrics that have their own
	Inconclusive OnInconclusive `json:"on_inconclusive"`
}

// Retired names a case that needed no more pairs.
type Retired struct {
	Case  string `json:"cell"`
	Look  int    `json:"look"` // which of Spec.Looks it passed, from 1; 0 if it was none of them
	Pairs int    `json:"pairs"`
}

// ExitCode returns the process exit code for v.Outcome. For an inconclusive outcome, v.Inconclusive chooses the code.
func (v *Verdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome, v.Faults) }

// Figures returns all results: the judged ones, those that are only shown, and those of the scouts.
func (v *Verdict) Figures() []MetricResult {
	all := slices.Concat(v.Metrics, v.Shown, v.SideEffects)
	for i := range v.Scouts {
		all = append(all, v.Scouts[i].Metrics...)
	}
	return all
}

// MetricResult is the result for one metric of one case. A Number is NaN if there are too few pairs to compute it.
type MetricResult struct {
	Case   string           `json:"cell"`
	Metric runrecord.Metric `json:"metric"`
	Unit   string           `json:"unit"`
	N      int              `json:"n"` // pairs in which both trials have the metric

	Reported bool `json:"reported,omitempty"` // the servers of both sides have told the figure themselves

	// Denominator is set in a long case, whose figures can be 0. Worse and the margins are then shares of it, and not of base.
	Denominator float64 `json:"yardstick,omitempty"`

	// How large the change is.
	BaseMedian Number `json:"base_median"` // over the N pairs
	HeadMedian Number `json:"head_median"`
	Ratio      Number `json:"ratio"` // Hodges-Lehmann estimate of head/base
	Worse      Number `json:"worse"` // 0.10 means 10 % worse, whichever direction is better; negative means better
	SD         Number `json:"sd"`    // standard deviation of log(head/base) over the pairs

	// Low and High are the interval of Ratio. Finding says whether head is better or worse by any amount, and Outcome what the
	// margins make of that. All three are filled from Comparison.
	Low     Number           `json:"low"`
	High    Number           `json:"high"`
	Finding contrast.Finding `json:"finding"`

	// MDE is the minimum detectable effect, 0.10 for 10 %. A regression of this size would have failed with these pairs
	// with a probability of about 80 %.
	MDE Number `json:"mde"`

	// The metric fails if Worse is significantly above FailMargin, and passes if it is significantly
	// below PassMargin. The margins come from the Spec, adjusted for the metric's noise floor or waiver, and for RSSFloorBytes.
	FailMargin float64 `json:"fail_margin"`
	PassMargin float64 `json:"pass_margin"`

	// The p-values of these two tests.
	PWorse    Number `json:"p_worse"`     // "worse by more than FailMargin", corrected for the number of tests
	PWorseRaw Number `json:"p_worse_raw"` // PWorse before the correction
	PLess     Number `json:"p_less"`      // "worse by less than PassMargin", uncorrected

	// Improved says that head is significantly better by more than FailMargin. Only then is PBetter set, the p-value of
	// that test, corrected for the number of metrics.
	Improved bool   `json:"improved,omitempty"`
	PBetter  Number `json:"p_better,omitempty"`

	// Scouted says that the metric follows the scouts' rule: its Pass means that it does not look worse, and is no proof.
	Scouted bool `json:"scouted,omitempty"`
	// Watched says that the case does not name the metric, which counts only if it is several times worse. It is Scouted too.
	Watched bool `json:"watched,omitempty"`

	Guard    bool    `json:"guard,omitempty"` // whether PassMargin is that of a Guard
	Waived   bool    `json:"waived"`          // whether a waiver's ceiling replaces the margins
	Unneeded bool    `json:"unneeded"`        // whether the metric would pass without its waiver
	Outcome  Outcome `json:"outcome"`         // pass, fail or inconclusive; continue while measuring goes on

	comparison     estimate.Comparison
	test           stat.Sequence  // of the changes
	quieter        *stat.Sequence // of a quieter measure of them, if there is one; it decides a pass
	looksWorse     bool           // by the scouts' rule, if it is Scouted
	pBetterRaw     float64        // PBetter before the correction
	pBetter, pMore Number         // see ArmMetric
}

// String returns the metric in one line, with its change, its interval and its number of pairs.
func (r *MetricResult) String() string { return r.reason(CodeRemark, "").String() }

// reason returns the figures of the metric, followed by more.
func (r *MetricResult) reason(code Code, more string) Reason {
	format, args := "%s is %s", []any{r.Metric.Label(), r.Change().String()}
	if r.IsSoak() {
		format, args = r.soakWords()
	}
	return Reason{Code: code, Case: r.Case, Metric: r.Metric}.Saying(format+", n=%d%s", append(args, r.N, more)...)
}

// Number is a float64 that may be unknown. NaN and infinities are encoded as null in JSON.
type Number = contrast.Number

var unknown = Number(math.NaN())

// percent formats a configured fraction, such as a margin, as a percentage.
func percent(share float64) string { return fmt.Sprintf("%.4g %%", 100*share) }
