package claim

import (
	"cmp"
	"fmt"

	"felix/internal/judge/bycase"
	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// withoutObscured leaves out the pairs in which the bench's own delays could explain the metric. It fails if they are many.
func withoutObscured(pairs []*pairing.Pair, m runrecord.Metric) (rest []*pairing.Pair, err error) {
	var first *runrecord.OwnShare
	for _, p := range pairs {
		share := cmp.Or(m.Obscured(p.Head), m.Obscured(p.Base))
		if first = cmp.Or(first, share); share == nil {
			rest = append(rest, p)
		}
	}
	if n := len(pairs) - len(rest); bycase.TooManyObscured(n, len(pairs)) {
		return nil, fmt.Errorf("%s makes no claim: it may come from the bench in %d of %d trials; in the first, %s", m.Label(), n, len(pairs), first)
	}
	return rest, nil
}
