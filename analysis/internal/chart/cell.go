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

// cell sums up all trials with the same case, build and settings. It adds to a cells.Cell what only pictures need.
type cell struct {
	*cells.Cell
	source  string                 // its session, commit and host
	shape   Shape                  // how its load was generated
	factors []factor               // tell the cell from the others of the session; always with payload
	ceiling string                 // comparison with the relay probe: "63% of relay"; "" if there is none
	pooled  runrecord.Distribution // latencies of all valid trials together; empty if the histograms were not kept
}

// factor is one thing in which cells can differ, with the value of one cell: "payload" and "256".
type factor struct{ name, level string }

const (
	payloadFactor = "payload"
	probeFactor   = "probe" // tells probes from the cells that are compared with them
	rateFactor    = "rate"  // on the x axis of load pictures
	armFactor     = "arm"   // tells the sides of a comparison apart
)

// level returns the cell's level of a factor, or "" if it has none.
func (c cell) level(name string) string {
	for _, f := range c.factors {
		if f.name == name {
			return f.level
		}
	}
	return ""
}

// text names a cell by its factors: "payload=256 batch=64". It leaves out those in without.
func (c cell) text(without ...string) string {
	var parts []string
	for _, f := range c.factors {
		if !slices.Contains(without, f.name) && f.level != "" {
			parts = append(parts, f.name+"="+f.level)
		}
	}
	return strings.Join(parts, " ")
}

// cellsOf returns the cells of the session. Those whose histograms cannot be read are reported to skip, and have no
// distribution.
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

// factorsBesidesCase returns what tells apart cells with the same case, by the index of the cell.
func factorsBesidesCase(list []cells.Cell) [][]factor {
	out := make([][]factor, len(list))
	builds := map[string][]string{} // of each arm
	for i := range list {
		c := &list[i]
		out[i] = conditionsOf(c)
		if build := buildOf(c); !slices.Contains(builds[c.Arm], build) {
			builds[c.Arm] = append(builds[c.Arm], build)
		}
	}
	alike := map[string][]int{} // indexes of cells that differ only in their settings
	for i := range list {
		c := &list[i]
		if len(builds[c.Arm]) > 1 {
			out[i] = append(out[i], factor{"build", cmp.Or(buildOf(c), "unknown")})
		}
		key := fmt.Sprint(c.Key, c.Host, out[i])
		alike[key] = append(alike[key], i)
	}
	for _, same := range alike {
		if len(same) == 1 {
			continue
		}
		for n, i := range same { // settings are too long for a picture, so it numbers them
			out[i] = append(out[i], factor{"settings", strconv.Itoa(n + 1)})
		}
	}
	return out
}

// conditionsOf returns the factors of a cell that are neither in its case nor in its build.
func conditionsOf(c *cells.Cell) []factor {
	var out []factor
	if c.Kind != "" && c.Kind != "case" && c.Case.Probe == workload.ProbeNone { // a reading of the machine's own speed
		out = append(out, factor{probeFactor, c.Kind})
	}
	if c.Arm != "" {
		out = append(out, factor{armFactor, c.Arm})
	}
	// With the production policy, the broker may always drop messages, so that tells no cells apart. Other systems than
	// Felix have a promise instead.
	mayLose := c.Lossless != "" && c.Lossless != runrecord.LosslessYes
	asPolicy := c.Case.Policy == workload.PolicyProduction && c.Lossless == runrecord.LosslessNo
	if mayLose && !asPolicy && c.Case.System == workload.SystemFelix {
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
			return short(*id, 8)
		}
	}
	return ""
}

// promiseNotes returns a note for each system, with what it promises for a message. Pictures of Felix alone need none.
func promiseNotes(list []cell) []string {
	if !slices.ContainsFunc(list, func(c cell) bool { return c.Case.System != workload.SystemFelix }) {
		return nil
	}
	promises := map[workload.System][]string{} // a system can promise something else in each case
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
