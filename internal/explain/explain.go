// Package explain says why one side of a benchmark comparison is slower than the other. From the run records of both sides,
// base and head, it works out what changed, where, and what stayed the same. For example:
//
//	effect     p50 is 11.4 % higher [9.58, 13.4]: 202.8 -> 226.2 us
//	where      broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us
//
// It first tests whether the results differ, then looks for the place responsible (a stage of the message path, a
// connection, a queue or a process), and last for other changes. Each step corrects for multiple comparisons, and a place
// is named only if its change is statistically significant. Only ReadProfiles reads files.
package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/runrecord"
)

// Schema is the format version of the JSON document.
const Schema = "felix.explain/1"

// Significance levels: for each question, the probability that identical sides appear to differ.
const (
	alphaEffect = 0.005 // does any result differ?
	alphaPlace  = 0.005 // does any place differ, although no result does?
	alphaDetail = 0.05  // what else differs, once a result or a place does?
)

// Explanation says what changed between two sides.
type Explanation struct {
	Schema string `json:"schema"`
	Base   string `json:"base"`  // name of the reference side
	Head   string `json:"head"`  // name of the side compared with it
	Cells  []Cell `json:"cells"` // one per benchmark case, clearest difference first
	// Profile is the command that takes CPU profiles of both sides; "" if there is none.
	Profile string `json:"profile"`
}

// Cell is the explanation for one benchmark case (one workload).
type Cell struct {
	Name       string       `json:"name"`
	Base       string       `json:"base"` // names of the sides
	Head       string       `json:"head"`
	Paired     bool         `json:"paired"`      // whether the trials (benchmark runs) ran in back-to-back pairs
	BaseTrials int          `json:"base_trials"` // number of trials compared
	HeadTrials int          `json:"head_trials"`
	Throughput bool         `json:"throughput"`        // the results are rates, not latencies
	Facts      []Difference `json:"differences"`       // settings, builds and machines that differ
	Unequal    string       `json:"unequal,omitempty"` // how the delivery guarantees of the systems differ
	Effects    []Effect     `json:"effects"`           // changes of the results, such as p50 and p99
	Invalid    *Invalid     `json:"invalid"`           // nil if both sides have about as many invalid trials
	// Where lists the places that can account for the effect, most likely first. It is empty if none changed significantly.
	Where []Change `json:"where"`
	// BaseBusy and HeadBusy name the bottleneck of each side in a throughput case. They are nil if nothing is blocked for
	// long.
	BaseBusy *Busy `json:"base_busy"`
	HeadBusy *Busy `json:"head_busy"`

	Code  *Code    `json:"code"`    // nil without CPU profiles
	Moved []Change `json:"moved"`   // other quantities that changed significantly
	Same  []Change `json:"same"`    // quantities shown to be unchanged
	Open  []Change `json:"unclear"` // quantities that need more trials

	TakeProfiles []string `json:"take_profiles,omitempty"` // as in Trials

	fanout float64 // subscribers per message
	unit   string  // unit of work for CPU times: "delivery" or "MB"
}

// Effect is the change of one result, such as the median latency.
type Effect struct {
	Metric runrecord.Metric `json:"metric"`
	Change
	Detectable Number `json:"detectable"` // minimum relative change that is detected with 80 % probability
}

// Certain reports whether any result of the cell changed significantly.
func (c *Cell) Certain() bool {
	return slices.ContainsFunc(c.Effects, func(e Effect) bool { return e.Finding == Moved })
}

// Explain compares two sides, case by case. base and head are their names.
func Explain(base, head string, cases []Trials) *Explanation {
	x := &Explanation{Schema: Schema, Base: base, Head: head}
	numResults := 0 // number of results that are tested together
	for i := range cases {
		numResults += len(cases[i].Case.ComparedMetrics())
	}
	for i := range cases {
		t := &cases[i]
		x.Cells = append(x.Cells, Cell{
			Name:         t.Name,
			Base:         cmp.Or(t.BaseName, base),
			Head:         cmp.Or(t.HeadName, head),
			Invalid:      t.invalid(),
			Paired:       t.Paired,
			BaseTrials:   len(t.Base),
			HeadTrials:   len(t.Head),
			Throughput:   t.Case.MeasuresRate(),
			TakeProfiles: t.TakeProfiles,
			Facts:        t.differences(),
			Effects:      t.effects(alphaEffect / float64(numResults)),
		})
	}
	findEffects(x.Cells)
	for i := range x.Cells {
		c := &x.Cells[i]
		for k := range c.Effects {
			if slices.Contains(cases[i].Failed, c.Effects[k].Metric) { // an earlier test already proved this regression
				c.Effects[k].Finding = Moved
			}
		}
		cases[i].explain(c, len(cases)) // fills the rest of the cell
	}
	slices.SortStableFunc(x.Cells, func(a, b Cell) int { return cmp.Compare(b.sortScore(), a.sortScore()) })
	return x
}

// effects compares the results by which the case is judged. alpha is the significance level per test, for
// Effect.Detectable.
func (t *Trials) effects(alpha float64) []Effect {
	var out []Effect
	for _, m := range t.Case.ComparedMetrics() {
		s := t.values(m.Value)
		if s.n() == 0 {
			continue
		}
		q := quantity{name: t.Case.Label(m), unit: m.Unit(), slower: ifHigher}
		if m.HigherIsBetter() {
			q.slower = ifLower
		}
		e := Effect{Metric: m, Change: compare(q, s), Detectable: Number(math.NaN())}
		if s.positive() {
			e.Detectable = Number(math.Expm1(s.logs().detectable(alpha)))
		}
		out = append(out, e)
	}
	return out
}

// findEffects sets the Finding of every effect. The more results are tested, the more of them differ by chance, so the
// p-values of all cells are corrected together.
func findEffects(cells []Cell) {
	var all []Change
	for i := range cells {
		for _, e := range cells[i].Effects {
			all = append(all, e.Change)
		}
	}
	setFindings(all, alphaEffect)
	for i := range cells {
		for k := range cells[i].Effects {
			cells[i].Effects[k].Change, all = all[0], all[1:]
		}
	}
}

// sortScore ranks the cell by how clearly its sides differ. An excess of invalid trials on one side weighs most, then a
// significant effect, then a significant place. The signal-to-noise ratio of the effects breaks ties.
func (c *Cell) sortScore() float64 {
	const invalidWeight, effectWeight, placeWeight = 1e9, 1e6, 1e3
	score := 0.0
	for i := range c.Effects {
		effectScore := c.Effects[i].signalToNoise
		if c.Effects[i].Finding == Moved {
			effectScore += effectWeight
		}
		score = max(score, effectScore)
	}
	if c.Invalid != nil {
		score += invalidWeight
	}
	if len(c.Where) > 0 {
		score += placeWeight
	}
	return score
}
