package runrecord

import (
	"encoding/json"

	"felix/internal/optional"
)

// plainCounts is Counts without its JSON methods, which would call themselves.
type plainCounts Counts

// nullableCounts hides the fields of plainCounts that can be unknown.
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
	n := nullableCounts{plainCounts: (*plainCounts)(c)}
	if err := json.Unmarshal(text, &n); err != nil {
		return err
	}
	c.ExpectedUnknown = n.Expected == nil
	c.Expected, c.Lost, c.Unaccounted = optional.OrZero(n.Expected), optional.OrZero(n.Lost), optional.OrZero(n.Unaccounted)
	return nil
}

// Known returns a pointer to n for the JSON, or nil if ExpectedUnknown is set. N must be Expected, Lost or Unaccounted.
func (c Counts) Known(n int64) *int64 {
	if c.ExpectedUnknown {
		return nil
	}
	return &n
}

// OfAllCauses adds up counts by cause, such as Refused and Failed.
func OfAllCauses(byCause map[string]int64) int64 {
	var total int64
	for _, n := range byCause {
		total += n
	}
	return total
}
