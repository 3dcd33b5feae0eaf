package measure

import (
	"fmt"
	"math"
	"time"
)

// A stage is one segment of a message's path, such as the wait in the broker's queue. Stages are timed
// for a sample of the messages only. This file checks whether those timings can be trusted.

// Missing returns the names of the stages that were not measured for any delivery, which indicates that the trace of a
// process is missing. It returns nil if there are no deliveries.
func (s *StageSummary) Missing() []string {
	if s.Deliveries == 0 {
		return nil
	}
	var names []string
	for _, stage := range s.Stages {
		if stage.N == 0 {
			names = append(names, stage.Name)
		}
	}
	return names
}

// stageTolerance is the largest relative difference between two means or two medians that Doubts accepts.
const stageTolerance = 0.05

// Doubts returns warnings if the stage statistics look unreliable. It checks that the stages add up to the end-to-end
// latency, and that the median of the traced deliveries matches the median of allDeliveries, the latencies of the whole
// run.
func (s *StageSummary) Doubts(allDeliveries *Histogram) []string {
	var warnings []string
	if !s.stagesAddUp() {
		warnings = append(warnings, fmt.Sprintf(
			"stages: %d traced deliveries took %v on average, but their stages add up to %v: "+
				"do not rely on the stages",
			s.FullyTimedDeliveries, time.Duration(s.MeanEndToEndNs), time.Duration(s.MeanSumNs)))
	}
	median := allDeliveries.perMille(500)
	if s.P50Ns == nil || median == nil { // too few deliveries for a median
		return warnings
	}
	if !s.agreesWithMedian(*median) {
		warnings = append(warnings, fmt.Sprintf(
			"stages: the median latency of %d traced deliveries is %v, but %v for all deliveries: "+
				"the stages may not be typical",
			s.Deliveries, time.Duration(*s.P50Ns), time.Duration(*median)))
	}
	return warnings
}

// stagesAddUp reports whether the mean sum of the stages is close to the mean end-to-end latency.
func (s *StageSummary) stagesAddUp() bool {
	if s.FullyTimedDeliveries <= 0 {
		return true // nothing to compare
	}
	difference := math.Abs(s.MeanSumNs - s.MeanEndToEndNs)
	return difference <= stageTolerance*s.MeanEndToEndNs
}

// agreesWithMedian reports whether the median of the traced deliveries is close to medianNs, or differs
// by no more than sampling error can explain. P50Ns must not be nil.
func (s *StageSummary) agreesWithMedian(medianNs int64) bool {
	difference := math.Abs(float64(*s.P50Ns - medianNs))
	withinTolerance := difference <= stageTolerance*float64(medianNs)
	withinSamplingError := s.medianLow <= medianNs && medianNs <= s.medianHigh
	return withinTolerance || withinSamplingError
}
