package runrecord

import (
	"fmt"

	"felix/internal/small/optional"
)

// FinalRead holds the missing deliveries of a system that stores, as far as they are not lost. After the run the bench looks for
// missing messages in the server, and only those that are not there count as lost:
//
//	expected = delivered + lost + stored + unknown
type FinalRead struct {
	Stored  int64 `json:"stored"`  // deliveries that are in the server, but were not delivered
	Unknown int64 `json:"unknown"` // deliveries about which the server could not be asked
	// Removed counts what a retention limit has taken. A subscriber has missed these messages, so they are among the lost ones, as
	// drops of the server. Without subscribers nobody has, and they are a further term of the sum.
	Removed int64 `json:"removed,omitempty"`
}

// Plus returns the sum, which is nil only if both are.
func (f *FinalRead) Plus(other *FinalRead) *FinalRead {
	switch {
	case f == nil:
		return other
	case other == nil:
		return f
	}
	return &FinalRead{Stored: f.Stored + other.Stored, Unknown: f.Unknown + other.Unknown, Removed: f.Removed + other.Removed}
}

// Suffix returns what follows a count of lost deliveries, as ", 12 stored but not delivered, 5 unknown". It leaves out zeros.
// f may be nil.
func (f *FinalRead) Suffix() (text string) {
	if f != nil && f.Stored > 0 {
		text += fmt.Sprintf(", %d stored but not delivered", f.Stored)
	}
	if f != nil && f.Unknown > 0 {
		text += fmt.Sprintf(", %d unknown", f.Unknown)
	}
	if f != nil && f.Removed > 0 {
		text += fmt.Sprintf(", %d removed by retention", f.Removed)
	}
	return text
}

// Holding counts the missing deliveries of the measurement whose messages are stored at an end of a Path.
type Holding struct {
	Deliveries int64 `json:"deliveries"` // those that were found
	Exact      bool  `json:"exact"`      // false if the stream could not be read to its end, and so may hold more
}

func (h *Holding) String() string {
	switch {
	case h.Exact:
		return fmt.Sprint(h.Deliveries)
	case h.Deliveries == 0:
		return "an unknown number"
	}
	return fmt.Sprint("at least ", h.Deliveries)
}

// Missing returns the deliveries that the bench has waited for in vain, whether they are lost or still stored.
func (c Counts) Missing() int64 {
	read := optional.OrZero(c.FinalRead)
	return c.Lost + read.Stored + read.Unknown
}
