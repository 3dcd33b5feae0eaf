package runrecord

import (
	"slices"
	"strings"
)

// Outcome is how a trial ended.
type Outcome string

const (
	Valid       Outcome = "valid"
	Invalid     Outcome = "invalid"     // ended normally but failed a check
	Failed      Outcome = "failed"      // left no result: crashed, killed or timed out
	Interrupted Outcome = "interrupted" // stopped from outside, for example by Ctrl-C
)

// Outcome returns how the trial ended.
func (r *Record) Outcome() Outcome {
	switch {
	case r.Interrupted:
		return Interrupted
	case r.Error != nil:
		return Failed
	case !r.Valid:
		return Invalid
	}
	return Valid
}

// ReasonKinds returns the distinct reasons why a record is not valid, sorted. It strips the
// details, so that the same reason can be counted across trials.
func (r *Record) ReasonKinds() []string {
	var kinds []string
	for _, reason := range r.Reasons {
		kinds = append(kinds, kindOfReason(reason))
	}
	if len(kinds) == 0 && r.Error != nil {
		kinds = append(kinds, kindOfReason(*r.Error))
	}
	if len(kinds) == 0 {
		kinds = append(kinds, "no reason given")
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// kindOfReason returns the first line of a reason, up to the first colon if there is one. For
// example, "undersized: 12.0 MB published" becomes "undersized".
func kindOfReason(reason string) string {
	reason, _, _ = strings.Cut(reason, "\n")
	if kind, _, ok := strings.Cut(reason, ":"); ok && kind != "" {
		return kind
	}
	return reason
}
