package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

// Invalid reports that one side of a benchmark comparison, base or head, has significantly more invalid trials (runs) than
// the other, and why. Most invalid trials have lost messages.
type Invalid struct {
	Base    int      `json:"base"`    // invalid trials of base
	BaseOf  int      `json:"base_of"` // finished trials of base, valid or not
	Head    int      `json:"head"`    // invalid trials of head
	HeadOf  int      `json:"head_of"` // finished trials of head, valid or not
	Reasons []string `json:"reasons"` // on the worse side, most frequent first, with counts: "shortfall x2"
	P       Number   `json:"p"`       // two-sided p-value of the difference, by Fisher's exact test
	// Steps lists where on the message path the worse side lost messages, largest loss first.
	Steps []Step `json:"steps"`
	// Busy names the bottleneck of the invalid trials. It is set only if subscribers fell too far behind.
	Busy *Busy `json:"busy"`
}

// Step is the part of the message path between two counters, such as "read by the broker" and "accepted by the broker".
type Step struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Missing int64  `json:"missing"` // messages lost; from the subscriber queues on, counted once per subscriber
	Of      int64  `json:"of"`      // messages expected, counted like Missing
}

// invalid compares the numbers of invalid trials. It returns nil if the difference could be due to chance.
func (t *Trials) invalid() *Invalid {
	x := &Invalid{Base: len(t.BaseInvalid), BaseOf: t.BaseEnded, Head: len(t.HeadInvalid), HeadOf: t.HeadEnded}
	worse := t.HeadInvalid // invalid trials of the worse side
	p := stat.FisherExact(x.Head, x.HeadOf, x.Base, x.BaseOf)
	if pBaseWorse := stat.FisherExact(x.Base, x.BaseOf, x.Head, x.HeadOf); pBaseWorse < p {
		p, worse = pBaseWorse, t.BaseInvalid
	}
	x.P = Number(min(1, 2*p)) // two-sided, because either side could be worse
	if significant := x.P <= alphaEffect; !significant && !t.OnlyHeadInvalid {
		return nil
	}
	counts := map[string]int{}
	for _, r := range worse {
		for _, reason := range r.Reasons {
			kind, _, _ := strings.Cut(reason, ":") // details follow, which differ in each trial
			counts[kind]++
		}
	}
	kinds := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	for _, kind := range kinds {
		x.Reasons = append(x.Reasons, fmt.Sprintf("%s x%d", kind, counts[kind]))
	}
	x.Steps = lossySteps(worse)
	if counts[string(workload.GradeBufferAbsorbed)] > 0 { // subscribers were too far behind
		x.Busy = bottleneckOf(worse)
	}
	return x
}

// lossySteps sums the message counters over the trials and returns the steps that lost messages, largest loss first.
func lossySteps(records []*runrecord.Record) []Step {
	const queued = "queued for the subscribers"
	type counter struct {
		name  string
		count *int64 // nil if unknown
	}
	var steps []Step
	for _, r := range records {
		flow := &r.Flow
		prev := counter{"offered by the publishers", &flow.Offered}
		copies := int64(1)
		for _, s := range []counter{
			{"written by the client", flow.Written},
			{"read by the broker", flow.Received},
			{"accepted by the broker", flow.Accepted},
			{"published to the subscriptions", flow.Published},
			{queued, flow.Queued},
			{"sent to the subscribers", flow.Sent},
			{"delivered", &flow.Delivered},
		} {
			if s.name == queued {
				copies = int64(max(1, r.Case.Fanout)) // from here on, each message counts once for each subscriber
			}
			if s.count == nil {
				continue // compare the next counter with the last known counter
			}
			i := slices.IndexFunc(steps, func(step Step) bool { return step.From == prev.name && step.To == s.name })
			if i < 0 {
				i = len(steps)
				steps = append(steps, Step{From: prev.name, To: s.name})
			}
			expected := *prev.count * copies
			steps[i].Missing += max(0, expected-*s.count)
			steps[i].Of += expected
			prev, copies = s, 1 // later counters already include the fan-out
		}
	}
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.Missing == 0 })
	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(b.Missing, a.Missing) })
	return steps
}
