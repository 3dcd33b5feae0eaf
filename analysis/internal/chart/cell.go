package chart

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// cell is a cells.Cell, the summary of all trials with the same benchmark case, build and settings, extended by the labels
// and data that only charts need.
type cell struct {
	*cells.Cell
	source  string                 // session, commit and host
	shape   Shape                  // how the load was generated
	factors []factor               // parameters that distinguish the cell within its session; always includes payload
	ceiling string                 // result relative to a minimal relay, such as "63% of relay"; "" if not compared
	pooled  runrecord.Distribution // latencies of all valid trials together; empty if the histograms were not kept
}

// factor is a benchmark parameter and its value (level) in one cell, such as {"payload", "256"}.
type factor struct{ name, level string }

const (
	payloadFactor = "payload"
	probeFactor   = "probe" // marks a probe: a minimal stand-in for the broker, measured as a baseline
	rateFactor    = "rate"  // offered message rate; the x axis of load charts
	armFactor     = "arm"   // side of an A/B comparison, such as "base" or "head"
)

// level returns the cell's value of the named factor, or "" if the cell lacks the factor.
func (c cell) level(name string) string {
	for _, f := range c.factors {
		if f.name == name {
			return f.level
		}
	}
	return ""
}

// text returns a label such as "payload=256 batch=64" that lists the cell's factors, except the omitted ones.
func (c cell) text(omitted ...string) string {
	var parts []string
	for _, f := range c.factors {
		if !slices.Contains(omitted, f.name) && f.level != "" {
			parts = append(parts, f.name+"="+f.level)
		}
	}
	return strings.Join(parts, " ")
}

// cellsOf prepares the cells of a session for drawing. If a cell's histograms cannot be read, cellsOf reports the error to
// skip and returns the cell without a latency distribution.
func cellsOf(in *SessionData, skip func(name string, err error)) []cell {
	out := make([]cell, 0, len(in.Cells))
	extras := factorsBesidesCase(in.Cells)
	ceilings := cells.Ceilings(in.Cells)
	for i := range in.Cells {
		c := cell{Cell: &in.Cells[i]}
		c.source, c.shape = SourceOf(in.Name, &c.Build, c.HostName), ShapeOf(&c.Case.Case)
		name := cmp.Or(in.Names[c.Key], c.Key)
		c.factors = append(factorsOf(name, c.Case.Payload), extras[i]...)
		if c.Case.Probe != workload.ProbeNone && c.level(probeFactor) == "" {
			c.factors = append(c.factors, factor{probeFactor, c.Case.Probe.String()})
		}
		switch text := ceilings[c.ID].Text; text {
		case "", "-", "n/a": // not compared
		case "ceiling", "one hop": // the cell is a probe itself
			c.ceiling = text
		default: // a percentage
			c.ceiling = text + " of relay"
		}
		var err error
		if c.pooled, err = c.EndToEnd(); err != nil && !errors.Is(err, cells.ErrNoHistograms) {
			skip("distribution "+name, err)
		}
		out = append(out, c)
	}
	return out
}

// factorsOf splits a cell's name, such as "payload=256 batch=64", into factors. It adds payload if the name lacks it.
func factorsOf(name string, payload int) []factor {
	var out []factor
	for _, field := range strings.Fields(name) {
		k, v, ok := strings.Cut(field, "=")
		if !ok {
			k, v = "cell", field
		}
		out = append(out, factor{k, v})
	}
	if !slices.ContainsFunc(out, func(f factor) bool { return f.name == payloadFactor }) {
		out = slices.Insert(out, 0, factor{payloadFactor, strconv.Itoa(payload)})
	}
	return out
}

// factorsBesidesCase returns, for each cell in list, the extra factors that distinguish it from other cells of the same
// case, such as its arm, build or settings.
func factorsBesidesCase(list []cells.Cell) [][]factor {
	out := make([][]factor, len(list))
	builds := map[string][]string{} // distinct build ids per arm
	for i := range list {
		c := &list[i]
		out[i] = conditionsOf(c)
		if build := buildOf(c); !slices.Contains(builds[c.Arm], build) {
			builds[c.Arm] = append(builds[c.Arm], build)
		}
	}
	lookalikes := map[string][]int{} // indexes of cells that differ only in their settings
	for i := range list {
		c := &list[i]
		if len(builds[c.Arm]) > 1 {
			out[i] = append(out[i], factor{"build", cmp.Or(buildOf(c), "unknown")})
		}
		key := fmt.Sprint(c.Key, c.Host, out[i])
		lookalikes[key] = append(lookalikes[key], i)
	}
	for _, indexes := range lookalikes {
		if len(indexes) == 1 {
			continue
		}
		for n, i := range indexes { // the settings are too long for a label, so number them
			out[i] = append(out[i], factor{"settings", strconv.Itoa(n + 1)})
		}
	}
	return out
}

// conditionsOf returns the factors that describe the conditions under which a cell ran, apart from its case and build.
func conditionsOf(c *cells.Cell) []factor {
	var out []factor
	measuresMachineSpeed := c.Kind != "" && c.Kind != "case" && c.Case.Probe == workload.ProbeNone
	if measuresMachineSpeed {
		out = append(out, factor{probeFactor, c.Kind})
	}
	if c.Arm != "" {
		out = append(out, factor{armFactor, c.Arm})
	}
	// Label a cell that may lose messages, unless that is expected: the production policy always allows drops, and systems
	// other than Felix state their guarantee in a note (see promiseNotes).
	mayLose := c.Lossless != "" && c.Lossless != runrecord.LosslessYes
	impliedByPolicy := c.Case.Policy == workload.PolicyProduction && c.Lossless == runrecord.LosslessNo
	if mayLose && !impliedByPolicy && c.Case.System == workload.SystemFelix {
		out = append(out, factor{"lossless", string(c.Lossless)})
	}
	if len(c.Perturbed) > 0 {
		out = append(out, factor{"perturbed", strings.Join(c.Perturbed, ",")})
	}
	return out
}

// buildOf returns a short id of the cell's build, or "" if nothing is known about it.
func buildOf(c *cells.Cell) string {
	for _, id := range []*string{c.Build.BinarySHA256, c.Build.TreeDigest, c.Build.Commit} {
		if id != nil {
			return shortDigest(*id, 8)
		}
	}
	return ""
}

// promiseNotes returns one footnote per messaging system that states the system's delivery guarantee. It returns nil if
// all cells measure Felix, this project's own broker.
func promiseNotes(list []cell) []string {
	if !slices.ContainsFunc(list, func(c cell) bool { return c.Case.System != workload.SystemFelix }) {
		return nil
	}
	promises := map[workload.System][]string{} // a system's guarantee can differ between cases
	for _, c := range list {
		if system := c.Case.System; c.Promise != "" && !slices.Contains(promises[system], c.Promise) {
			promises[system] = append(promises[system], c.Promise)
		}
	}
	var notes []string
	for _, system := range slices.Sorted(maps.Keys(promises)) {
		notes = append(notes, fmt.Sprintf("%v promises: %s.", system, strings.Join(promises[system], "; in other cases: ")))
	}
	return notes
}
