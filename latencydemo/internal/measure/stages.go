package measure

import (
	"fmt"
	"math"
	"slices"
	"time"

	"felix/internal/runrecord"
)

// Stage is one segment of a message's path from publisher to subscriber, such as the wait in the broker's queue. The stages
// of a run are contiguous, so their durations add up to the end-to-end latency and show where the time was spent.
type Stage struct {
	Name     string
	From, To Point
}

// Stages returns the stages from a message's scheduled send time to its receipt by the application.
//
// In an open loop, publishers follow a fixed schedule and can fall behind it, which adds the stage "publish delay". If
// ownBroker is false, the broker is not instrumented, so the network and the broker form a single stage.
func Stages(openLoop, ownBroker bool) []Stage {
	var stages []Stage
	if openLoop {
		stages = append(stages, Stage{"publish delay", PointIntended, PointSent})
	}
	stages = append(stages,
		Stage{"client queue", PointSent, PointClientWrite},
		Stage{"client write", PointClientWrite, PointClientWritten})
	if ownBroker {
		stages = append(stages,
			Stage{"network in", PointClientWritten, PointBrokerRead},
			Stage{"broker ingress", PointBrokerRead, PointFanout},
			Stage{"broker queue", PointFanout, PointBrokerWrite},
			Stage{"broker write", PointBrokerWrite, PointBrokerWritten},
			Stage{"network out", PointBrokerWritten, PointArrived})
	} else {
		stages = append(stages, Stage{"network and broker", PointClientWritten, PointArrived})
	}
	return append(stages, Stage{"hand-over", PointArrived, PointReceived})
}

// StageSummary summarises the journeys of a run. A journey is the path of one traced message to one subscriber.
type StageSummary struct {
	Stages     []runrecord.Stage
	Messages   int // traced messages that reached at least one subscriber
	Deliveries int // journeys: a message for three subscribers counts three times
	Whole      int // deliveries for which the duration of every stage is known
	// MeanEndToEndNs is the mean latency of the Whole deliveries, and MeanSumNs is the mean sum of their stage durations.
	// The two values should agree.
	MeanEndToEndNs, MeanSumNs float64
	P50Ns                     *int64 // median latency of all traced deliveries; nil if there are too few

	medianLow, medianHigh int64 // 99 % confidence interval for the median latency of all messages
}

// SummariseStages computes the statistics of each stage. The journeys must be sorted by message, as returned by JoinTraces.
func SummariseStages(stages []Stage, journeys []Journey) StageSummary {
	summary := StageSummary{Deliveries: len(journeys)}
	durations := make([][]int64, len(stages)) // durations[s] holds the known durations of stages[s]
	endToEnd := make([]int64, 0, len(journeys))
	for i := range journeys {
		j := &journeys[i]
		if i == 0 || !j.sameMessage(&journeys[i-1]) {
			summary.Messages++
		}
		endToEnd = append(endToEnd, j.EndToEnd())
		whole, sum := true, int64(0)
		for s, stage := range stages {
			ns, known := j.Takes(stage)
			if !known {
				whole = false
				continue
			}
			durations[s] = append(durations[s], ns)
			sum += ns
		}
		if whole {
			summary.Whole++
			summary.MeanEndToEndNs += float64(j.EndToEnd())
			summary.MeanSumNs += float64(sum)
		}
	}
	if summary.Whole > 0 { // turn the sums into means
		summary.MeanEndToEndNs /= float64(summary.Whole)
		summary.MeanSumNs /= float64(summary.Whole)
	}
	for s, stage := range stages {
		summary.Stages = append(summary.Stages, stageTimes(stage.Name, durations[s]))
	}
	slices.Sort(endToEnd)
	summary.P50Ns = perMilleOf(endToEnd, 500)
	summary.medianLow, summary.medianHigh = medianRange(endToEnd, summary.Messages)
	return summary
}

// stageTimes returns the statistics of one stage. It sorts durations in place.
func stageTimes(name string, durations []int64) runrecord.Stage {
	if len(durations) == 0 {
		return runrecord.Stage{Name: name}
	}
	slices.Sort(durations)
	sum := 0.0
	for _, ns := range durations {
		sum += float64(ns)
	}
	mean := sum / float64(len(durations))
	return runrecord.Stage{
		Name:   name,
		N:      int64(len(durations)),
		MeanNs: new(int64(math.Round(mean))),
		P50Ns:  perMilleOf(durations, 500),
		P99Ns:  perMilleOf(durations, 990),
	}
}

// perMilleOf returns the p/1000 quantile by the nearest-rank method, or nil if too few values lie beyond the quantile.
func perMilleOf(sorted []int64, p int64) *int64 {
	rank, ok := percentileRank(int64(len(sorted)), p)
	if !ok {
		return nil
	}
	return new(sorted[rank-1])
}

// medianRange estimates a 99 % confidence interval for the median latency of all messages from the sorted latencies of the
// traced deliveries. The sample size is the number of messages, because deliveries of the same message are not independent.
func medianRange(sorted []int64, messages int) (low, high int64) {
	if messages == 0 {
		return 0, math.MaxInt64
	}
	// The position of the true median within the sample, as a fraction from 0 to 1, is approximately normal with mean 0.5
	// and standard deviation 0.5/sqrt(messages).
	const z99 = 2.576 // 99 % of a normal distribution lie within this many standard deviations
	halfWidth := z99 / 2 / math.Sqrt(float64(messages))
	if halfWidth >= 0.5 {
		return 0, math.MaxInt64 // too few messages to rule out any median
	}
	n := float64(len(sorted))
	return sorted[int((0.5-halfWidth)*n)], sorted[int((0.5+halfWidth)*n)]
}

// Missing returns the names of the stages that were not measured for any delivery, which indicates that the trace of a
// process is missing. It returns nil if there are no deliveries.
func (s *StageSummary) Missing() []string {
	var names []string
	for _, stage := range s.Stages {
		if s.Deliveries > 0 && stage.N == 0 {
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
	sumDiffers := math.Abs(s.MeanSumNs-s.MeanEndToEndNs) > stageTolerance*s.MeanEndToEndNs
	if s.Whole > 0 && sumDiffers {
		warnings = append(warnings, fmt.Sprintf(
			"stages: %d traced deliveries took %v on average, but their stages add up to %v: "+
				"do not rely on the stages",
			s.Whole, time.Duration(s.MeanEndToEndNs), time.Duration(s.MeanSumNs)))
	}
	median := allDeliveries.perMille(500)
	if s.P50Ns == nil || median == nil { // too few deliveries for a median
		return warnings
	}
	medianDiffers := math.Abs(float64(*s.P50Ns-*median)) > stageTolerance*float64(*median)
	withinSamplingError := s.medianLow <= *median && *median <= s.medianHigh
	if medianDiffers && !withinSamplingError {
		warnings = append(warnings, fmt.Sprintf(
			"stages: the median latency of %d traced deliveries is %v, but %v for all deliveries: "+
				"the stages may not be typical",
			s.Deliveries, time.Duration(*s.P50Ns), time.Duration(*median)))
	}
	return warnings
}
