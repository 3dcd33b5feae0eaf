package rank

import (
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/causes"
	"felix/internal/judge/evidence"
	"felix/internal/judge/proviso"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

var unknown = verdict.Number(math.NaN())

// Interval is a confidence interval. A bound that is unknown is NaN.
type Interval struct {
	Low  verdict.Number `json:"low"`
	High verdict.Number `json:"high"`
	// Range says that there are too few trials for a 95 % interval, and that these are the extremes.
	Range bool `json:"range,omitempty"`
}

// Figure sums up one metric of a server, in the unit of the metric.
type Figure struct {
	Metric runrecord.Metric `json:"metric"`
	Median verdict.Number   `json:"median"` // NaN if it is unknown
	Interval
	N        int  `json:"n"`                  // trials
	Obscured bool `json:"obscured,omitempty"` // the bench's own delays could explain it, so it is an upper bound
	AtLeast  bool `json:"at_least,omitempty"` // of a capacity: no trial has shown the server to fail above it
	Reported bool `json:"reported,omitempty"` // the server has told it itself, so it cannot be compared with a figure from the kernel
}

// Known reports whether the figure was measured.
func (f Figure) Known() bool { return optional.Finite(float64(f.Median)) }

// figureOf is like bycase.MeasuredCase.Figure, but counts every trial even if they share a server process. That process is what is ranked.
func figureOf(m runrecord.Metric, trials []*runrecord.Record) Figure {
	var values, unobscured []float64
	reported := runrecord.MeasuringOf(trials...).Origin(m) == runrecord.FromServer
	for _, t := range trials {
		if v := m.Value(t); optional.Finite(v) && m.Reported(t) == reported {
			if values = append(values, v); m.Obscured(t) == nil {
				unobscured = append(unobscured, v)
			}
		}
	}
	obscured := bycase.TooManyObscured(len(values)-len(unobscured), len(values))
	if !obscured {
		values = unobscured
	}
	median, interval, _ := stat.MedianInterval(values, stat.Confidence)
	return Figure{
		Metric: m, Median: verdict.Number(median), N: len(values), Obscured: obscured, Reported: reported && len(values) > 0,
		Interval: Interval{Low: verdict.Number(interval.Low), High: verdict.Number(interval.High), Range: interval.Coverage < stat.Confidence},
	}
}

// tailOf returns the latency that goes with the main metric of the case, or "" if there is none.
func tailOf(c *runrecord.Case) runrecord.Metric {
	metrics := c.RunKind().Metrics
	if i := slices.IndexFunc(metrics[1:], func(m runrecord.Metric) bool { return m.Info().Kind == runrecord.LatencyMetric }); i >= 0 {
		return metrics[1+i]
	}
	if metrics[0] == runrecord.CapacityMsgsPerSec || c.RunKind().Outage { // it would depend on the length of the run
		return ""
	}
	return runrecord.P99
}

// Anomaly adds up one kind of anomaly in the trials that are valid or blame the server.
type Anomaly struct {
	Kind  runrecord.AnomalyKind `json:"kind"`
	Count int64                 `json:"count"`
	Of    int64                 `json:"of"`
}

// Tally returns the count in the form that a record has.
func (a Anomaly) Tally() runrecord.Tally {
	return runrecord.Tally{Count: a.Count, Of: a.Of, Known: true}
}

// addFigures sets all figures but the main one, and the provisos.
func (s *Server) addFigures(tail runrecord.Metric) {
	s.Counted, s.Provisos = len(s.counted), proviso.Of(s.counted...)
	if s.Bottleneck = causes.OfAll(s.counted); len(s.counted) == 0 { // as when it has fallen behind
		s.Bottleneck = causes.OfAll(s.trials)
	}
	s.Tail = figureOf(tail, s.counted)
	s.CPU = figureOf(runrecord.ServerCPUPerMessage, s.counted)
	s.Memory = figureOf(runrecord.PeakRSSBytes, s.counted)
}

// addFindings sets what the trials have found beside the figures.
func (s *Server) addFindings(trials []*runrecord.Record) {
	s.Warnings = evidence.OfAll(trials).Warnings()
	for _, kind := range runrecord.AnomalyKinds {
		var sum runrecord.Tally
		for _, t := range trials {
			sum = sum.Plus(t.Anomaly(kind))
		}
		if sum.Known {
			s.Anomalies = append(s.Anomalies, Anomaly{Kind: kind, Count: sum.Count, Of: sum.Of})
		}
	}
}

// missingShare returns the part of the measured messages that the latencies of the server leave out.
func (s *Server) missingShare() (share float64) {
	for _, kind := range []runrecord.AnomalyKind{runrecord.AnomalyLost, runrecord.AnomalyRefused, runrecord.AnomalyInDoubt} {
		var sum runrecord.Tally
		for _, t := range s.counted {
			sum = sum.Plus(t.AllAnomalies().Measured(kind))
		}
		if sum.Known {
			share += sum.Share()
		}
	}
	return min(share, 1)
}
