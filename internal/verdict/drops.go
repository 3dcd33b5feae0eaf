package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/runrecord"
)

// CellDrops counts the pairs that were dropped from one benchmark case, or cell, and says why. A pair
// is one trial of each arm: base, the old version, and head, the new version. It is dropped unless
// both trials are valid measurements.
type CellDrops struct {
	Cell    string   `json:"cell"`
	Pairs   int      `json:"pairs"`   // pairs examined
	Dropped int      `json:"dropped"` // pairs dropped
	Base    ArmDrops `json:"base"`    // the causes in base
	Head    ArmDrops `json:"head"`    // the causes in head
}

// OnlyInHead reports whether head has at least five invalid trials and base has none.
func (d *CellDrops) OnlyInHead() bool {
	const minInvalid = 5 // the probability that five invalid trials all fall on head by chance is 1 in 32
	return d.Head.Invalid >= minInvalid && d.Base.Invalid == 0
}

// ArmDrops counts the trials of one arm that are not valid measurements.
type ArmDrops struct {
	Invalid     int            `json:"invalid"`     // ended normally but failed a check
	Failed      int            `json:"failed"`      // left no result: crashed, killed or timed out
	Interrupted int            `json:"interrupted"` // stopped from outside, for example by Ctrl-C
	Missing     int            `json:"missing"`     // never ran, or left no record
	Reasons     map[string]int `json:"reasons"`     // number of trials by reason; see reasonKind
}

// countIfInvalid adds r to the matching counter, unless r is a valid measurement.
func (a *ArmDrops) countIfInvalid(r *runrecord.Record) {
	switch {
	case r == nil:
		a.Missing++
	case r.Interrupted:
		a.Interrupted++
	case r.Error != nil:
		a.Failed++
		a.countReasons(r)
	case !r.Valid:
		a.Invalid++
		a.countReasons(r)
	}
}

func (a *ArmDrops) countReasons(r *runrecord.Record) {
	if a.Reasons == nil {
		a.Reasons = map[string]int{}
	}
	for _, reason := range reasonKinds(r) {
		a.Reasons[reason]++
	}
}

// reasonKinds returns the distinct kinds of reason why a trial is not valid, sorted.
func reasonKinds(r *runrecord.Record) []string {
	var out []string
	for _, reason := range r.Reasons {
		out = append(out, reasonKind(reason))
	}
	if len(out) == 0 && r.Error != nil {
		out = append(out, reasonKind(*r.Error))
	}
	if len(out) == 0 {
		out = append(out, "no reason given")
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// reasonKind shortens "shortfall: 12 messages" to "shortfall", so that equal reasons can be counted.
func reasonKind(reason string) string {
	firstLine, _, _ := strings.Cut(reason, "\n")
	if kind, _, ok := strings.Cut(firstLine, ":"); ok && kind != "" {
		return kind
	}
	return firstLine
}

// String lists the reasons, the most frequent first: "unaccounted x5, shortfall x2".
func (a *ArmDrops) String() string {
	reasons := slices.Sorted(maps.Keys(a.Reasons)) // equally frequent reasons stay in this order
	slices.SortStableFunc(reasons, func(x, y string) int { return cmp.Compare(a.Reasons[y], a.Reasons[x]) })
	var out []string
	for _, reason := range reasons {
		out = append(out, fmt.Sprintf("%s x%d", reason, a.Reasons[reason]))
	}
	if a.Interrupted > 0 {
		out = append(out, fmt.Sprintf("interrupted x%d", a.Interrupted))
	}
	if a.Missing > 0 {
		out = append(out, fmt.Sprintf("no record x%d", a.Missing))
	}
	return strings.Join(out, ", ")
}
