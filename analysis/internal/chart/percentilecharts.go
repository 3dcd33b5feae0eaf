package chart

import (
	"fmt"
	"math"
	"slices"
	"strings"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// distributions adds the pictures of the latency distributions of a session's cells.
//
// The sides of an A/B comparison, such as base and head, are called arms. A session with several arms
// gets one picture per benchmark case, with a curve per arm. Any other session gets a single picture
// of up to MostLines cells.
func (s *cellSet) distributions(g *gallery) {
	if len(s.levels[armFactor]) > 1 {
		for _, arms := range s.armsByCase() {
			g.distribution(arms, []string{armFactor}, s.source())
		}
		return
	}
	var drawable []cell
	for _, c := range s.cells {
		if c.hasLatencySamples() {
			drawable = append(drawable, c)
		}
	}
	if len(drawable) > 0 {
		g.distribution(sampleEvenly(drawable, MostLines), newCellSet(drawable).varies, s.source())
	}
}

func (c cell) hasLatencySamples() bool { return c.metricKind() == latencies && c.pooled.N > 0 }

// armsByCase groups the cells that have latency samples by benchmark case, in the order of the session.
//
// Cell keys cannot identify a case here, because the arms' settings may give the same case different
// keys. Instead, cells are matched by position, because all arms run the same cases in the same order.
func (s *cellSet) armsByCase() [][]cell {
	type caseID struct {
		position               int // among the cells of the same arm
		payload, batch, fanout int // guard against a mismatch if an arm lacks a case
	}
	var cases [][]cell
	indexOf := map[caseID]int{}   // into cases
	cellsSeen := map[string]int{} // by arm
	for _, c := range s.cells {
		arm := c.level(armFactor)
		cellsSeen[arm]++
		if !c.hasLatencySamples() {
			continue
		}
		id := caseID{
			position: cellsSeen[arm],
			payload:  c.Case.Payload,
			batch:    c.Case.Batch,
			fanout:   c.Case.Fanout,
		}
		if i, ok := indexOf[id]; ok {
			cases[i] = append(cases[i], c)
		} else {
			indexOf[id] = len(cases)
			cases = append(cases, []cell{c})
		}
	}
	return cases
}

// distribution adds one picture with a curve per cell. varying lists the factors in which the cells differ.
func (g *gallery) distribution(list []cell, varying []string, source string) {
	onlyArmsDiffer := slices.Equal(varying, []string{armFactor})
	f := &Distribution{About: About{
		Title:   p99Title(list, onlyArmsDiffer),
		Caption: list[0].text(varying...),
		Source:  source,
		Shape:   sharedShape(list),
		Notes:   promiseNotes(list),
	}}
	names := namesOf(list)
	for i, c := range list {
		name := names[i]
		if onlyArmsDiffer {
			name = c.level(armFactor)
		}
		curve, err := curveOf(name, c.N, &c.pooled)
		if err != nil {
			g.skip("distribution", err) // report it, and still draw the other curves
		} else if curve != nil {
			f.Curves = append(f.Curves, *curve)
		}
	}
	g.add("distribution", f)
}

// p99Title returns a title that states the 99th percentile of the latency: for each arm if perArm is
// set, otherwise for the fastest and the slowest cell.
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
	const prefix = "99 of 100 messages arrive within "
	if perArm {
		return prefix + strings.Join(armTexts, " or ")
	}
	fastest, slowest := duration(slices.Min(p99s)), duration(slices.Max(p99s))
	if fastest == slowest {
		return prefix + fastest
	}
	return prefix + fmt.Sprintf("%s in the fastest case, %s in the slowest", fastest, slowest)
}

// curveStep is the distance between the points of a curve, in nines. A smaller distance would not be visible.
const curveStep = 0.01

// curveOf returns the curve of a merged histogram, or nil if the distribution has no histogram or no samples.
func curveOf(name string, trials int, d *runrecord.Distribution) (*Curve, error) {
	if d.HDR == nil || d.N <= 0 {
		return nil, nil
	}
	h, err := hdr.Decode([]byte(*d.HDR))
	if err != nil {
		return nil, fmt.Errorf("histogram of %s: %w", name, err)
	}
	c := &Curve{
		Name:   name,
		Trials: trials,
		N:      h.TotalCount(),
		MaxNs:  optional.OrNaN(d.MaxNs),
	}
	var cumulative int64 // messages up to and including the current bucket
	prevNines := math.Inf(-1)
	for _, bucket := range h.Distribution() {
		if bucket.Count == 0 {
			continue
		}
		cumulative += bucket.Count
		quantile := float64(cumulative) / float64(c.N)
		isLast := cumulative == c.N
		if isLast || nines(quantile)-prevNines >= curveStep {
			c.Steps = append(c.Steps, Step{Quantile: quantile, Ns: float64(bucket.To)})
			prevNines = nines(quantile)
		}
	}
	return c, nil
}
