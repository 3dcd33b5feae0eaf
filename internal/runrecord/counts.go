package runrecord

import (
	"encoding/json"

	"felix/internal/optional"
)

// plainCounts is Counts without its JSON methods, so that the methods can call package json without recursing.
type plainCounts Counts

// nullableCounts is the JSON form of Counts. If a run is cut short, the number of expected deliveries is unknown, and the
// three counts that depend on this number must be null, not 0. The pointer fields shadow the int64 fields of plainCounts.
type nullableCounts struct {
	*plainCounts
	Expected    *int64 `json:"expected"`
	Lost        *int64 `json:"lost"`
	Unaccounted *int64 `json:"unaccounted"`
}

// MarshalJSON writes null for expected, lost and unaccounted if ExpectedUnknown is set.
func (c Counts) MarshalJSON() ([]byte, error) {
	plain := plainCounts(c)
	if c.ExpectedUnknown {
		return json.Marshal(nullableCounts{plainCounts: &plain})
	}
	return json.Marshal(plain)
}

// UnmarshalJSON sets ExpectedUnknown if expected is null.
func (c *Counts) UnmarshalJSON(text []byte) error {
	decoded := nullableCounts{plainCounts: (*plainCounts)(c)}
	if err := json.Unmarshal(text, &decoded); err != nil {
		return err
	}
	c.ExpectedUnknown = decoded.Expected == nil
	c.Expected = optional.OrZero(decoded.Expected)
	c.Lost = optional.OrZero(decoded.Lost)
	c.Unaccounted = optional.OrZero(decoded.Unaccounted)
	return nil
}

// Known returns a pointer to n, or nil if ExpectedUnknown is set. Pass c.Expected, c.Lost or c.Unaccounted as n.
func (c Counts) Known(n int64) *int64 {
	if c.ExpectedUnknown {
		return nil
	}
	return &n
}

// OfAllCauses returns the total of a per-cause map such as Counts.Refused or Counts.Failed.
func OfAllCauses(byCause map[string]int64) int64 {
	var total int64
	for _, n := range byCause {
		total += n
	}
	return total
}
