package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/judge/compare"
	"felix/internal/record/runrecord"
	"felix/internal/small/enum"
	"felix/internal/small/secret"
)

// Spec configures a gate: the decision whether head is worse than base. A zero field selects the
// default.
type Spec struct {
	// Looks, if there are any, are the only pair counts at which the gate may stop. The warm-up pair is not counted.
	Looks []int `json:"looks"`
	// Early is one more such count, below the first of Looks. Without Looks, it is the fewest pairs at which the gate may stop.
	Early int `json:"early_look,omitempty"`
	// MaxPairs is the number of pairs after which a case gives up: the last of Looks, or by default DefaultMaxPairs.
	MaxPairs int `json:"max_pairs,omitempty"`

	Alpha      float64 `json:"alpha"`       // probability of a false alarm of the whole gate; default 0.05
	FailMargin float64 `json:"fail_margin"` // a metric fails if it is significantly worse than this; default 0.05 (5 %)
	PassMargin float64 `json:"pass_margin"` // a metric passes if its slowdown is significantly below this; default 0.10
	MaxDropped float64 `json:"max_dropped"` // maximum fraction of pairs dropped as invalid; default 0.20

	// Metrics are the metrics to judge. If nil, each case uses its own defaults; see GatedMetrics.
	Metrics []runrecord.Metric `json:"metrics"`

	// Memory adds the memory of the server to the metrics, in the cases in which it is steady.
	Memory bool `json:"memory,omitempty"`
	// WithoutFiles leaves the pages of files out of the server's peak RSS. Sessions of older releases were judged with them.
	WithoutFiles bool `json:"without_files,omitempty"`
	// Acks adds the latency of acks, in the cases that have one. Sessions of older releases were judged without it.
	Acks bool `json:"acks,omitempty"`
	// ServerCPU adds the server's CPU time per message in the cases with a fixed rate, unless Metrics are given.
	ServerCPU bool `json:"server_cpu,omitempty"`

	// Watch suspects every other metric that is several times worse. Sessions of older releases were judged without it.
	Watch bool `json:"watch,omitempty"`

	// Cost holds the keys, in all arms, of the cases that are judged on the server's CPU time, its memory and p50.
	Cost []string `json:"cost,omitempty"`

	// Scouts are the extreme loads among the cases. They have metrics and margins of their own.
	Scouts []ScoutLoad `json:"scouts,omitempty"`
	// Scouting lets the Scouts, the Guards and the sustained rates hold a pass up only while they look worse. Otherwise all of
	// them must be proved.
	Scouting bool `json:"scouting,omitempty"`

	Margins Margins          `json:"margins,omitempty"` // replace FailMargin and PassMargin for single metrics
	Guards  []Guard          `json:"guards,omitempty"`  // metrics that are too noisy for their pass margins
	Limits  []absolute.Limit `json:"limits,omitempty"`  // absolute bounds that head must keep

	// Retire ends the measuring of a case once it has passed. Otherwise all cases go on while any is open.
	Retire bool `json:"retire,omitempty"`

	// OfOlderRelease marks the session of a release that had other rules. Such a release has not written this key.
	OfOlderRelease bool `json:"passes_slow_trials"`
	// These are in stored sessions, which keep them. They have no effect.
	Patient          *bool `json:"patient,omitempty"`
	Overtime         *bool `json:"overtime,omitempty"`
	SentinelOptional *bool `json:"sentinel_optional,omitempty"`

	AllowMissing []string       `json:"allow_missing"`   // metrics or cases that are skipped if one version lacks them
	Inconclusive OnInconclusive `json:"on_inconclusive"` // exit code policy for an inconclusive gate; default Neutral
	Waivers      []Waiver       `json:"waivers"`         // accepted regressions
	NoiseFloor   NoiseFloor     `json:"noise_floor"`     // a metric's fail margin is never below the noise of its estimate

	// ChoseInconclusive says that Inconclusive is the user's choice, and not the default.
	ChoseInconclusive bool `json:"chose_on_inconclusive,omitempty"`
	// Accepted, unless it is empty, is why every regression is waived. Faults and limits count as ever.
	Accepted string `json:"accepted,omitempty"`

	// Now is the current time, used to check whether waivers have expired. It is required only with Waivers.
	Now time.Time `json:"now"`
}

// Defaults for the fields of Spec.
const (
	DefaultAlpha      = compare.Alpha
	DefaultFailMargin = 0.05
	DefaultPassMargin = 0.10
	DefaultMaxDropped = 0.20
)

// Upper limits for the fields of Spec.
const (
	maxAlpha        = 0.5
	maxMargin       = 10
	maxDroppedShare = 0.9
)

// Resolve returns the spec with all defaults filled in, or an error if a value is invalid.
func (s Spec) Resolve() (Spec, error) {
	if err := s.resolveLooks(); err != nil {
		return s, err
	}
	if err := s.resolveFractions(); err != nil {
		return s, err
	}
	if err := cmp.Or(s.checkMetrics(), s.Margins.check()); err != nil {
		return s, err
	}
	for i := range s.Limits {
		if err := s.Limits[i].Check(); err != nil {
			return s, err
		}
	}
	if !onInconclusiveTexts.Has(s.Inconclusive) {
		return s, fmt.Errorf("on_inconclusive %v: want %s", s.Inconclusive, enum.OneOf(onInconclusiveTexts))
	}
	if err := s.NoiseFloor.check(); err != nil {
		return s, err
	}
	return s, checkWaivers(&s)
}

func (s *Spec) resolveFractions() error {
	if err := resolveFraction("alpha", &s.Alpha, DefaultAlpha, maxAlpha); err != nil {
		return err
	}
	if err := resolveFraction("fail_margin", &s.FailMargin, DefaultFailMargin, maxMargin); err != nil {
		return err
	}
	if err := resolveFraction("pass_margin", &s.PassMargin, DefaultPassMargin, maxMargin); err != nil {
		return err
	}
	if err := resolveFraction("max_dropped", &s.MaxDropped, DefaultMaxDropped, maxDroppedShare); err != nil {
		return err
	}
	if s.PassMargin < s.FailMargin {
		return fmt.Errorf("pass_margin %v: want at least fail_margin, %v", s.PassMargin, s.FailMargin)
	}
	return nil
}

// resolveFraction replaces a zero *value with its default, and then checks its range.
func resolveFraction(name string, value *float64, defaultValue, maxValue float64) error {
	if *value == 0 {
		*value = defaultValue
	}
	inRange := *value > 0 && *value <= maxValue // false for NaN
	if !inRange {
		return fmt.Errorf("%s %v: want more than 0 and at most %v", name, *value, maxValue)
	}
	return nil
}

func (s *Spec) checkMetrics() error {
	for i, m := range s.Metrics {
		if err := CheckGateable(m); err != nil {
			return err
		}
		if slices.Contains(s.Metrics[:i], m) {
			return fmt.Errorf("metric %s is named twice", m)
		}
	}
	return nil
}

// margin returns the margins of a metric, before any noise floor or waiver.
func (s *Spec) margin(m runrecord.Metric) Margin {
	if own, ok := s.Margins[m]; ok {
		return own
	}
	if s.adds(m) {
		return Margin{Fail: max(s.FailMargin, addedMargin.Fail), Pass: max(s.PassMargin, addedMargin.Pass)}
	}
	return Margin{Fail: s.FailMargin, Pass: s.PassMargin}
}

// Tests returns the number of main tests: one per case and gated metric or limit. The metrics that the gate adds are
// not among them, because only the trials tell whether they can be judged. It fails if a case has no gated metric, or if a limit
// applies to no case.
func (s Spec) Tests(cases []runrecord.Case) (tests int, err error) {
	limits, err := s.countLimits(cases)
	cases = slices.DeleteFunc(slices.Clone(cases), func(c runrecord.Case) bool { return s.isScout(c.Key) })
	tests = len(s.Scouts) * maxScoutMetrics
	for i := range cases {
		n := len(s.withoutAdded(s.Gated(&cases[i])))
		if n == 0 {
			return 0, fmt.Errorf("%s: %w", cases[i].Key, errNothingGated)
		}
		tests += n
	}
	return tests + limits, err
}

// Gated returns the metrics that the gate judges in the case: its GatedMetrics, and what s.Acks, s.ServerCPU and s.Memory add.
func (s *Spec) Gated(c *runrecord.Case) []runrecord.Metric {
	gated := s.mainMetrics(c)
	if s.isScout(c.Key) || s.isOnCost(c.Key) && len(s.Metrics) == 0 {
		return gated
	}
	if ack := runrecord.AckP50; len(gated) > 0 && s.adds(ack) && ack.Info().Meaningful(c) {
		gated = append(gated, ack)
	}
	cpu := runrecord.ServerCPUPerMessage
	if len(gated) > 0 && s.adds(cpu) && c.Rate > 0 && cpu.Info().Meaningful(c) && !slices.Contains(gated, cpu) {
		gated = append(gated, cpu)
	}
	if !s.Memory || len(gated) == 0 {
		return gated
	}
	for _, m := range steadyMemory(c) {
		if !slices.Contains(gated, m) {
			gated = append(gated, m)
		}
	}
	return gated
}

var errNothingGated = errors.New("none of its metrics can be judged: latency needs batch 1, " +
	"message rates need larger batches, and payload 0 has no byte rate")

// GatedMetrics returns the metrics that the regression gate judges for the benchmark case c: the
// requested metrics that are meaningful for c. If requested is empty, it starts from the main metrics
// of the case, such as p50 and p99 for a latency case.
//
// The result can be empty: rates need a batch size above 1, latencies need batch size 1, and CPU time
// per GB needs a payload.
func GatedMetrics(requested []runrecord.Metric, c *runrecord.Case) []runrecord.Metric {
	wanted := requested
	if len(wanted) == 0 {
		wanted = c.ComparedMetrics()
	}
	var gated []runrecord.Metric
	for i := range runrecord.MetricInfos {
		m := &runrecord.MetricInfos[i]
		if !m.OnlyShown && slices.Contains(wanted, m.Metric) && m.Meaningful(c) {
			gated = append(gated, m.Metric)
		}
	}
	return gated
}

// CheckGateable returns an error if m is unknown, or is a metric that is only shown and never judged.
func CheckGateable(m runrecord.Metric) error {
	gateable := slices.DeleteFunc(runrecord.Metrics(), func(m runrecord.Metric) bool { return m.Info().OnlyShown })
	if slices.Contains(gateable, m) {
		return nil
	}
	var names []string
	for _, choice := range gateable {
		names = append(names, string(choice))
	}
	if slices.Contains(runrecord.Metrics(), m) {
		return fmt.Errorf("metric %s is only shown and cannot be judged: want %s", m, enum.OneOf(names))
	}
	return fmt.Errorf("unknown metric %q: want %s", m, enum.OneOf(names))
}

// SealCommands seals the commands that s spells out where it names cases. It changes the elements of its slices.
func (s *Spec) SealCommands() {
	secret.SealKeys(s.Cost)
	for i, name := range s.AllowMissing {
		s.AllowMissing[i] = sealCaseMetric(name)
	}
	for i, scout := range s.Scouts {
		s.Scouts[i].Name, s.Scouts[i].Case = secret.Key(scout.Name), secret.Key(scout.Case)
		secret.SealKeys(scout.Keys)
	}
	for _, guard := range s.Guards {
		secret.SealKeys(guard.Where)
	}
	for i, limit := range s.Limits {
		s.Limits[i].Text = secret.Key(limit.Text)
		secret.SealKeys(limit.Where)
	}
	for i, waiver := range s.Waivers {
		s.Waivers[i].Case, s.Waivers[i].At = secret.Key(waiver.Case), secret.Key(waiver.At)
	}
	s.NoiseFloor = s.NoiseFloor.Sealed()
}
