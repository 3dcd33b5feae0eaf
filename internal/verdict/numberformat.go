package verdict

import (
	"encoding/json"
	"fmt"
	"math"

	"felix/internal/optional"
)

// Number is a float64 that may be unknown. NaN and infinities are encoded as null in JSON.
type Number float64

var unknown = Number(math.NaN())

// MarshalJSON writes null for NaN and infinities.
func (n Number) MarshalJSON() ([]byte, error) {
	if !optional.Finite(float64(n)) {
		return []byte("null"), nil
	}
	return json.Marshal(float64(n))
}

// UnmarshalJSON reads null as NaN.
func (n *Number) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		*n = unknown
		return nil
	}
	return json.Unmarshal(b, (*float64)(n))
}

// formatChange returns "20 % worse" for 0.2, and "20 % better" for -0.2.
func formatChange(worse float64) string {
	if worse < 0 {
		return percent3(-worse) + " better"
	}
	return percent3(worse) + " worse"
}

// formatInterval returns " [low, high]" with a leading space, or "" if a bound is unknown.
func formatInterval(low, high Number) string {
	if math.IsNaN(float64(low)) || math.IsNaN(float64(high)) {
		return ""
	}
	return fmt.Sprintf(" [%.3f, %.3f]", low, high)
}

// percent formats a configured fraction, such as a margin, as a percentage.
func percent(share float64) string { return fmt.Sprintf("%.4g %%", 100*share) }

// percent3 formats a measured fraction as a percentage with three significant digits.
func percent3(share float64) string { return fmt.Sprintf("%.3g %%", 100*share) }
