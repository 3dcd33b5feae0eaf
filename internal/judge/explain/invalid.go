package explain

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/judge/compare"
	"felix/internal/plan/runsize"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Invalid reports that one side of a benchmark comparison, base or head, has significantly more
// invalid trials than the other, and why. A trial is invalid if it finished but failed a check,
// most often because it lost messages.
type Invalid struct {
	Base    int      `json:"base"`    // invalid trials of base
	BaseOf  int      `json:"base_of"` // finished trials of base, valid or not
	Head    int      `json:"head"`    // invalid trials of head
	HeadOf  int      `json:"head_of"` // finished trials of head, valid or not
	Reasons []string `json:"reasons"` // on the worse side, most frequent first, with counts: "shortfall x2"
	P       Number   `json:"p"`       // two-sided p-value of the difference, by Fisher's exact test
	// Steps lists where on the message path the worse side lost messages, largest loss first.
	Steps []Step `json:"steps"`
	// Bottleneck is what limited the invalid trials. It is set only if subscribers fell too far behind.
	Bottleneck *causes.Common `json:"busy"`
}

// Step is the part of the message path between two counters, such as "read by the broker" and
// "accepted by the broker".
type Step struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Missing int64  `json:"missing"` // messages lost; from the subscriber queues on, counted once per subscriber
	Of      int64  `json:"of"`      // messages expected, counted like Missing

	OfDeliveries bool `json:"-"` // several subscribers count each message
}

// invalid compares the numbers of invalid trials. It returns nil if the difference could be due to
// chance, unless t.OnlyHeadInvalid says that an earlier test has ruled that out.
func (t *Trials) invalid() *Invalid {
	invalidTrials, p := t.worseSide()
	significant := p <= compare.RiskOfResults
	if !significant && !t.OnlyHeadInvalid {
		return nil
	}
	reasonCounts := countReasons(invalidTrials)
	report := &Invalid{
		Base:    len(t.BaseInvalid),
		BaseOf:  t.BaseEnded,
		Head:    len(t.HeadInvalid),
		HeadOf:  t.HeadEnded,
		Reasons: formatReasons(reasonCounts),
		P:       Number(p),
		Steps:   lossySteps(invalidTrials),
	}
	subscribersFellBehind := reasonCounts[string(runsize.GradeBufferAbsorbed)] > 0
	if subscribersFellBehind {
		report.Bottleneck = causes.OfAll(invalidTrials)
	}
	return report
}

// worseSide returns the invalid trials of the side on which they are more frequent, and the p-value
// of the difference. Either side could be worse, so the one-sided p-value is doubled.
func (t *Trials) worseSide() (invalidTrials []*runrecord.Record, p float64) {
	numBase, numHead := len(t.BaseInvalid), len(t.HeadInvalid)
	pHeadWorse := compare.PMoreOften(numHead, t.HeadEnded, numBase, t.BaseEnded)
	pBaseWorse := compare.PMoreOften(numBase, t.BaseEnded, numHead, t.HeadEnded)
	if pBaseWorse < pHeadWorse {
		return t.BaseInvalid, min(1, 2*pBaseWorse)
	}
	return t.HeadInvalid, min(1, 2*pHeadWorse)
}

// countReasons counts the reasons why the trials are invalid, by kind.
func countReasons(trials []*runrecord.Record) map[string]int {
	counts := map[string]int{}
	for _, r := range trials {
		if r.Valid {
			continue
		}
		for _, kind := range r.ReasonKinds() {
			counts[kind]++
		}
	}
	return counts
}

// formatReasons returns one text per kind of reason, such as "shortfall x2", most frequent first.
func formatReasons(counts map[string]int) []string {
	var texts []string
	for _, kind := range phrase.MostFrequentFirst(counts) {
		texts = append(texts, fmt.Sprintf("%s x%d", kind, counts[kind]))
	}
	return texts
}

// lossySteps sums each step over the trials and returns those that lost messages, largest loss first.
func lossySteps(trials []*runrecord.Record) []Step {
	var totals []Step
	for _, r := range trials {
		for _, step := range stepsOf(r) {
			if i := slices.IndexFunc(totals, func(s Step) bool { return s.From == step.From && s.To == step.To }); i >= 0 {
				totals[i].Missing += step.Missing
				totals[i].Of += step.Of
			} else {
				totals = append(totals, step)
			}
		}
	}
	lossy := slices.DeleteFunc(totals, func(s Step) bool { return s.Missing == 0 })
	slices.SortStableFunc(lossy, func(a, b Step) int { return cmp.Compare(b.Missing, a.Missing) })
	return lossy
}

// stepsOf compares each known counter of a trial with the one before it. For example, if 100
// messages were published to 10 subscribers and 990 were queued, that step misses 10 of 1000.
func stepsOf(r *runrecord.Record) []Step {
	fanout, counters := int64(r.Case.Fanout), knownCounters(&r.Flow)
	var steps []Step
	for i := 1; i < len(counters); i++ {
		from, to := counters[i-1], counters[i]
		expected := *from.count
		if to.perSubscriber && !from.perSubscriber {
			expected *= fanout
		}
		steps = append(steps, Step{
			From:    from.name,
			To:      to.name,
			Missing: max(0, expected-*to.count),
			Of:      expected,

			OfDeliveries: to.perSubscriber && fanout > 1,
		})
	}
	return steps
}

// flowCounter counts the messages that passed one point of the message path.
type flowCounter struct {
	name          string
	count         *int64 // nil if unknown
	perSubscriber bool   // a message counts once for each subscriber
}

// knownCounters returns the counters that have a value, in order from publishers to subscribers.
func knownCounters(flow *runrecord.Flow) []flowCounter {
	all := []flowCounter{
		{name: "offered by the publishers", count: &flow.Offered},
		{name: "written by the client", count: flow.Written},
		{name: "read by the broker", count: flow.Received},
		{name: "accepted by the broker", count: flow.Accepted},
		{name: "published to the subscriptions", count: flow.Published},
		{name: "queued for the subscribers", count: flow.Queued, perSubscriber: true},
		{name: "sent to the subscribers", count: flow.Sent, perSubscriber: true},
		{name: "delivered", count: &flow.Delivered, perSubscriber: true},
	}
	return slices.DeleteFunc(all, func(c flowCounter) bool { return c.count == nil })
}
