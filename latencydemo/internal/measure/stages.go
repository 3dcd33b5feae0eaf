package measure

import (
	"fmt"
	"math"
	"slices"
	"time"

	"felix/internal/runrecord"
)

// Stage is the part of a message's path between two points, such as from when the broker has read the message until it
// begins to write it. The stages of a run follow each other without a gap.
type Stage struct {
	Name     string
	From, To Point
}

// Stages returns the stages of a run, from when a message was due until the application has received it. Only in an open
// loop can a message be sent later than it was due, so only there is a stage between the two. Inside an external broker no
// points are known: network and broker are one stage.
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
	Whole      int // deliveries for which every stage is known
	// MeanEndToEndNs and MeanSumNs cover the Whole deliveries. They are the mean of EndToEnd and the mean sum of the
	// stages, which should be the same.
	MeanEndToEndNs, MeanSumNs float64
	P50Ns                     *int64 // median of EndToEnd over all Deliveries

	medianLow, medianHigh int64 // between these lies the median of all messages, judging by the traced ones
}

// SummariseStages summarises journeys. They must be sorted by message, as JoinTraces returns them.
func SummariseStages(stages []Stage, journeys []Journey) StageSummary {
	summary := StageSummary{Deliveries: len(journeys)}
	times := make([][]int64, len(stages)) // of each stage, one for each journey that has it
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
			times[s] = append(times[s], ns)
			sum += ns
		}
		if whole {
			summary.Whole++
			summary.MeanEndToEndNs += float64(j.EndToEnd())
			summary.MeanSumNs += float64(sum)
		}
	}
	if summary.Whole > 0 { // until here, the two means are sums
		summary.MeanEndToEndNs /= float64(summary.Whole)
		summary.MeanSumNs /= float64(summary.Whole)
	}
	for s, stage := range stages {
		summary.Stages = append(summary.Stages, stageTimes(stage.Name, times[s]))
	}
	slices.Sort(endToEnd)
	summary.P50Ns = perMilleOf(endToEnd, 500)
	summary.medianLow, summary.medianHigh = medianRange(endToEnd, summary.Messages)
	return summary
}

// stageTimes summarises the times of one stage, and sorts them.
func stageTimes(name string, times []int64) runrecord.Stage {
	if len(times) == 0 {
		return runrecord.Stage{Name: name}
	}
	slices.Sort(times)
	sum := 0.0
	for _, ns := range times {
		sum += float64(ns)
	}
	mean := sum / float64(len(times))
	return runrecord.Stage{
		Name:   name,
		N:      int64(len(times)),
		MeanNs: new(int64(math.Round(mean))),
		P50Ns:  perMilleOf(times, 500),
		P99Ns:  perMilleOf(times, 990),
	}
}

// perMilleOf returns the value at p/1000 by the nearest rank, or nil if too few values lie beyond it.
func perMilleOf(sorted []int64, p int64) *int64 {
	rank, ok := percentileRank(int64(len(sorted)), p)
	if !ok {
		return nil
	}
	return new(sorted[rank-1])
}

// medianRange returns the 99 % confidence interval of the median of all messages. sorted has the latencies of the traced
// deliveries. The number of messages decides the width, because deliveries of one message are not independent samples.
func medianRange(sorted []int64, messages int) (low, high int64) {
	if messages == 0 {
		return 0, math.MaxInt64
	}
	// The true median lies near the middle of sorted. How far from it is nearly normally distributed: as a share of
	// sorted, the standard deviation is 0.5/sqrt(messages). 99 % lie within 2.576 standard deviations.
	distance := 2.576 / 2 / math.Sqrt(float64(messages))
	if distance >= 0.5 {
		return 0, math.MaxInt64 // too few messages to rule out any median
	}
	n := float64(len(sorted))
	return sorted[int((0.5-distance)*n)], sorted[int((0.5+distance)*n)]
}

// Missing returns the names of stages that no journey has, although there are journeys. Then the trace of one process is
// missing.
func (s *StageSummary) Missing() []string {
	var names []string
	for _, stage := range s.Stages {
		if s.Deliveries > 0 && stage.N == 0 {
			names = append(names, stage.Name)
		}
	}
	return names
}

// stageTolerance is how far two means or two medians may lie apart, as a share.
const stageTolerance = 0.05

// Doubts returns warnings. One is that the stages do not add up to the latency. The other is that the traced messages are
// not typical: their median latency differs from that in all, which has the latencies of all deliveries.
func (s *StageSummary) Doubts(all *Histogram) []string {
	var out []string
	if s.Whole > 0 && math.Abs(s.MeanSumNs-s.MeanEndToEndNs) > stageTolerance*s.MeanEndToEndNs {
		out = append(out, fmt.Sprintf("stages: %d traced deliveries took %v on average, but their stages add up to %v: "+
			"do not rely on the stages",
			s.Whole, time.Duration(s.MeanEndToEndNs), time.Duration(s.MeanSumNs)))
	}
	median := all.perMille(500)
	if s.P50Ns == nil || median == nil { // too few deliveries for a median
		return out
	}
	differs := math.Abs(float64(*s.P50Ns-*median)) > stageTolerance*float64(*median)
	byChance := s.medianLow <= *median && *median <= s.medianHigh // as so few messages were traced
	if differs && !byChance {
		out = append(out, fmt.Sprintf("stages: the median latency of %d traced deliveries is %v, but %v for all deliveries: "+
			"the stages may not be typical",
			s.Deliveries, time.Duration(*s.P50Ns), time.Duration(*median)))
	}
	return out
}
