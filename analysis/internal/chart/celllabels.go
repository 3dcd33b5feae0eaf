package chart

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// cell is a cells.Cell with the labels and data that only charts need. A cells.Cell summarises all
// trials with the same benchmark case, build and settings.
type cell struct {
	*cells.Cell
	source  string   // session, commit and host
	shape   Shape    // how the load was generated
	factors []factor // what distinguishes the cell within its session; always includes payload

	// ceiling compares the result with that of a minimal relay, such as "63% of relay". It is "" if
	// the two were not compared.
	ceiling string
	// pooled holds the latencies of all valid trials together. It is empty without histograms.
	pooled runrecord.Distribution
}

// cellsOf prepares the cells of a session for drawing. If a cell's histograms cannot be read, cellsOf
// reports the error to skip and returns the cell without a latency distribution.
func cellsOf(in *SessionData, skip func(name string, err error)) []cell {
	extraFactors := factorsBesidesCase(in.Cells)
	ceilings := cells.Ceilings(in.Cells)
	prepared := make([]cell, 0, len(in.Cells))
	for i := range in.Cells {
		summary := &in.Cells[i]
		name := cmp.Or(in.Names[summary.Key], summary.Key)
		pooled, err := summary.EndToEnd()
		if err != nil && !errors.Is(err, cells.ErrNoHistograms) {
			skip("distribution "+name, err)
		}
		c := cell{
			Cell:    summary,
			source:  SourceOf(in.Name, &summary.Build, summary.HostName),
			shape:   ShapeOf(&summary.Case.Case),
			factors: append(factorsOf(name, summary.Case.Payload), extraFactors[i]...),
			ceiling: ceilingLabel(ceilings[summary.ID]),
			pooled:  pooled,
		}
		// A probe must never pass for the real broker, even if its name does not mention it.
		if c.Case.Probe != workload.ProbeNone && c.level(probeFactor) == "" {
			c.factors = append(c.factors, factor{name: probeFactor, level: c.Case.Probe.String()})
		}
		prepared = append(prepared, c)
	}
	return prepared
}

// ceilingLabel turns the table entry for a comparison with the relay into a label for a chart.
func ceilingLabel(c cells.Ceiling) string {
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
func (c cell) level(name string) string {
	for _, f := range c.factors {
		if f.name == name {
			return f.level
		}
	}
	return ""
}

// text returns a label such as "payload=256 batch=64" that lists the cell's factors, except the
// omitted ones.
func (c cell) text(omitted ...string) string {
	var parts []string
	for _, f := range c.factors {
		if !slices.Contains(omitted, f.name) && f.level != "" {
			parts = append(parts, f.name+"="+f.level)
		}
	}
	return strings.Join(parts, " ")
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
		if c.Promise != "" && !slices.Contains(promises[system], c.Promise) {
			promises[system] = append(promises[system], c.Promise)
		}
	}
	var notes []string
	for _, system := range slices.Sorted(maps.Keys(promises)) {
		guarantees := strings.Join(promises[system], "; in other cases: ")
		notes = append(notes, fmt.Sprintf("%v promises: %s.", system, guarantees))
	}
	return notes
}
