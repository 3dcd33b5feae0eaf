package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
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

	// Faults lists the cases in which a trial of either arm had a fault, or one of head was several times worse than all of base.
	Faults Faults `json:"faults,omitempty"`

	// Anomalies has the shares of both arms, for each anomaly that a valid trial of either had.
	Anomalies []evidence.Shares `json:"anomalies,omitempty"`
	// Seen has a sentence for each of them that does not speak against head, for the warnings that only head has, and for
	// an excess of slow trials that is not among Reasons.
	Seen []Reason `json:"seen,omitempty"`

	// LooksWorse says that CI should refuse an inconclusive gate for a figure that looks worse. It is false if the gate file says what
	// becomes of such a gate, and if Faults.BreakHead, which is the graver reason.
	LooksWorse bool `json:"looks_worse,omitempty"`
	// TooFewPairs says that CI should refuse an inconclusive gate, because a proved case has too few valid pairs to look worse. It is
	// false if Faults.BreakHead.
	TooFewPairs bool `json:"too_few_pairs,omitempty"`
	// UnprovedGain is the main figure that looks better in a pass, although its interval does not show that. It is nil if there is none.
	UnprovedGain *MetricResult `json:"unproved_gain,omitempty"`
	// Accepted is that of the Spec.
	Accepted string `json:"accepted,omitempty"`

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

	Pairs int `json:"pairs"` // of the case that has most, excluding the warm-up pair

	// The thresholds that were applied; see Spec.
	Tests        int            `json:"tests"` // number of tests that the p-values are corrected for
	Level        float64        `json:"level"` // the part of Alpha that these tests share
	Alpha        float64        `json:"alpha"` // probability of a false alarm of the whole gate
	FailMargin   float64        `json:"fail_margin"`
	PassMargin   float64        `json:"pass_margin"`
	Margins      Margins        `json:"margins,omitempty"` // of the judged metrics that have their own
	Inconclusive OnInconclusive `json:"on_inconclusive"`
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

// Number is a float64 that may be unknown. NaN and infinities are encoded as null in JSON.
type Number = contrast.Number

var unknown = Number(math.NaN())

// percent formats a configured fraction, such as a margin, as a percentage.
func percent(share float64) string { return fmt.Sprintf("%.4g %%", 100*share) }
