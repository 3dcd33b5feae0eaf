package runrecord

import (
	"time"

	"felix/internal/optional"
)

// CalibrationSchema is the format version of the calibrations that this code writes.
const CalibrationSchema = "felix.calibration/1"

// Calibration says how far the bench can be trusted on a machine. `latencydemo calibrate` finds out by measuring a
// system whose behaviour is known.
type Calibration struct {
	Schema    string             `json:"schema"`
	StartedAt time.Time          `json:"started_at"`
	Host      Host               `json:"host"` // its noise is that of the noisiest trial
	Build     Build              `json:"build"`
	OK        bool               `json:"ok"` // all checks are
	Checks    []CalibrationCheck `json:"checks"`

	// From this latency on, the error of the median is at most 2 %.
	LowestLatencyNs *float64 `json:"lowest_latency_ns"`
	// Up to this rate, an open loop publishes half of its messages within 100 us of their time.
	HighestMsgsPerSec *float64 `json:"highest_msgs_per_sec"`
	// CPU time of the bench for a message, alone and in batches of 64.
	CPUNsPerMsg        *float64 `json:"cpu_ns_per_msg"`
	CPUNsPerMsgInBatch *float64 `json:"cpu_ns_per_msg_in_batch"`
}

// CalibrationCheck compares what the bench read with what it should have read.
type CalibrationCheck struct {
	Name      string   `json:"name"`
	Unit      string   `json:"unit"` // "ns", "msg/s" or "messages"
	Truth     float64  `json:"truth"`
	Read      *float64 `json:"read"`      // null if the trial has no such figure
	Tolerance float64  `json:"tolerance"` // largest allowed difference between Truth and Read
	N         int64    `json:"n"`         // deliveries
	OK        bool     `json:"ok"`
}

// ReadCalibration reads the calibration of a session, nil if it has none.
func ReadCalibration(s *Session) (*Calibration, error) {
	return readObject[Calibration](s.Dir, CalibrationFile, CalibrationSchema)
}

// Covers reports whether the bench can be trusted with a trial: its open loop is not too fast, and its median latency
// is not too low.
func (c *Calibration) Covers(r *Record) bool {
	return c.OK && !(r.Case.Rate > optional.OrNaN(c.HighestMsgsPerSec)) && !(P50.Value(r) < optional.OrNaN(c.LowestLatencyNs))
}

// Encode returns the calibration as one line of JSON, with its newline.
func (c *Calibration) Encode() ([]byte, error) { return encodeLine("calibration", c) }
