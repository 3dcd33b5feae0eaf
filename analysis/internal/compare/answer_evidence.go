package compare

import (
	"fmt"
	"math"

	"felix/internal/judge/bycase"
	"felix/internal/plan/grid"
	"felix/internal/small/phrase"
)

// A trend alone proves no cause. So a conclusion that names one is drawn only if a measurement accounts for the difference.

// leastExplained is the part of a gain, in logarithms, for which the evidence must account.
const leastExplained = 2.0 / 3

// measurement is how the records show a grid.Evidence.
type measurement struct {
	name, unit string
	scale      float64 // from the clue to the unit
	clue       func(bycase.Clues) float64
	// gain returns the ratio of the rates that would follow from the clue's values at the two levels alone.
	gain func(slow, fast float64, slower *bycase.MeasuredCase) float64
}

func cpuPerGB(c bycase.Clues) float64 { return c.CPUPerGB }

func proportional(slow, fast float64, _ *bycase.MeasuredCase) float64 { return fast / slow }

var measurements = map[grid.Evidence]measurement{
	grid.EvidenceCPU: {"the CPU time for a GB", " s", 1, cpuPerGB,
		func(slow, fast float64, _ *bycase.MeasuredCase) float64 { return slow / fast }},
	grid.EvidenceKernel: {"the kernel's CPU time for a GB", " s", 1, func(c bycase.Clues) float64 { return c.KernelPerGB },
		func(slow, fast float64, slower *bycase.MeasuredCase) float64 {
			all := slower.MedianClue(cpuPerGB)
			return all / (all - slow + fast)
		}},
	grid.EvidenceIdle: {"the number of busy CPUs", "", 1, func(c bycase.Clues) float64 { return c.BusyCPUs }, proportional},
	grid.EvidenceCwnd: {"the mean congestion window", " kB", 1e-3, func(c bycase.Clues) float64 { return c.CwndBytes }, proportional},
	// At best, what lies in buffers has taken no time.
	grid.EvidenceBuffers: {"the buffers' share of the run", " %", 100, func(c bycase.Clues) float64 { return c.BufferedShare },
		func(slow, fast float64, _ *bycase.MeasuredCase) float64 { return (1 - slow) / max(0, 1-fast) }},
}

// conclude returns the conclusion that the question draws from the trend, or "" if there is none or its evidence is missing.
// sentence has what follows the finding.
func (a *Answer) conclude(e extremes) (conclusion, sentence string) {
	conclusion = a.Question.Answers[a.Trend]
	evidence, needed := a.Question.Evidence[a.Trend]
	switch {
	case conclusion == "":
		return "", ""
	case !needed:
		return conclusion, ", so " + conclusion
	}
	const noCause = ". The records do not show why: "
	m, known := measurements[evidence]
	if !known || !e.first.cell.MainIsRate {
		return "", noCause + fmt.Sprintf("the evidence %q does not apply to this result", evidence)
	}
	slower, faster := e.lowest, e.highest
	switch a.Trend {
	case grid.Rises:
		slower, faster = e.first, e.last
	case grid.Falls:
		slower, faster = e.last, e.first
	}
	slow, fast := slower.cell.MedianClue(m.clue), faster.cell.MedianClue(m.clue)
	if math.IsNaN(slow + fast) {
		return "", noCause + "they lack " + m.name
	}
	figures := fmt.Sprintf("%s is %s%s at %s and %s%s at %s",
		m.name, phrase.Digits(m.scale*slow), m.unit, slower.Name, phrase.Digits(m.scale*fast), m.unit, faster.Name)
	if gain := a.between(slower, faster).Ratio; math.Log(m.gain(slow, fast, slower.cell)) >= leastExplained*math.Log(gain) {
		return conclusion, ", and " + figures + ", so " + conclusion
	}
	return "", noCause + figures + ", which does not explain it"
}
