// Package explain says why one side of a comparison is slower than the other. It takes the records of both sides, and
// returns what changed, where, and what did not. Only ReadProfiles reads files.
//
// It names a place only if that is certain. A place is a stage on the way of a message, a connection, a queue or a process.
// First it tests whether the results differ at all. Only then does it look for the place, and last for everything else that
// changed. Each step corrects for the number of its tests.
package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/runrecord"
)

// Schema is the format version of the JSON document.
const Schema = "felix.explain/1"

// These are the chances that identical sides seem to differ, for each of the questions.
const (
	alphaEffect = 0.005 // does any result differ?
	alphaPlace  = 0.005 // does any place differ, although no result does?
	alphaDetail = 0.05  // what else differs, if one of these does?
)

// Explanation says what changed between two sides.
type Explanation struct {
	Schema string `json:"schema"`
	Base   string `json:"base"` // names of the sides
	Head   string `json:"head"`
	Cells  []Cell `json:"cells"` // one for each case, the clearest effect first
	// Profile is the command that takes CPU profiles of both sides; "" if there is none.
	Profile string `json:"profile"`
}

// Cell explains one case, that is one workload.
type Cell struct {
	Name       string       `json:"name"`
	Base       string       `json:"base"` // names of the sides
	Head       string       `json:"head"`
	Paired     bool         `json:"paired"`
	BaseTrials int          `json:"base_trials"`
	HeadTrials int          `json:"head_trials"`
	Throughput bool         `json:"throughput"`        // the results are rates, not latencies
	Facts      []Difference `json:"differences"`       // settings, builds and machines that differ
	Unequal    string       `json:"unequal,omitempty"` // how the systems differ in what they promise for a message
	Effects    []Effect     `json:"effects"`
	Invalid    *Invalid     `json:"invalid"` // null if both sides have about as many invalid trials
	// Where holds the places to which the effect belongs, the most likely first. It is empty if nothing is certain.
	Where []Change `json:"where"`
	// BaseBusy and HeadBusy tell which place limits the rate of a throughput case. They are null if nobody waits long.
	BaseBusy *Busy `json:"base_busy"`
	HeadBusy *Busy `json:"head_busy"`

	Code  *Code    `json:"code"`    // null without profiles
	Moved []Change `json:"moved"`   // everything else that changed
	Same  []Change `json:"same"`    // what certainly did not
	Open  []Change `json:"unclear"` // what would need more trials

	TakeProfiles []string `json:"take_profiles,omitempty"` // as in Trials

	fanout float64 // subscribers of each message
	unit   string  // what the CPU time of functions is related to: "delivery" or "MB"
}

// Effect is the change of one result, such as the median latency.
type Effect struct {
	Metric runrecord.Metric `json:"metric"`
	Change
	Detectable Number `json:"detectable"` // the smallest relative change that would have been found in 4 of 5 such comparisons
}

// Certain reports whether a result of the cell certainly differs.
func (c *Cell) Certain() bool {
	return slices.ContainsFunc(c.Effects, func(e Effect) bool { return e.Finding == Moved })
}

// Explain compares two sides, case by case. base and head are their names.
func Explain(base, head string, cases []Trials) *Explanation {
	x := &Explanation{Schema: Schema, Base: base, Head: head}
	results := 0 // are tested together
	for i := range cases {
		results += len(cases[i].Case.ComparedMetrics())
	}
	for i := range cases {
		t := &cases[i]
		x.Cells = append(x.Cells, Cell{
			Name: t.Name, Base: cmp.Or(t.BaseName, base), Head: cmp.Or(t.HeadName, head), Invalid: t.invalid(),
			Paired: t.Paired, BaseTrials: len(t.Base), HeadTrials: len(t.Head), Throughput: t.Case.MeasuresRate(),
			TakeProfiles: t.TakeProfiles, Facts: t.differences(), Effects: t.effects(alphaEffect / float64(results)),
		})
	}
	findEffects(x.Cells)
	for i := range x.Cells {
		c := &x.Cells[i]
		for k := range c.Effects {
			if slices.Contains(cases[i].Failed, c.Effects[k].Metric) { // certain without this test
				c.Effects[k].Finding = Moved
			}
		}
		cases[i].explain(c, len(cases)) // fills the rest of the cell
	}
	slices.SortStableFunc(x.Cells, func(a, b Cell) int { return cmp.Compare(b.clearness(), a.clearness()) })
	return x
}

// effects compares the results by which the case is judged. alpha is the chance that a single test may be wrong.
func (t *Trials) effects(alpha float64) []Effect {
	var out []Effect
	for _, m := range t.Case.ComparedMetrics() {
		s := t.values(m.Value)
		if s.n() == 0 {
			continue
		}
		q := quantity{name: t.Case.Label(m), unit: m.Unit(), costs: 1}
		if m.HigherIsBetter() {
			q.costs = -1
		}
		e := Effect{Metric: m, Change: compare(q, s), Detectable: Number(math.NaN())}
		if s.positive() {
			e.Detectable = Number(math.Expm1(s.logs().detectable(alpha)))
		}
		out = append(out, e)
	}
	return out
}

// findEffects sets the findings of all effects. The more results there are, the more of them differ by chance, so those of
// all cells are corrected together.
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

// clearness says how clearly the sides differ in this cell. More invalid trials on one side weigh most, then a certain
// effect, then a certain place.
func (c *Cell) clearness() float64 {
	const invalid, certainEffect, certainPlace = 1e9, 1e6, 1e3
	clear := 0.0
	for i := range c.Effects {
		x := c.Effects[i].clear
		if c.Effects[i].Finding == Moved {
			x += certainEffect
		}
		clear = max(clear, x)
	}
	if c.Invalid != nil {
		clear += invalid
	}
	if len(c.Where) > 0 {
		clear += certainPlace
	}
	return clear
}
