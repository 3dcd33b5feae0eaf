package verdict

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
)

// MetricResult is what a gate has found in one metric of one case. A figure is NaN if there are too few pairs to compute it.
type MetricResult struct {
	Case   string           `json:"cell"`
	Metric runrecord.Metric `json:"metric"`
	// Main says that the metric is what the case is about for a user of the server: its rate or its median latency.
	Main bool `json:"main,omitempty"`

	// Its finding says whether head is better or worse by any amount, and Outcome what the margins make of that.
	compare.Cell `json:"-"`

	SD       Number `json:"sd"`                 // standard deviation of log(head/base) over the pairs
	Reported bool   `json:"reported,omitempty"` // the servers of both sides have told the figure themselves
	// WithoutFiles says that the metric is the peak RSS, and that the figures leave out the pages of files.
	WithoutFiles bool `json:"without_files,omitempty"`

	// Denominator is set in a long case, whose figures can be 0. The change and the margins are then shares of it, and not of base.
	Denominator float64 `json:"yardstick,omitempty"`

	// MDE is the minimum detectable effect, 0.10 for 10 %. A regression of this size would have failed with these pairs
	// with a probability of about 80 %.
	MDE Number `json:"mde"`

	// The metric fails if it is significantly worse than FailMargin, and passes if it is significantly less so than PassMargin.
	// The margins come from the Spec, adjusted for the metric's noise floor or waiver, and for RSSFloorBytes.
	FailMargin float64 `json:"fail_margin"`
	PassMargin float64 `json:"pass_margin"`

	PWorse    Number `json:"p_worse"`     // "worse by more than FailMargin", corrected for the number of tests
	PWorseRaw Number `json:"p_worse_raw"` // PWorse before the correction
	PBetter   Number `json:"p_better"`    // the mirror image of PWorse
	PLess     Number `json:"p_less"`      // "worse by less than PassMargin", uncorrected

	// Improved says that head is significantly better by more than FailMargin.
	Improved bool `json:"improved,omitempty"`
	// Scouted says that the metric follows the scouts' rule: its Pass means that it does not look worse, and is no proof.
	Scouted bool `json:"scouted,omitempty"`
	// Watched says that the case does not name the metric, which counts only if it is several times worse. It is Scouted too.
	Watched bool `json:"watched,omitempty"`

	Guard    bool    `json:"guard,omitempty"` // whether PassMargin is that of a Guard
	Waived   bool    `json:"waived"`          // whether a waiver's ceiling replaces the margins
	Unneeded bool    `json:"unneeded"`        // whether the metric would pass without its waiver
	Outcome  Outcome `json:"outcome"`         // pass, fail or inconclusive; continue while measuring goes on

	sample     compare.Sample
	quieter    *compare.Sample // of a quieter measure, if there is one; it decides a pass
	looksWorse bool            // by the scouts' rule, if it is Scouted
	pBetterRaw float64         // PBetter before the correction
	pMore      Number          // the mirror image of PLess
}

type (
	metricFields MetricResult // without its methods
	metricJSON   struct {
		metricFields
		Unit       string `json:"unit"`
		N          int    `json:"n"`
		BaseMedian Number `json:"base_median"`
		HeadMedian Number `json:"head_median"`
		contrast.JSON
	}
)

// MarshalJSON puts the figures of the comparison beside the fields.
func (r MetricResult) MarshalJSON() ([]byte, error) {
	return json.Marshal(metricJSON{metricFields(r), r.Metric.Unit(), r.Pairs, Number(r.Base), Number(r.Head), r.JSON()})
}

// UnmarshalJSON restores the figures and the finding, but not the pairs.
func (r *MetricResult) UnmarshalJSON(text []byte) error {
	var j metricJSON
	err := json.Unmarshal(text, &j)
	*r = MetricResult(j.metricFields)
	r.Change, r.Pairs = contrast.Within(j.JSON.Ratio, j.JSON.Low, j.JSON.High), j.N
	r.Base, r.Head, r.Significant = float64(j.BaseMedian), float64(j.HeadMedian), j.JSON.Finding.Differs()
	r.Significant = r.Significant || r.ExceedsMargin()
	if r.Change = r.withTerms(r.Change); j.JSON.Finding == contrast.Same && r.Margin == 0 { // it had that of its Twin
		r.Margin = math.Inf(1)
	}
	return err
}

// withTerms gives c the terms of the metric. Only a margin that a pass has to prove says what counts as the same.
func (r *MetricResult) withTerms(c contrast.Change) contrast.Change {
	c.Unit, c.HigherIsBetter, c.AsMeasured = r.Metric.UnitForPeople(), r.Metric.HigherIsBetter(), r.IsSoak()
	if !r.Scouted && !r.Guard && !r.Waived {
		c.Margin = r.PassMargin
	}
	return c
}

// finalSample returns the sample with the terms that the tests have settled.
func (r *MetricResult) finalSample() compare.Sample {
	s := r.sample
	s.Change = r.withTerms(r.Change)
	return s
}

// ExceedsMargin reports whether the change, for better or worse, is shown to be larger than the fail margin.
func (r *MetricResult) ExceedsMargin() bool { return r.Outcome == Fail || r.Improved }

// ChangedInSpeed reports whether the metric is a rate, a latency or a CPU time, and significantly better or worse by any amount.
func (r *MetricResult) ChangedInSpeed() bool {
	kind, cpu := r.Metric.Info().Kind, r.Metric == runrecord.CPUSecondsPerGB || r.Metric == runrecord.ServerCPUPerMessage
	return (kind == runrecord.RateMetric || kind == runrecord.LatencyMetric || cpu) && r.Metric == r.Metric.Plain() && !r.IsSoak() && r.Finding().Differs()
}

// IsJudged reports whether the figure is tested against margins, and not only shown.
func (r *MetricResult) IsJudged() bool { return r.FailMargin > 0 }

// HasInterval reports whether the pairs are enough for an interval.
func (r *MetricResult) HasInterval() bool { return !math.IsNaN(r.Low) }

// Harm returns the logarithm of the ratio, with the sign that makes more worse. A margin has math.Log1p on that scale.
func (r *MetricResult) Harm() float64 { return -math.Log(r.Metric.Speed(r.Ratio)) }

// HarmBounds returns the interval on the scale of Harm.
func (r *MetricResult) HarmBounds() (least, most float64) {
	if r.HigherIsBetter {
		return -math.Log(r.High), -math.Log(r.Low)
	}
	return math.Log(r.Low), math.Log(r.High)
}

// Find returns the result of a metric in a case, or nil.
func Find(results []MetricResult, caseName string, m runrecord.Metric) *MetricResult {
	if i := slices.IndexFunc(results, func(r MetricResult) bool { return r.Case == caseName && r.Metric == m }); i >= 0 {
		return &results[i]
	}
	return nil
}

// String returns the metric in one line, with its change, its interval and its number of pairs.
func (r *MetricResult) String() string { return r.reason(CodeRemark, "").String() }

// reason returns the figures of the metric, followed by more.
func (r *MetricResult) reason(code Code, more string) Reason {
	format, args := "%s is %s", []any{r.Metric.Label(), r.Change.String()}
	if r.IsSoak() {
		format, args = r.soakWords()
	}
	return Reason{Code: code, Case: r.Case, Metric: r.Metric}.Saying(format+", n=%d%s", append(args, r.Pairs, more)...)
}

// RatioOf converts a share by which a metric is worse, such as a margin, to head/base. A rate that is 54.7 % worse is 35.4 % lower.
func RatioOf(m runrecord.Metric, worse float64) float64 {
	if m.HigherIsBetter() {
		return 1 / (1 + worse)
	}
	return 1 + worse
}

// MarginText formats a share by which a metric is worse as a change. For 0.05, that is "5.0 % higher"
// for a latency, and "4.8 % lower" for a rate.
func MarginText(m runrecord.Metric, worse float64) string {
	return contrast.By(RatioOf(m, worse)).Words()
}

// PValueText formats a p-value with two significant digits and without an exponent.
func PValueText(p Number) string {
	const smallest = 0.0001
	switch {
	case math.IsNaN(float64(p)):
		return "n/a"
	case p < smallest:
		return "<0.0001"
	}
	return fmt.Sprintf("%.2g", float64(p))
}

// pText returns "p=0.03" or "p<0.0001".
func pText(p Number) string {
	text := PValueText(p)
	if text[0] == '<' {
		return "p" + text
	}
	return "p=" + text
}
