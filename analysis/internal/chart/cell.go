package chart

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// cell is a bycase.Cell with the labels and data that only charts need. A bycase.Cell summarises all
// trials with the same benchmark case, build and settings.
type cell struct {
	*bycase.MeasuredCase
	source  string      // session, commit and host
	shape   Shape       // how the load was generated
	factors casekey.Key // what distinguishes the cell within its session; always includes payload

	// ceiling compares the result with that of a minimal relay, such as "63% of relay". It is "" if
	// the two were not compared.
	ceiling string
	// pooled holds the latencies of all valid trials together. It is empty without histograms, or if the case measures a rate.
	pooled runrecord.Distribution
}

// cellsOf prepares the cells of a session for drawing. If a cell's histograms cannot be read, cellsOf
// reports the error to skip and returns the cell without a latency distribution.
func cellsOf(in *SessionData, skip func(name string, err error)) []cell {
	extraFactors := factorsBesidesCase(in.Cells)
	ceilings := bycase.Ceilings(in.Cells)
	prepared := make([]cell, 0, len(in.Cells))
	for i := range in.Cells {
		summary := &in.Cells[i]
		name := cmp.Or(in.Names[summary.Key], summary.Key)
		c := cell{
			MeasuredCase: summary,
			source:       SourceOf(in.Name, &summary.Build, summary.HostName),
			shape:        ShapeOf(&summary.Case.Case),
			factors:      append(factorsOf(name, summary.Case.Payload), extraFactors[i]...),
			ceiling:      ceilingLabel(ceilings[summary.ID]),
		}
		if c.metricKind().Panel == runkind.LatencyPanel {
			var err error
			if c.pooled, err = summary.EndToEnd(); err != nil && !errors.Is(err, bycase.ErrNoHistograms) {
				skip("distribution "+name, err)
			}
		}
		// A probe must never pass for the real broker, even if its name does not mention it.
		if c.Case.Probe != workload.ProbeNone && c.level(probeFactor) == "" {
			c.factors = c.factors.With(probeFactor, c.Case.Probe.String())
		}
		prepared = append(prepared, c)
	}
	return prepared
}

// ceilingLabel turns the table entry for a comparison with the relay into a label for a chart.
func ceilingLabel(c bycase.Ceiling) string {
	switch c.Text {
	case "", "-", "n/a": // not compared
		return ""
	case "ceiling", "one hop": // the cell is a probe itself
		return c.Text
	default: // a percentage
		return c.Text + " of relay"
	}
}

// level returns the cell's value of the named factor, or "" if the cell lacks the factor.
func (c cell) level(name string) string { return c.factors.Level(name) }

// text returns a label such as "payload=256 batch=64" that lists the cell's factors, except the
// omitted ones.
func (c cell) text(omitted ...string) string {
	return c.factors.Without(omitted...).Except(func(t casekey.Term) bool { return t.Level == "" }).String()
}

// promiseNotes returns one footnote per messaging system, which states the system's delivery
// guarantee. It returns nil if all cells measure Felix, this project's own broker.
func promiseNotes(list []cell) []string {
	isOtherSystem := func(c cell) bool { return c.Case.System != workload.SystemFelix }
	if !slices.ContainsFunc(list, isOtherSystem) {
		return nil
	}
	promises := map[workload.System][]string{} // a system's guarantee can differ between cases
	for _, c := range list {
		system := c.Case.System
		if text := c.Promise.String(); c.Promise != nil && !slices.Contains(promises[system], text) {
			promises[system] = append(promises[system], text)
		}
	}
	var notes []string
	for _, system := range slices.Sorted(maps.Keys(promises)) {
		guarantees := strings.Join(promises[system], "; in other cases: ")
		notes = append(notes, fmt.Sprintf("%v guarantees: %s.", system, guarantees))
	}
	return notes
}

// Factors that charts treat specially. Charts group and label cells by their factors, so cells that differ need
// different factors. Most come from the name of the benchmark case. The others describe how the case was run.
const (
	payloadFactor = "payload"
	probeFactor   = "probe" // marks a probe: a minimal stand-in for the broker, measured as a baseline
	rateFactor    = "rate"  // offered message rate; the x axis of load charts
	armFactor     = "arm"   // side of an A/B comparison, such as "base" or "head"
)

// factorsOf splits the name of a case, such as "payload=256 batch=64", into factors. A word without
// "=" becomes a level of the factor "case". If the name lacks the payload, factorsOf puts it first.
func factorsOf(caseName string, payload int) casekey.Key {
	factors := casekey.ParseKey(caseName)
	for i, t := range factors {
		if t.Bare {
			factors[i] = casekey.Term{Factor: "case", Level: t.Factor}
		}
	}
	if factors.Level(payloadFactor) == "" {
		return slices.Insert(factors, 0, casekey.Term{Factor: payloadFactor, Level: strconv.Itoa(payload)})
	}
	return factors
}

// factorsBesidesCase returns, for each cell in list, the factors that distinguish it from other cells
// of the same case: its conditions, and its build and settings if those vary.
func factorsBesidesCase(list []bycase.MeasuredCase) []casekey.Key {
	builds := map[string][]string{} // the distinct ones, by arm
	for i := range list {
		arm := list[i].Arm
		builds[arm] = phrase.Distinct(append(builds[arm], buildOf(&list[i])))
	}
	factors := make([]casekey.Key, len(list))
	for i := range list {
		c := &list[i]
		factors[i] = conditionsOf(c)
		if len(builds[c.Arm]) > 1 {
			factors[i] = factors[i].With("build", orUnknown(buildOf(c)))
		}
	}
	numberLookalikes(list, factors)
	return factors
}

// conditionsOf returns the factors that describe how a cell ran, apart from its case and build.
func conditionsOf(c *bycase.MeasuredCase) casekey.Key {
	var factors casekey.Key
	measuresMachineSpeed := c.Kind != "" && c.Kind != "case" && c.Case.Probe == workload.ProbeNone
	if measuresMachineSpeed {
		factors = factors.With(probeFactor, c.Kind)
	}
	if c.Arm != "" {
		factors = factors.With(armFactor, c.Arm)
	}
	if mayLoseUnexpectedly(c) {
		factors = factors.With("lossless", string(c.Lossless))
	}
	if len(c.Perturbed) > 0 {
		factors = factors.With("perturbed", strings.Join(c.Perturbed, ","))
	}
	return factors
}

// mayLoseUnexpectedly reports whether the cell's settings allow message loss although nothing else in
// the chart says so.
func mayLoseUnexpectedly(c *bycase.MeasuredCase) bool {
	if c.Case.System != workload.SystemFelix {
		return false // other systems state their guarantee in a footnote
	}
	if c.Case.Policy == workload.PolicyProduction && c.Lossless == runrecord.LosslessNo {
		return false // the production policy always allows drops
	}
	return c.Lossless != "" && c.Lossless != runrecord.LosslessYes
}

// buildOf returns a short id of the cell's build, or "" if nothing is known about it.
func buildOf(c *bycase.MeasuredCase) string {
	const idLen = 8
	return shortDigest(optional.OrZero(cmp.Or(c.Build.BinarySHA256, c.Build.TreeDigest, c.Build.Commit)), idLen)
}

// numberLookalikes finds the cells that agree in case, host and factors, and so differ only in their
// settings. Those are too long for a label, so it appends settings=1, settings=2 and so on to the
// cells' factors. factors[i] belongs to list[i].
func numberLookalikes(list []bycase.MeasuredCase, factors []casekey.Key) {
	indexesByLook := map[string][]int{}
	for i := range list {
		look := fmt.Sprint(list[i].Key, list[i].Host, factors[i])
		indexesByLook[look] = append(indexesByLook[look], i)
	}
	for _, indexes := range indexesByLook {
		if len(indexes) == 1 {
			continue
		}
		for n, i := range indexes {
			factors[i] = factors[i].With("settings", strconv.Itoa(n+1))
		}
	}
}

// cellSet is a set of benchmark results. It decides which of them belong in the same picture, and
// which parameter goes on the x axis.
//
// The cells of one picture differ only in the factor on the x axis and, optionally, in a second factor
// that gets one line per level.
type cellSet struct {
	cells   []cell
	levels  map[string][]string // distinct levels per factor; "" stands for cells that lack the factor
	varies  []string            // factors with more than one level, in order of first appearance
	xFactor string              // factor on the x axis
}

// newCellSet collects the factors and levels of the cells, and chooses the factor for the x axis.
func newCellSet(list []cell) *cellSet {
	var keys []casekey.Key
	for _, c := range list {
		keys = append(keys, c.factors)
	}
	s := &cellSet{cells: list, levels: map[string][]string{}}
	differing := casekey.Differing(keys...)
	for _, name := range casekey.FactorsOf(keys...) {
		for _, k := range keys {
			s.levels[name] = append(s.levels[name], k.Level(name))
		}
		s.levels[name] = phrase.Distinct(s.levels[name])
		if slices.Contains(differing, name) {
			s.varies = append(s.varies, name)
		}
	}
	s.xFactor = s.chooseX()
	if s.xFactor == rateFactor {
		s.cells = withoutRateInShape(list)
	}
	return s
}

// severalRatesLoad describes the load in a picture that shows several fixed rates.
const severalRatesLoad = "open loops"

// withoutRateInShape returns a copy of list for pictures that show several rates. The description of
// a fixed-rate (open loop) load normally names its rate; in the copy it does not.
func withoutRateInShape(list []cell) []cell {
	out := slices.Clone(list)
	for i := range out {
		if out[i].Case.Load == workload.LoadOpen {
			out[i].shape.Load = severalRatesLoad
		}
	}
	return out
}

// chooseX returns the factor for the x axis: payload if it varies, otherwise the varying numeric factor with the most
// levels. If there is no such factor, it falls back to payload.
func (s *cellSet) chooseX() string {
	if slices.Contains(s.varies, payloadFactor) {
		return payloadFactor
	}
	best := payloadFactor
	for _, name := range s.varies {
		if s.numeric(name) && len(s.levels[name]) > len(s.levels[best]) {
			best = name
		}
	}
	return best
}

// lineFactor returns the factor that gets one line per level, or "" if no factor is suitable. Among
// the varying factors other than s.xFactor, it picks the one with the most levels, up to MostLines.
func (s *cellSet) lineFactor() string {
	best := ""
	for _, name := range s.varies {
		n := len(s.levels[name])
		if name == s.xFactor || n > MostLines {
			continue
		}
		if best == "" || n > len(s.levels[best]) {
			best = name
		}
	}
	return best
}

// numeric reports whether every level of the factor is a finite, non-negative number. It is false if any cell lacks the
// factor.
func (s *cellSet) numeric(name string) bool {
	for _, level := range s.levels[name] {
		v, err := strconv.ParseFloat(level, 64)
		if err != nil || v < 0 || math.IsInf(v, 0) {
			return false
		}
	}
	return true
}

// xOf returns the cell's value on the x axis.
func (s *cellSet) xOf(c cell) float64 {
	if s.xFactor == payloadFactor {
		return float64(c.Case.Payload)
	}
	v, _ := strconv.ParseFloat(c.level(s.xFactor), 64) // cannot fail: chooseX picks only numeric factors
	return v
}

func (s *cellSet) xUnit() Unit {
	if s.xFactor == payloadFactor {
		return Bytes
	}
	return Count
}

// source returns the footer that names the session, commit and host. If the cells come from different commits or hosts, it
// names only the session.
func (s *cellSet) source() string {
	first := s.cells[0].source
	for _, c := range s.cells {
		if c.source != first {
			session, _, _ := strings.Cut(first, " · ") // the session comes first; see SourceOf
			return session + " · several builds or hosts"
		}
	}
	return first
}

// group holds the cells of one picture.
type group struct {
	caption string // factors that the cells share, such as "batch=64 fanout=4"
	cells   []cell
}

// groups divides the cells for which include returns true into one group per picture. The cells of a
// group may differ in the factors listed in mayDiffer. They agree in every other factor, in their
// source, and in the string that extraKey returns for them.
//
// For example, if mayDiffer is payload, then "payload=64 batch=1" and "payload=256 batch=1" form a
// group with the caption "batch=1", and "payload=64 batch=8" starts another.
func (s *cellSet) groups(include func(cell) bool, extraKey func(cell) string, mayDiffer ...string) []*group {
	type groupKey struct{ caption, source, extra string }
	var out []*group
	byKey := map[groupKey]*group{}
	for _, c := range s.cells {
		if !include(c) {
			continue
		}
		key := groupKey{caption: c.text(mayDiffer...), source: c.source, extra: extraKey(c)}
		grp := byKey[key]
		if grp == nil {
			grp = &group{caption: key.caption}
			byKey[key] = grp
			out = append(out, grp)
		}
		grp.cells = append(grp.cells, c)
	}
	return out
}
