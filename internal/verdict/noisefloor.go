package verdict

import (
	"fmt"
	"math"

	"felix/internal/runrecord"
)

// NoiseFloor records how much each metric varies on this machine without any code change. Values are
// standard deviations of log(head/base) in an A/A run, where base and head are the same code.
//
// A key is either a CellMetric name, for one benchmark case (cell), or a bare metric name, which
// applies to all other cells.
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
		if sd < 0 || math.IsNaN(sd) || math.IsInf(sd, 0) {
			return fmt.Errorf("noise floor of %s: %v: want a standard deviation, 0 or more", key, sd)
		}
	}
	return nil
}
