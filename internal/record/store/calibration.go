package store

import (
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// CalibrationSchema is the format version of the calibrations that this code writes.
const CalibrationSchema = "felix.calibration/1"

// Calibration records the range of latencies and rates that the benchmark measures accurately on one machine. `latencydemo
// calibrate` determines the range by measuring a system whose behaviour is known.
type Calibration struct {
	Schema    string             `json:"schema"`
	StartedAt time.Time          `json:"started_at"`
	Host      runrecord.Host     `json:"host"` // Host.Noise comes from the noisiest calibration run
	Build     runrecord.Build    `json:"build"`
	OK        bool               `json:"ok"` // every check passed, and the witness agrees
	Checks    []CalibrationCheck `json:"checks"`

	// LowestLatencyNs is the lowest median latency that is measured with an error of at most 2 %.
	LowestLatencyNs *float64 `json:"lowest_latency_ns"`
	// HighestMsgsPerSec is the highest fixed rate at which the median message is published within 100 us of its schedule.
	HighestMsgsPerSec *float64 `json:"highest_msgs_per_sec"`

	// The benchmark's own CPU time per message, for single messages and for batches of 64.
	CPUNsPerMsg        *float64 `json:"cpu_ns_per_msg"`
	CPUNsPerMsgInBatch *float64 `json:"cpu_ns_per_msg_in_batch"`

	// Witness is nil if an earlier check has failed, and in calibrations of releases that had no witness.
	Witness *Witness `json:"witness,omitempty"`
}

// CalibrationCheck compares one measured value with the true value, which is known in advance.
type CalibrationCheck struct {
	Name      string   `json:"name"`
	Unit      string   `json:"unit"` // "ns", "msg/s" or "messages"
	Truth     float64  `json:"truth"`
	Measured  *float64 `json:"read"`      // the measured value; null if the run did not produce it
	Tolerance float64  `json:"tolerance"` // largest allowed difference between Truth and Measured
	N         int64    `json:"n"`         // number of deliveries measured
	OK        bool     `json:"ok"`
}

// Witness compares whole trials with an independent minimal client. Both have measured one server, in turns.
type Witness struct {
	Verdict     WitnessVerdict      `json:"verdict"`
	MsgsPerSec  float64             `json:"msgs_per_sec"`
	Messages    int                 `json:"messages"` // measured in each turn
	Percentiles []WitnessPercentile `json:"percentiles"`
	Pairs       []WitnessPair       `json:"pairs"`
}

// WitnessVerdict says whether the bench adds more to a latency than it may.
type WitnessVerdict string

// The verdicts of a witness.
const (
	WitnessAgrees    WitnessVerdict = "agrees"
	WitnessDisagrees WitnessVerdict = "disagrees"
	WitnessTooNoisy  WitnessVerdict = "too-noisy"
)

// WitnessPercentile sums up one percentile. Its times are medians over the pairs.
type WitnessPercentile struct {
	Metric      runrecord.Metric `json:"metric"`
	WitnessNs   float64          `json:"witness_ns"`
	AddedNs     *float64         `json:"added_ns"`     // by the bench; negative if it reads less, null without a valid trial
	ToleranceNs float64          `json:"tolerance_ns"` // what the bench may add
	Verdict     WitnessVerdict   `json:"verdict"`
}

// WitnessPair is one turn of the witness and one of the bench.
type WitnessPair struct {
	Witness map[runrecord.Metric]float64 `json:"witness"`
	Bench   map[runrecord.Metric]float64 `json:"bench"`             // empty if the trial was invalid
	Invalid string                       `json:"invalid,omitempty"` // why it was
	Noisy   bool                         `json:"noisy"`             // other programs were busy during the trial
}

// ReadCalibration reads the calibration in the directory of s. It returns nil and no error if the
// session has no calibration.
func ReadCalibration(s *Session) (*Calibration, error) {
	return readObject[Calibration](s.Dir, CalibrationFile, CalibrationSchema)
}

// Covers reports whether no check has failed and the publish rate and median latency of r are within the accurate range.
func (c *Calibration) Covers(r *runrecord.Record) bool {
	// An unknown value is NaN and compares false, so it never puts r out of range.
	rateTooHigh := r.Case.PeakRate() > optional.OrNaN(c.HighestMsgsPerSec)
	latencyTooLow := runrecord.P50.Value(r) < optional.OrNaN(c.LowestLatencyNs)
	// The witness is heard last, so noise that leaves it without a verdict takes nothing from the range.
	rangeHolds := c.OK || c.Witness != nil && c.Witness.Verdict == WitnessTooNoisy
	return rangeHolds && !rateTooHigh && !latencyTooLow
}

// Encode returns the calibration as one newline-terminated line of JSON.
func (c *Calibration) Encode() ([]byte, error) { return runrecord.EncodeLine("calibration", c) }
