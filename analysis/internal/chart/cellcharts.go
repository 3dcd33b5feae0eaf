package chart

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/workload"
)

// This file builds the pictures that compare the cells of a benchmark session. A cell summarises the repeated trials of one
// combination of parameters (factors), such as "payload=256 batch=64". There are three kinds of picture: an overview of all
// trials, latency distributions, and a metric plotted against one factor.

// metricKind classifies the main metric of a cell, such as latency or throughput. Different kinds cannot share an axis.
type metricKind struct {
	measure string // panel heading
	short   string // short name for use in titles
	unit    Unit
}

var (
	latencies      = metricKind{"Latency, median", "latency", Nanoseconds}
	queueingDelays = metricKind{"Queueing delay, median", "queueing delay", Nanoseconds}
	capacities     = metricKind{"Capacity", "capacity", MsgsPerSec}
	byteRates      = metricKind{"Delivered to all subscribers", "delivered", BytesPerSec}
	messageRates   = metricKind{"Delivered to all subscribers", "delivered", MsgsPerSec} // for messages without a payload

	metricKinds = []metricKind{latencies, queueingDelays, capacities, byteRates, messageRates} // in the order of their panels
)

func (c cell) metricKind() metricKind {
	switch {
	case !c.Throughput && c.shape.Queueing:
		return queueingDelays
	case !c.Throughput:
		return latencies
	case c.Case.Ramp > 0: // the offered rate rose until the system could not follow
		return capacities
	case c.Case.Payload > 0:
		return byteRates
	}
	return messageRates // empty messages carry only a time stamp, so bytes/s would mislead
}

// overview adds the picture that shows every trial of every cell. Its title gives the range of each kind of metric.
func (s *sorter) overview(g *gallery) {
	if len(s.cells) == 0 {
		return
	}
	f := &Trials{About: About{Title: "Every trial", Caption: quotableText(s.cells), Source: s.source()}}
	if shared := s.cells[0].text(s.varies...); shared != "" && len(s.cells) > 1 {
		f.Caption += " All cells: " + shared + "."
	}
	var ranges []string
	for _, kind := range metricKinds {
		list := slices.DeleteFunc(slices.Clone(s.cells), func(c cell) bool { return c.metricKind() != kind })
		if len(list) == 0 {
			continue
		}
		if len(list) > MostRows {
			f.Notes = append(f.Notes, fmt.Sprintf(
				"%s: %d of %d cells, from the lowest to the highest. The table has all of them.",
				kind.measure, MostRows, len(list)))
			list = sampleEvenly(list, MostRows)
		}
		p := TrialPanel{Shape: sharedShape(list), Measure: kind.measure, Unit: kind.unit}
		names := namesOf(list)
		for i, c := range list {
			p.Rows = append(p.Rows, TrialRow{Name: names[i], Cell: c.Cell, Ceiling: c.ceiling})
		}
		f.Panels = append(f.Panels, p)
		if text := kind.rangeOf(list); text != "" {
			ranges = append(ranges, text)
		}
	}
	if len(ranges) > 0 {
		f.Title = capitalised(strings.Join(ranges, "; "))
	}
	f.Notes = append(f.Notes, promiseNotes(s.cells)...)
	g.add("overview", f)
}

// namesOf returns a short label for each cell, without the factors that all cells share.
func namesOf(list []cell) []string {
	var names []string
	for _, c := range list {
		names = append(names, c.text())
	}
	names, _ = cells.ShortNames(names)
	return names
}

// sharedShape returns the load shape of the first cell, without the load description if that differs between the cells.
func sharedShape(list []cell) Shape {
	shape := list[0].shape
	if slices.ContainsFunc(list, func(c cell) bool { return c.shape.Load != shape.Load }) {
		shape.Load = ""
	}
	return shape
}

// sampleEvenly returns at most n cells. If list has more, it sorts them by their main metric and picks n at even
// distances, including the lowest and the highest.
func sampleEvenly(list []cell, n int) []cell {
	if len(list) <= n {
		return list
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b cell) int { return cmp.Compare(a.Main.Median, b.Main.Median) })
	out := make([]cell, n)
	for i := range out {
		out[i] = list[i*(len(list)-1)/(n-1)]
	}
	return out
}

// rangeOf formats the lowest and the highest median of the cells, such as "latency 1.2 ms to 3.1 ms". Probes (minimal
// stand-ins for the broker) are ignored unless there are no other cells. rangeOf returns "" if no median is positive.
func (k metricKind) rangeOf(list []cell) string {
	isProbe := func(c cell) bool { return c.Case.Probe != workload.ProbeNone }
	if brokers := slices.DeleteFunc(slices.Clone(list), isProbe); len(brokers) > 0 {
		list = brokers
	}
	var medians []float64
	for _, c := range list {
		if c.Main.Median > 0 {
			medians = append(medians, c.Main.Median)
		}
	}
	if len(medians) == 0 {
		return ""
	}
	low, high := k.unit.text(slices.Min(medians)), k.unit.text(slices.Max(medians))
	if low == high {
		return k.short + " " + low
	}
	return fmt.Sprintf("%s %s to %s", k.short, low, high)
}

// quotableText returns a sentence that says how many cells are reliable enough to quote, and why the others are not.
func quotableText(list []cell) string {
	var all []cells.Cell
	for _, c := range list {
		all = append(all, *c.Cell)
	}
	return cells.Quotable(all) + "."
}

// source returns the footer that names the session, commit and host. If the cells come from different commits or hosts, it
// names only the session.
func (s *sorter) source() string {
	first := s.cells[0].source
	for _, c := range s.cells {
		if c.source != first {
			session, _, _ := strings.Cut(first, " · ")
			return session + " · several builds or hosts"
		}
	}
	return first
}

// distributions adds the latency distribution pictures. If the session is an A/B comparison, each picture shows one
// benchmark case, with a curve per arm (side of the comparison, such as base or head). Otherwise a single picture shows up
// to MostLines cells.
func (s *sorter) distributions(g *gallery) {
	// Match the cells of different arms by position, because all arms run the same cases in the same order. The other
	// fields guard against a mismatch if an arm lacks a case. Cell keys cannot be used, because the arms' settings may
	// give the same case different keys.
	type caseID struct{ position, payload, batch, fanout int }
	positions := map[string]int{} // number of cells seen so far, per arm
	var cases []caseID            // in the order of the session
	byCase := map[caseID][]cell{}
	var drawable []cell
	for _, c := range s.cells {
		arm := c.level(armFactor)
		positions[arm]++
		if c.metricKind() != latencies || c.pooled.N <= 0 {
			continue
		}
		drawable = append(drawable, c)
		id := caseID{positions[arm], c.Case.Payload, c.Case.Batch, c.Case.Fanout}
		if byCase[id] == nil {
			cases = append(cases, id)
		}
		byCase[id] = append(byCase[id], c)
	}
	if len(s.levels[armFactor]) > 1 {
		for _, id := range cases {
			g.distribution(byCase[id], []string{armFactor}, s.source())
		}
	} else if len(drawable) > 0 {
		g.distribution(sampleEvenly(drawable, MostLines), newSorter(drawable).varies, s.source())
	}
}

// distribution adds one picture with a curve per cell. varying lists the factors in which the cells differ.
func (g *gallery) distribution(list []cell, varying []string, source string) {
	onlyArms := slices.Equal(varying, []string{armFactor})
	f := &Distribution{About: About{
		Title: p99Title(list, onlyArms), Caption: list[0].text(varying...), Source: source, Shape: sharedShape(list),
		Notes: promiseNotes(list),
	}}
	names := namesOf(list)
	for i, c := range list {
		if onlyArms {
			names[i] = c.level(armFactor)
		}
		curve, err := curveOf(names[i], c.N, &c.pooled)
		if err != nil {
			g.skip("distribution", err)
		}
		if curve != nil {
			f.Curves = append(f.Curves, *curve)
		}
	}
	g.add("distribution", f)
}

// p99Title returns a title that states the 99th percentile of the latency: for each arm if perArm is set, otherwise for
// the fastest and the slowest cell.
func p99Title(list []cell, perArm bool) string {
	var p99s []float64
	var armTexts []string
	for _, c := range list {
		if c.pooled.P99Ns != nil {
			p99 := float64(*c.pooled.P99Ns)
			p99s = append(p99s, p99)
			armTexts = append(armTexts, fmt.Sprintf("%s (%s)", duration(p99), c.level(armFactor)))
		}
	}
	if len(p99s) == 0 {
		return "The whole distribution of the latency"
	}
	times := duration(slices.Min(p99s))
	if high := duration(slices.Max(p99s)); high != times {
		times = fmt.Sprintf("%s in the fastest case, %s in the slowest", times, high)
	}
	if perArm {
		times = strings.Join(armTexts, " or ")
	}
	return "99 of 100 messages arrive within " + times
}

// minLevels is the minimum number of distinct values (levels) that a factor needs to become an x axis. With fewer, the
// picture would add nothing to the overview.
const minLevels = 3

// againstFactor adds pictures that plot latency or throughput against the factor s.x, if that factor has enough levels.
func (s *sorter) againstFactor(g *gallery) {
	if len(s.levels[s.x]) < minLevels || s.x == rateFactor { // sorter.loads plots against the rate
		return
	}
	lineFactor := s.lineFactor()
	shapeKey := func(c cell) string { return fmt.Sprint(c.shape) }
	for _, kind := range metricKinds {
		ofKind := func(c cell) bool { return c.metricKind() == kind }
		for _, grp := range s.groups(ofKind, shapeKey, s.x, lineFactor) {
			first := grp.cells[0]
			f := &Levels{
				About: About{
					Title: kind.measure + ", against " + s.x, Caption: grp.caption, Source: first.source, Shape: first.shape,
					Notes: promiseNotes(grp.cells),
				},
				Measure: strings.ToLower(kind.measure), Unit: kind.unit, Factor: s.x, XUnit: s.xUnit(),
			}
			levels := map[float64]bool{}
			for _, c := range grp.cells {
				line := "all"
				if lineFactor != "" {
					line = lineFactor + "=" + c.level(lineFactor)
				}
				f.addPoint(line, s.xOf(c), valueOf(c.Cell, c.Main))
				levels[s.xOf(c)] = true
			}
			if len(levels) < minLevels {
				continue
			}
			if kind.unit != Nanoseconds {
				g.add("rate", f)
				continue
			}
			if len(f.Lines) == 1 { // a single line leaves room for the p99
				f.Lines[0].Name = "p50"
				for _, c := range grp.cells {
					f.addPoint("p99", s.xOf(c), valueOf(c.Cell, c.P99))
				}
			}
			g.add("latency", f)
		}
	}
}

// lineFactor returns the factor that gets one line per level, or "" if no factor is suitable. Among the varying factors
// other than s.x, it picks the one with the most levels, up to MostLines.
func (s *sorter) lineFactor() string {
	best := ""
	for _, name := range s.varies {
		n := len(s.levels[name])
		if name == s.x || n > MostLines {
			continue
		}
		if best == "" || n > len(s.levels[best]) {
			best = name
		}
	}
	return best
}
