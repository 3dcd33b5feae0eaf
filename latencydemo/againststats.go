package main

import (
	"math"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// This file computes the statistics of --against, which compares the real broker with a minimal
// stand-in, such as a relay. The workload on the broker is the "case", and on the stand-in the "probe".
//
// The input is a list of pairs of back-to-back benchmark trials. In each pair, Head is the trial of
// the case and Base is the trial of the probe. The output is the ratio case / probe for each figure:
// latency, throughput and CPU cost.

// summarize compares the case with the probe, using the pairs in which both trials are valid.
func summarize(c, probe workload.Case, pairs []verdict.Pair) *runrecord.Paired {
	s := &runrecord.Paired{Metrics: []runrecord.PairedMetric{}}
	for _, p := range pairs {
		switch {
		case !p.Head.Valid:
			s.DroppedByCase++
		case !p.Base.Valid:
			s.DroppedByProbe++
		default:
			s.Pairs++
		}
	}
	for _, f := range comparedFigures(c, probe) {
		s.Metrics = append(s.Metrics, f.compare(pairs))
	}
	return s
}

// compare estimates the ratio of the case to the probe from all pairs that measured the figure. If
// there is no such pair, the result has only a name and a unit.
func (f figure) compare(pairs []verdict.Pair) runrecord.PairedMetric {
	var logRatios, caseValues, probeValues []float64
	for _, p := range pairs {
		caseValue, probeValue := f.values(p)
		logRatio := math.Log(caseValue / probeValue)
		if !optional.Finite(logRatio) { // a value is unknown or 0
			continue
		}
		logRatios = append(logRatios, logRatio)
		caseValues = append(caseValues, caseValue)
		probeValues = append(probeValues, probeValue)
	}
	if len(logRatios) == 0 {
		return runrecord.PairedMetric{Name: f.name, Unit: f.unit}
	}
	// The last result says whether the interval reaches the confidence level. Coverage shows that too.
	ratio, interval, _ := stat.PairedRatio(logRatios, cells.Confidence)
	return runrecord.PairedMetric{
		Name:        f.name,
		Unit:        f.unit,
		N:           len(logRatios),
		Ratio:       optional.Number(ratio),
		Low:         optional.Number(interval.Low),
		High:        optional.Number(interval.High),
		Coverage:    optional.Number(interval.Coverage),
		Case:        optional.Number(stat.Median(caseValues)),
		Probe:       optional.Number(stat.Median(probeValues)),
		CaseSpread:  optional.Number(stat.Spread(caseValues)),
		ProbeSpread: optional.Number(stat.Spread(probeValues)),
	}
}

// mainRatio returns case / probe for the most important figure of one pair, or nil if it is unknown.
func mainRatio(c, probe workload.Case, p verdict.Pair) *float64 {
	mostImportant := comparedFigures(c, probe)[0]
	caseValue, probeValue := mostImportant.values(p)
	return optional.Number(caseValue / probeValue)
}

// values returns the figure of both trials of a pair. A value is NaN if it is unknown. Both are NaN
// if a trial is invalid.
func (f figure) values(p verdict.Pair) (caseValue, probeValue float64) {
	if !p.Head.Valid || !p.Base.Valid {
		return math.NaN(), math.NaN()
	}
	caseValue = f.read(p.Head)
	probeValue = f.read(p.Base)
	if f.roundTrip {
		probeValue /= 2 // the case measures one way only
	}
	return caseValue, probeValue
}
