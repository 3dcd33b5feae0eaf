package verdict

import (
	"encoding/json"
	"fmt"
	"math"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Verdict says whether head, the new version, is worse than base, the old one, and why.
//
// The gate that compares them runs pairs of trials, one of each version, for several cells (benchmark cases). At certain
// numbers of pairs, the looks, it judges them and may end early. A Verdict is the result of one look.
type Verdict struct {
	Outcome Outcome  `json:"outcome"`
	Reasons []string `json:"reasons"` // sentences that explain the outcome
	Notes   []string `json:"notes"`   // sentences that did not affect the outcome, but should be read

	// TooEarly is set if the only problem is that measuring ended before the first look.
	TooEarly bool `json:"-"`

	// Unequal says in what the compared systems promise different things, such as acks. It is "" if they are equal.
	Unequal string `json:"unequal,omitempty"`

	Metrics   []MetricResult   `json:"metrics"`   // gated metrics, by cell and metric
	Shown     []MetricResult   `json:"shown"`     // metrics that are only shown; they have no p-values and no outcome
	Modes     []SlowModeResult `json:"modes"`     // how many trials were slow, by cell
	Sentinels []SentinelResult `json:"sentinels"` // whether the speed of the machine changed
	Dropped   []CellDrops      `json:"dropped"`   // invalid pairs by cell, also for cells without any

	Look         int            `json:"look"`  // number of the look, from 1; 0 before the first
	Looks        int            `json:"looks"` // number of looks of the gate
	Pairs        int            `json:"pairs"` // pairs of this look, without the discarded first one; 0 before the first look
	Tests        int            `json:"tests"` // number of tests, for which the p-values are corrected
	Level        float64        `json:"level"` // significance level of one look: alpha / looks
	Alpha        float64        `json:"alpha"` // chance of a false alarm
	FailMargin   float64        `json:"fail_margin"`
	PassMargin   float64        `json:"pass_margin"`
	Inconclusive OnInconclusive `json:"on_inconclusive"`
}

// ExitCode returns the exit code of the outcome. For an inconclusive one, OnInconclusive decides.
func (v *Verdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome) }

// MetricResult is the result for one metric of one cell. Numbers that need more pairs are NaN.
type MetricResult struct {
	Cell   string           `json:"cell"`
	Metric runrecord.Metric `json:"metric"`
	Unit   string           `json:"unit"`
	N      int              `json:"n"` // pairs in which both trials have the metric

	BaseMedian Number `json:"base_median"` // over the N pairs
	HeadMedian Number `json:"head_median"`
	Ratio      Number `json:"ratio"` // estimate of head/base, by Hodges and Lehmann
	Low        Number `json:"low"`   // exact Wilcoxon interval of Ratio
	High       Number `json:"high"`
	Coverage   Number `json:"coverage"` // of the interval; below 0.95 if N is too small for that
	Worse      Number `json:"worse"`    // 0.10 means 10 % worse, whichever direction is better; negative means better
	SD         Number `json:"sd"`       // standard deviation of log(head/base) over the pairs
	// MDE is the minimum detectable effect, 0.10 for 10 %. If head were worse by this much, 80 of 100 gates would fail at
	// this look.
	MDE Number `json:"mde"`

	// The metric fails if it is certainly worse by more than FailMargin, and passes if certainly worse by less than
	// PassMargin. Its noise floor or its waiver can change the margins.
	FailMargin float64 `json:"fail_margin"`
	PassMargin float64 `json:"pass_margin"`
	PWorse     Number  `json:"p_worse"`     // p-value of "worse by more than FailMargin", corrected for the number of tests
	PWorseRaw  Number  `json:"p_worse_raw"` // the same p-value before the correction
	PLess      Number  `json:"p_less"`      // p-value of "worse by less than PassMargin", uncorrected
	Waived     bool    `json:"waived"`      // whether a waiver's ceiling replaces the margins
	Unneeded   bool    `json:"unneeded"`    // whether the metric would pass without its waiver
	Outcome    Outcome `json:"outcome"`     // pass, fail or inconclusive; continue before the last look
}

// String returns the metric in one line, with its ratio, interval and number of pairs.
func (r *MetricResult) String() string {
	change := "not known"
	switch worse := float64(r.Worse); {
	case worse < 0: // -0.2 means 20 % better
		change = percent3(-worse) + " better"
	case worse >= 0:
		change = percent3(worse) + " worse"
	}
	return fmt.Sprintf("%s: %s head/base %.3f%s n=%d: %s", r.Cell, r.Metric, r.Ratio, bracket(r.Low, r.High), r.N, change)
}

// bracket returns the interval with a leading space, or "" if it is unknown.
func bracket(low, high Number) string {
	if math.IsNaN(float64(low)) || math.IsNaN(float64(high)) {
		return ""
	}
	return fmt.Sprintf(" [%.3f, %.3f]", low, high)
}

// percent returns a configured share, such as a margin, as a percentage.
func percent(share float64) string { return fmt.Sprintf("%.4g %%", 100*share) }

// percent3 returns a measured share as a percentage with three digits.
func percent3(share float64) string { return fmt.Sprintf("%.3g %%", 100*share) }

// Number is a figure that may be unknown. In JSON, NaN and infinities are null.
type Number float64

// MarshalJSON writes null for NaN and infinities.
func (n Number) MarshalJSON() ([]byte, error) {
	if !optional.Finite(float64(n)) {
		return []byte("null"), nil
	}
	return json.Marshal(float64(n))
}

func (n *Number) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		*n = unknown
		return nil
	}
	return json.Unmarshal(b, (*float64)(n))
}

var unknown = Number(math.NaN())
