package chart

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/workload"
)

// This file adds the pictures that compare the cells of a session: every trial, the distributions of latencies, and figures
// against a factor. A cell sums up all trials of one case with the same build and settings. A sorter holds the cells, and the
// factors in which they differ, such as payload.

// figureKind is a kind of main figure of a cell. Each kind needs an axis of its own.
type figureKind struct {
	measure string // heading of its panel
	short   string // the measure in a title
	unit    Unit
}

var (
	latencies      = figureKind{"Latency, median", "latency", Nanoseconds}
	queueingDelays = figureKind{"Queueing delay, median", "queueing delay", Nanoseconds}
	capacities     = figureKind{"Capacity", "capacity", MsgsPerSec}
	byteRates      = figureKind{"Delivered to all subscribers", "delivered", BytesPerSec}
	messageRates   = figureKind{"Delivered to all subscribers", "delivered", MsgsPerSec} // of messages without a payload

	figureKinds = []figureKind{latencies, queueingDelays, capacities, byteRates, messageRates} // in the order of their panels
)

func (c cell) figureKind() figureKind {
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
	return messageRates // such messages have only the bench's time stamp, so bytes/s would mislead
}

// overview adds the picture with every trial of every cell. Its title has the range of each kind of figure.
func (s *sorter) overview(g *gallery) {
	if len(s.cells) == 0 {
		return
	}
	f := &Trials{About: About{Title: "Every trial", Caption: quotableText(s.cells), Source: s.source()}}
	if shared := s.cells[0].text(s.varies...); shared != "" && len(s.cells) > 1 {
		f.Caption += " All cells: " + shared + "."
	}
	var ranges []string
	for _, kind := range figureKinds {
		list := slices.DeleteFunc(slices.Clone(s.cells), func(c cell) bool { return c.figureKind() != kind })
		if len(list) == 0 {
			continue
		}
		if len(list) > MostRows {
			f.Notes = append(f.Notes, fmt.Sprintf("%s: %d of %d cells, from the lowest to the highest. The table has all of them.",
				kind.measure, MostRows, len(list)))
			list = spreadOut(list, MostRows)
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

// namesOf returns names that tell the cells apart.
func namesOf(list []cell) []string {
	var names []string
	for _, c := range list {
		names = append(names, c.text())
	}
	names, _ = cells.ShortNames(names)
	return names
}

// sharedShape returns how the load of the cells was generated. If their loads differ, it leaves them out.
func sharedShape(list []cell) Shape {
	shape := list[0].shape
	if slices.ContainsFunc(list, func(c cell) bool { return c.shape.Load != shape.Load }) {
		shape.Load = ""
	}
	return shape
}

// spreadOut returns at most n cells. If there are more, it sorts them by their main figure and picks them evenly.
func spreadOut(list []cell, n int) []cell {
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

// rangeOf returns the lowest and the highest median of the cells: "latency 94 µs to 310 µs". Probes, which run in place of
// the broker, count only if there are no other cells. If no median is above 0, rangeOf returns "".
func (k figureKind) rangeOf(list []cell) string {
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

// quotableText tells how many cells may be quoted, and why others may not.
func quotableText(list []cell) string {
	var all []cells.Cell
	for _, c := range list {
		all = append(all, *c.Cell)
	}
	return cells.Quotable(all) + "."
}

// source tells where the figures come from: session, commit and host. If commits or hosts differ, it names only the session.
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

// distributions adds pictures of whole latency distributions. If the session compares arms, such as base and head, each
// picture shows one case with a curve for every arm. Otherwise a single picture shows up to MostLines cells.
func (s *sorter) distributions(g *gallery) {
	// The arms run the same cases in the same order, so the position tells which cells belong together. The other fields
	// help if an arm lacks a case. Keys don't help, because the settings of the arms may give the same case different ones.
	type caseID struct{ position, payload, batch, fanout int }
	positions := map[string]int{} // how many cells of each arm came so far
	var cases []caseID            // in the order of the session
	byCase := map[caseID][]cell{}
	var drawable []cell
	for _, c := range s.cells {
		arm := c.level(armFactor)
		positions[arm]++
		if c.figureKind() != latencies || c.pooled.N <= 0 {
			continue
		}
		drawable = append(drawable, c)
		id := caseID{positions[arm], c.Case.Payload, c.Case.Batch, c.Case.Fanout}
		if byCase[id] == nil {
			cases = append(cases, id)
		}
		byCase[id] = append(byCase[id], c)
	}
	if len(s.levels[armFactor]) > 1 { // there is more than one arm
		for _, id := range cases {
			g.distribution(byCase[id], []string{armFactor}, s.source())
		}
	} else if len(drawable) > 0 {
		g.distribution(spreadOut(drawable, MostLines), newSorter(drawable).varies, s.source())
	}
}

// distribution adds one picture with a curve for each cell. Varies names the factors in which the cells differ.
func (g *gallery) distribution(list []cell, varies []string, source string) {
	onlyArms := slices.Equal(varies, []string{armFactor})
	f := &Distribution{About: About{
		Title: tailTitle(list, onlyArms), Caption: list[0].text(varies...), Source: source, Shape: sharedShape(list),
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

// tailTitle tells how fast 99 of 100 messages arrive: in each arm, or in the fastest and the slowest cell.
func tailTitle(list []cell, eachArm bool) string {
	var p99s []float64
	var ofArms []string
	for _, c := range list {
		if c.pooled.P99Ns != nil {
			p99 := float64(*c.pooled.P99Ns)
			p99s = append(p99s, p99)
			ofArms = append(ofArms, fmt.Sprintf("%s (%s)", duration(p99), c.level(armFactor)))
		}
	}
	if len(p99s) == 0 {
		return "The whole distribution of the latency"
	}
	times := duration(slices.Min(p99s))
	if high := duration(slices.Max(p99s)); high != times {
		times = fmt.Sprintf("%s in the fastest case, %s in the slowest", times, high)
	}
	if eachArm {
		times = strings.Join(ofArms, " or ")
	}
	return "99 of 100 messages arrive within " + times
}

// leastLevels is how many levels a factor must have for a picture of figures against it. With fewer, the overview shows
// the same.
const leastLevels = 3

// againstFactor adds pictures of latency and rate against s.x, which is the factor on the x axis, if it has enough levels.
func (s *sorter) againstFactor(g *gallery) {
	if len(s.levels[s.x]) < leastLevels || s.x == rateFactor { // the method loads draws the figures against the rate
		return
	}
	lineFactor := s.lineFactor()
	for _, kind := range figureKinds {
		ofKind := func(c cell) bool { return c.figureKind() == kind }
		for _, alike := range s.groups(ofKind, func(c cell) string { return fmt.Sprint(c.shape) }, s.x, lineFactor) {
			first := alike.cells[0]
			f := &Levels{
				About: About{
					Title: kind.measure + ", against " + s.x, Caption: alike.caption, Source: first.source, Shape: first.shape,
					Notes: promiseNotes(alike.cells),
				},
				Measure: strings.ToLower(kind.measure), Unit: kind.unit, Factor: s.x, XUnit: s.xUnit(),
			}
			levels := map[float64]bool{}
			for _, c := range alike.cells {
				line := "all"
				if lineFactor != "" {
					line = lineFactor + "=" + c.level(lineFactor)
				}
				f.addPoint(line, s.xOf(c), valueOf(c.Cell, c.Main))
				levels[s.xOf(c)] = true
			}
			if len(levels) < leastLevels {
				continue
			}
			if kind.unit != Nanoseconds {
				g.add("rate", f)
				continue
			}
			if len(f.Lines) == 1 { // there is room for a second line
				f.Lines[0].Name = "p50"
				for _, c := range alike.cells {
					f.addPoint("p99", s.xOf(c), valueOf(c.Cell, c.P99))
				}
			}
			g.add("latency", f)
		}
	}
}

// lineFactor returns the factor that separates the lines of a picture: the one with the most levels that still fit into one
// picture. It returns "" if there is none.
func (s *sorter) lineFactor() string {
	best := ""
	for _, name := range s.varies {
		if n := len(s.levels[name]); name != s.x && n <= MostLines && (best == "" || n > len(s.levels[best])) {
			best = name
		}
	}
	return best
}
