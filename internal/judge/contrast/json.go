package contrast

import (
	"encoding/json"
	"math"

	"felix/internal/small/optional"
)

// JSON is a Change as files and outputs hold it. It is made to be embedded, so that its names stand beside those of its owner.
// Change has no MarshalJSON, because that would take over every struct that embeds a Change.
type JSON struct {
	Ratio   Number  `json:"ratio"`
	Low     Number  `json:"low"`
	High    Number  `json:"high"`
	Finding Finding `json:"finding"`
}

// JSON returns the estimate, the interval and the finding.
func (c Change) JSON() JSON { return JSON{Number(c.Ratio), Number(c.Low), Number(c.High), c.Finding()} }

// Number is a float64 that JSON holds as null if it is unknown or infinite.
type Number float64

// MarshalJSON writes null for NaN and infinities.
func (n Number) MarshalJSON() ([]byte, error) { return json.Marshal(optional.Number(float64(n))) }

// UnmarshalJSON reads null as NaN.
func (n *Number) UnmarshalJSON(b []byte) error {
	*n = Number(math.NaN())
	return json.Unmarshal(b, (*float64)(n))
}
