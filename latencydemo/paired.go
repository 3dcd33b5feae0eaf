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

// This file compares a broker with a probe: a minimal program in its place, such as a relay. They run in pairs, back to back.
// Head is the trial with the broker, called the case, and Base that with the probe.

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
	var logs, ofCase, ofProbe []float64 // logs: the logarithms of the ratios
	for _, p := range pairs {
		caseValue, probeValue := f.values(p)
		log := math.Log(caseValue / probeValue)
		if !optional.Finite(log) { // a value is unknown or 0
			continue
		}
		logs, ofCase, ofProbe = append(logs, log), append(ofCase, caseValue), append(ofProbe, probeValue)
	}
	m := runrecord.PairedMetric{Name: f.name, Unit: f.unit, N: len(logs)}
	if len(logs) == 0 {
		return m
	}
	ratio, iv, _ := stat.PairedRatio(logs, cells.Confidence)
	m.Ratio = optional.Number(ratio)
	m.Low, m.High, m.Coverage = optional.Number(iv.Low), optional.Number(iv.High), optional.Number(iv.Coverage)
	m.Case, m.Probe = optional.Number(stat.Median(ofCase)), optional.Number(stat.Median(ofProbe))
	m.CaseSpread, m.ProbeSpread = optional.Number(stat.Spread(ofCase)), optional.Number(stat.Spread(ofProbe))
	return m
}

// mainRatio compares the most important figure in a single pair. It is nil if the figure is unknown.
func mainRatio(c, probe workload.Case, p verdict.Pair) *float64 {
	ofCase, ofProbe := comparedFigures(c, probe)[0].values(p)
	return optional.Number(ofCase / ofProbe)
}

// figure is a quantity that is compared, such as the median latency.
type figure struct {
	name, unit string
	read       func(*runrecord.Record) float64 // NaN if the record lacks it
	per        func(*runrecord.Record) float64 // the bytes by which read is divided; nil: it is no cost per byte
	roundTrip  bool                            // the probe measures round trips, of which half is compared

	format string  // of the printed value
	scale  float64 // printed value = value * scale
	shown  string  // unit of the printed value
}

// values returns the figure of both trials of a pair. A value is NaN if it is unknown. Both are NaN if a trial is invalid.
func (f figure) values(p verdict.Pair) (ofCase, ofProbe float64) {
	if !p.Head.Valid || !p.Base.Valid {
		return math.NaN(), math.NaN()
	}
	ofCase, ofProbe = f.read(p.Head), f.read(p.Base)
	if f.per != nil {
		ofCase, ofProbe = ofCase/f.per(p.Head), ofProbe/f.per(p.Base)
	}
	if f.roundTrip {
		ofProbe /= 2
	}
	return ofCase, ofProbe
}

// comparedFigures returns the figures to compare, the most important one first.
func comparedFigures(c, probe workload.Case) []figure {
	// A message crosses the wire twice through a broker, but only once with one hop. Then only bytes on the wire are comparable.
	oneHop := probe.Probe.Hops() == 1
	bytes, ofWire := (*runrecord.Record).DeliveredBytes, ""
	if oneHop {
		bytes, ofWire = wireBytes, " of wire"
	}
	wire := figure{name: "wire", unit: "B/s", read: wireRate, format: "%.1f", scale: 1e-6, shown: "MB/s"}
	perGB, perMB := "s/GB"+ofWire, "per MB"+ofWire
	costs := []figure{
		{name: "CPU user", unit: "ns/B", read: (*runrecord.Record).UserNs, per: bytes, format: "%.3g", scale: 1, shown: perGB},
		{name: "CPU system", unit: "ns/B", read: (*runrecord.Record).SystemNs, per: bytes, format: "%.3g", scale: 1, shown: perGB},
		{name: "switches", unit: "1/B", read: switches, per: bytes, format: "%.3g", scale: 1e6, shown: perMB},
		{name: "wake-ups", unit: "1/B", read: wakeups, per: bytes, format: "%.3g", scale: 1e6, shown: perMB},
	}
	if oneHop {
		return append([]figure{wire}, costs...)
	}
	payload := figure{name: "payload", unit: "B/s", read: payloadRate, format: "%.1f", scale: 1e-6, shown: "MB/s"}
	var delays []figure
	for _, m := range []runrecord.Metric{runrecord.P50, runrecord.P99} {
		delays = append(delays, figure{
			name: m.Label(), unit: m.Unit(), read: m.Value, roundTrip: probe.Probe.Echo(), format: "%.1f", scale: 1e-3, shown: "us",
		})
	}
	if c.MeasuresThroughput() {
		return slices.Concat([]figure{payload, wire}, costs, delays)
	}
	return slices.Concat(delays, []figure{payload, wire}, costs)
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

func switches(r *runrecord.Record) float64 {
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
