package main

import (
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// This file computes the statistics of --against, which compares the real broker (the "case") with a minimal stand-in such as
// a relay (the "probe"). The input is a list of pairs of back-to-back benchmark trials. In each pair, Head is the trial of the
// case and Base is the trial of the probe. The output is the ratio case / probe for latency, throughput and CPU cost.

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

// compare estimates the ratio of the case to the probe from all pairs.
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
	m := runrecord.PairedMetric{Name: f.name, Unit: f.unit, N: len(logRatios)}
	if len(logRatios) == 0 {
		return m
	}
	ratio, interval, _ := stat.PairedRatio(logRatios, cells.Confidence)
	m.Ratio = optional.Number(ratio)
	m.Low, m.High, m.Coverage = optional.Number(interval.Low), optional.Number(interval.High), optional.Number(interval.Coverage)
	m.Case, m.Probe = optional.Number(stat.Median(caseValues)), optional.Number(stat.Median(probeValues))
	m.CaseSpread, m.ProbeSpread = optional.Number(stat.Spread(caseValues)), optional.Number(stat.Spread(probeValues))
	return m
}

// mainRatio returns case / probe for the most important figure of a single pair, or nil if the figure is unknown.
func mainRatio(c, probe workload.Case, p verdict.Pair) *float64 {
	caseValue, probeValue := comparedFigures(c, probe)[0].values(p)
	return optional.Number(caseValue / probeValue)
}

// figure is a quantity that is compared, such as the median latency.
type figure struct {
	name, unit string
	read       func(*runrecord.Record) float64 // extracts the value; NaN if unknown
	perBytes   func(*runrecord.Record) float64 // for a cost per byte, the byte count to divide by; otherwise nil
	roundTrip  bool                            // the probe measures round trips, so its value is halved

	format      string  // fmt verb for the printed value
	scale       float64 // printed value = value * scale
	printedUnit string  // unit of the printed value
}

// values returns the figure of both trials of a pair. A value is NaN if it is unknown. Both are NaN if a trial is invalid.
func (f figure) values(p verdict.Pair) (caseValue, probeValue float64) {
	if !p.Head.Valid || !p.Base.Valid {
		return math.NaN(), math.NaN()
	}
	caseValue, probeValue = f.read(p.Head), f.read(p.Base)
	if f.perBytes != nil {
		caseValue, probeValue = caseValue/f.perBytes(p.Head), probeValue/f.perBytes(p.Base)
	}
	if f.roundTrip {
		probeValue /= 2
	}
	return caseValue, probeValue
}

// comparedFigures returns the figures to compare, the most important one first.
func comparedFigures(c, probe workload.Case) []figure {
	// A message crosses the wire twice through a broker, but only once with a one-hop probe, which connects publisher and
	// subscriber directly. In that comparison, only the bytes on the wire are comparable.
	oneHop := probe.Probe.Hops() == 1
	bytes, unitSuffix := (*runrecord.Record).DeliveredBytes, ""
	if oneHop {
		bytes, unitSuffix = wireBytes, " of wire"
	}
	wire := figure{name: "wire", unit: "B/s", read: wireRate, format: "%.1f", scale: 1e-6, printedUnit: "MB/s"}
	perGB, perMB := "s/GB"+unitSuffix, "per MB"+unitSuffix
	cpuCost := func(name string, read func(*runrecord.Record) float64) figure { // ns/B equals s/GB
		return figure{name: name, unit: "ns/B", read: read, perBytes: bytes, format: "%.3g", scale: 1, printedUnit: perGB}
	}
	eventCost := func(name string, read func(*runrecord.Record) float64) figure {
		return figure{name: name, unit: "1/B", read: read, perBytes: bytes, format: "%.3g", scale: 1e6, printedUnit: perMB}
	}
	costs := []figure{
		cpuCost("CPU user", (*runrecord.Record).UserNs),
		cpuCost("CPU system", (*runrecord.Record).SystemNs),
		eventCost("switches", contextSwitches),
		eventCost("wake-ups", wakeups),
	}
	if oneHop {
		return append([]figure{wire}, costs...)
	}
	payload := figure{name: "payload", unit: "B/s", read: payloadRate, format: "%.1f", scale: 1e-6, printedUnit: "MB/s"}
	var latencies []figure
	for _, m := range []runrecord.Metric{runrecord.P50, runrecord.P99} {
		latencies = append(latencies, figure{
			name: m.Label(), unit: m.Unit(), read: m.Value, roundTrip: probe.Probe.Echo(),
			format: "%.1f", scale: 1e-3, printedUnit: "us",
		})
	}
	if c.MeasuresThroughput() {
		return slices.Concat([]figure{payload, wire}, costs, latencies)
	}
	return slices.Concat(latencies, []figure{payload, wire}, costs)
}

func payloadRate(r *runrecord.Record) float64 {
	if r.Case.Payload == 0 {
		return math.NaN()
	}
	return runrecord.DeliveredBytesPerSec.Value(r)
}

func wireRate(r *runrecord.Record) float64 { return optional.OrNaN(r.Rates.WireBytesPerSec) }

func wireBytes(r *runrecord.Record) float64 {
	if n := r.Rates.WireBytesSent; n != nil && *n > 0 {
		return float64(*n)
	}
	return math.NaN()
}

func contextSwitches(r *runrecord.Record) float64 {
	voluntary := r.SumOfProcesses(func(p *runrecord.Process) *int64 { return p.VoluntarySwitches })
	involuntary := r.SumOfProcesses(func(p *runrecord.Process) *int64 { return p.InvoluntarySwitches })
	return optional.OrNaN(voluntary) + optional.OrNaN(involuntary)
}

func wakeups(r *runrecord.Record) float64 {
	if len(r.Wakeups) == 0 {
		return math.NaN()
	}
	n := 0.0
	for _, w := range r.Wakeups {
		n += float64(w.Count)
	}
	return n
}
