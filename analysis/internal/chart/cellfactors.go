package chart

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// factor is a benchmark parameter and its value, or level, in one cell, such as {"payload", "256"}.
// Charts group and label cells by their factors, so cells that differ need different factors. Most
// factors come from the name of the benchmark case. The others describe how the case was run.
type factor struct{ name, level string }

// Factors that charts treat specially.
const (
	payloadFactor = "payload"
	probeFactor   = "probe" // marks a probe: a minimal stand-in for the broker, measured as a baseline
	rateFactor    = "rate"  // offered message rate; the x axis of load charts
	armFactor     = "arm"   // side of an A/B comparison, such as "base" or "head"
)

// factorsOf splits the name of a case, such as "payload=256 batch=64", into factors. A word without
// "=" becomes a level of the factor "cell". If the name lacks the payload, factorsOf puts it first.
func factorsOf(caseName string, payload int) []factor {
	var factors []factor
	for _, word := range strings.Fields(caseName) {
		if name, level, ok := strings.Cut(word, "="); ok {
			factors = append(factors, factor{name, level})
		} else {
			factors = append(factors, factor{"cell", word})
		}
	}
	hasPayload := slices.ContainsFunc(factors, func(f factor) bool { return f.name == payloadFactor })
	if !hasPayload {
		factors = slices.Insert(factors, 0, factor{payloadFactor, strconv.Itoa(payload)})
	}
	return factors
}

// factorsBesidesCase returns, for each cell in list, the factors that distinguish it from other cells
// of the same case: its conditions, and its build and settings if those vary.
func factorsBesidesCase(list []cells.Cell) [][]factor {
	builds := distinctBuildsPerArm(list)
	factors := make([][]factor, len(list))
	for i := range list {
		c := &list[i]
		factors[i] = conditionsOf(c)
		if len(builds[c.Arm]) > 1 {
			factors[i] = append(factors[i], factor{"build", orUnknown(buildOf(c))})
		}
	}
	numberLookalikes(list, factors)
	return factors
}

// conditionsOf returns the factors that describe how a cell ran, apart from its case and build.
func conditionsOf(c *cells.Cell) []factor {
	var factors []factor
	measuresMachineSpeed := c.Kind != "" && c.Kind != "case" && c.Case.Probe == workload.ProbeNone
	if measuresMachineSpeed {
		factors = append(factors, factor{probeFactor, c.Kind})
	}
	if c.Arm != "" {
		factors = append(factors, factor{armFactor, c.Arm})
	}
	if mayLoseUnexpectedly(c) {
		factors = append(factors, factor{"lossless", string(c.Lossless)})
	}
	if len(c.Perturbed) > 0 {
		factors = append(factors, factor{"perturbed", strings.Join(c.Perturbed, ",")})
	}
	return factors
}

// mayLoseUnexpectedly reports whether the cell's settings allow message loss although nothing else in
// the chart says so.
func mayLoseUnexpectedly(c *cells.Cell) bool {
	if c.Case.System != workload.SystemFelix {
		return false // other systems state their guarantee in a footnote
	}
	if c.Case.Policy == workload.PolicyProduction && c.Lossless == runrecord.LosslessNo {
		return false // the production policy always allows drops
	}
	return c.Lossless != "" && c.Lossless != runrecord.LosslessYes
}

func distinctBuildsPerArm(list []cells.Cell) map[string][]string {
	builds := map[string][]string{}
	for i := range list {
		arm := list[i].Arm
		build := buildOf(&list[i])
		if !slices.Contains(builds[arm], build) {
			builds[arm] = append(builds[arm], build)
		}
	}
	return builds
}

// buildOf returns a short id of the cell's build, or "" if nothing is known about it.
func buildOf(c *cells.Cell) string {
	const idLen = 8
	for _, id := range []*string{c.Build.BinarySHA256, c.Build.TreeDigest, c.Build.Commit} {
		if id != nil {
			return shortDigest(*id, idLen)
		}
	}
	return ""
}

// numberLookalikes finds the cells that agree in case, host and factors, and so differ only in their
// settings. Those are too long for a label, so it appends settings=1, settings=2 and so on to the
// cells' factors. factors[i] belongs to list[i].
func numberLookalikes(list []cells.Cell, factors [][]factor) {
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
			factors[i] = append(factors[i], factor{"settings", strconv.Itoa(n + 1)})
		}
	}
}
