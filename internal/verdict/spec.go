package verdict

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"felix/internal/runrecord"
)

// Spec describes a gate, which decides whether head, the new version, is worse than base, the old one. It compares pairs
// of trials, one of each version. A field with its zero value has the default.
type Spec struct {
	// Looks are the numbers of pairs after which the gate tries to decide; nil = 12, 20, 30. The first pair never counts.
	Looks      []int   `json:"looks"`
	Alpha      float64 `json:"alpha"`       // chance of a false alarm, over all looks together; 0 = 0.05
	FailMargin float64 `json:"fail_margin"` // a metric fails if certainly worse by more than this; 0 = 0.05
	PassMargin float64 `json:"pass_margin"` // a metric passes if certainly worse by less than this; 0 = 0.10
	MaxDropped float64 `json:"max_dropped"` // largest share of pairs that may be dropped as invalid; 0 = 0.20
	// Metrics are judged. If nil, each case has its defaults, see GatedMetrics.
	Metrics []runrecord.Metric `json:"metrics"`

	AllowMissing []string       `json:"allow_missing"`   // metrics or cells (cases) that one version may lack; not judged
	Inconclusive OnInconclusive `json:"on_inconclusive"` // what an inconclusive gate means for the exit code; default neutral
	Waivers      []Waiver       `json:"waivers"`         // metrics that may become worse
	NoiseFloor   NoiseFloor     `json:"noise_floor"`     // a metric's fail margin is never below its noise floor
	// SentinelOptional judges the gate even if sentinels are missing. A sentinel measures the speed of the machine beside a
	// pair. Without enough of them nothing shows whether the machine changed, so by default the gate refuses to judge.
	SentinelOptional bool `json:"sentinel_optional"`
	// Now is the time that decides whether waivers have expired. It is needed only with waivers.
	Now time.Time `json:"now"`
}

const (
	DefaultAlpha      = 0.05
	DefaultFailMargin = 0.05
	DefaultPassMargin = 0.10
	DefaultMaxDropped = 0.20
)

// Resolve returns the spec with all defaults filled in, or an error if a value is invalid.
func (s Spec) Resolve() (Spec, error) {
	if len(s.Looks) == 0 {
		s.Looks = []int{12, 20, 30}
	}
	for i, n := range s.Looks {
		if n < 1 || i > 0 && n <= s.Looks[i-1] {
			return s, fmt.Errorf("looks %v: want increasing numbers of pairs", s.Looks)
		}
	}
	for _, f := range []struct {
		name                  string
		value                 *float64
		defaultValue, highest float64
	}{
		{"alpha", &s.Alpha, DefaultAlpha, 0.5},
		{"fail_margin", &s.FailMargin, DefaultFailMargin, 10},
		{"pass_margin", &s.PassMargin, DefaultPassMargin, 10},
		{"max_dropped", &s.MaxDropped, DefaultMaxDropped, 0.9},
	} {
		if *f.value == 0 {
			*f.value = f.defaultValue
		}
		if !(*f.value > 0 && *f.value <= f.highest) { // refuses NaN too
			return s, fmt.Errorf("%s %v: want more than 0 and at most %v", f.name, *f.value, f.highest)
		}
	}
	if s.PassMargin < s.FailMargin {
		return s, fmt.Errorf("pass_margin %v: want at least fail_margin, %v", s.PassMargin, s.FailMargin)
	}
	for i, m := range s.Metrics {
		if err := gateError(m); err != nil {
			return s, err
		}
		if slices.Contains(s.Metrics[:i], m) {
			return s, fmt.Errorf("metric %s is named twice", m)
		}
	}
	if int(s.Inconclusive) >= len(onInconclusiveTexts) {
		return s, fmt.Errorf("on_inconclusive %v: want %s", s.Inconclusive, oneOf(onInconclusiveTexts))
	}
	if err := s.NoiseFloor.check(); err != nil {
		return s, err
	}
	return s, s.checkWaivers()
}

// level returns the significance level of one look. The looks share Alpha, because each can raise a false alarm.
func (s *Spec) level() float64 { return s.Alpha / float64(len(s.Looks)) }

// MinPairs returns the fewest pairs at which a look can fail if the gate makes this many tests. The spec must come from Resolve.
//
// The smallest p-value that n pairs can give is 2^-n. The correction for several tests multiplies it by up to their number.
func (s *Spec) MinPairs(tests int) int {
	const most = 1074 // 2^-1074 is the smallest float64 above 0
	n := 1
	for n < most && math.Ldexp(1, -n)*float64(max(1, tests)) > s.level() {
		n++
	}
	return n
}

// CheckFeasible returns an error if the gate measures too few pairs to ever prove a regression. The error says how many it needs.
// tests is the number of figures that the gate judges: more figures need more pairs. The spec must come from Resolve.
func (s *Spec) CheckFeasible(tests int) error {
	if tests < 1 {
		return errors.New("nothing to judge: no metric")
	}
	last := s.Looks[len(s.Looks)-1]
	if need := s.MinPairs(tests); last < need {
		return fmt.Errorf("too few pairs to find a regression: the last look needs %d, but has %d (alpha %v, %d looks, %d tests)",
			need, last, s.Alpha, len(s.Looks), tests)
	}
	return nil
}

// Tests returns the number of tests: the gated metrics of all cases together. It returns an error if a case has none.
func (s Spec) Tests(cases []runrecord.Case) (m int, err error) {
	for i := range cases {
		n := len(GatedMetrics(s.Metrics, &cases[i]))
		if n == 0 {
			return 0, fmt.Errorf("%s: %w", cases[i].Key, errNothingGated)
		}
		m += n
	}
	return m, nil
}

var errNothingGated = errors.New("none of its metrics can be judged: latency needs batch 1, " +
	"message rates need larger batches, and payload 0 has no byte rate")

// NoiseFloor says how much each metric varies on this machine without any change: the standard deviations of
// log(head/base) in an A/A run, where base and head are the same code. Keys are those of CellMetric, or the metric alone for
// all other cells.
type NoiseFloor map[string]float64

// CellMetric returns the name of a metric in a cell, for messages and as a key.
func CellMetric(cell string, m runrecord.Metric) string { return cell + ": " + string(m) }

// At returns the noise floor of a metric in a cell, or 0 if it is unknown.
func (f NoiseFloor) At(cell string, m runrecord.Metric) float64 {
	if sd, ok := f[CellMetric(cell, m)]; ok {
		return sd
	}
	return f[string(m)]
}

func (f NoiseFloor) check() error {
	for key, sd := range f {
		if !(sd >= 0) || math.IsInf(sd, 0) { // refuses NaN too
			return fmt.Errorf("noise floor of %s: %v: want a standard deviation, 0 or more", key, sd)
		}
	}
	return nil
}
