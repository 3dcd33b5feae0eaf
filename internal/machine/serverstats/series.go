package serverstats

import (
	"slices"
	"sort"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/small/thin"
)

// A Series has samples of which each begins where the one before ends. A time that was not seen is a Gap.
type Series []Sample

// thinning keeps the gaps as they are, and the samples in which a time differs by a tenth of their length.
var thinning = thin.Rules[Sample]{
	Ns:   func(s *Sample) int64 { return s.Ns },
	Join: Sample.Join,
	Figures: []func(*Sample) float64{
		func(s *Sample) float64 { return s.weigh(s.ServerCPUNs) },
		func(s *Sample) float64 { return s.weigh(s.MainThreadNs) },
		func(s *Sample) float64 { return s.weigh(s.CollectorNs) },
		func(s *Sample) float64 { return s.weigh(s.DiskNs) },
		func(s *Sample) float64 { return s.weigh(s.ExpiryNs) },
		func(s *Sample) float64 { return s.weigh(s.PausedNs) },
	},
}

func (s *Sample) weigh(ns int64) float64 {
	const enlarged, farFromAnyShare = 4, -1e6
	if ns == Unknown {
		return farFromAnyShare
	}
	return enlarged * s.Share(ns)
}

// Add continues the series, and leaves out a sample for whose time it has one.
func (s *Series) Add(detail thin.Detail, samples ...Sample) {
	for _, next := range samples {
		if n := len(*s); n > 0 {
			switch end := (*s)[n-1].End; {
			case next.Start() < end:
				continue
			case next.Start() > end:
				*s = thinning.Append(*s, Gap(end, next.Start()), detail)
			}
		}
		*s = thinning.Append(*s, next, detail)
	}
}

// After returns the samples that end after a moment.
func (s Series) After(at int64) Series {
	return s[sort.Search(len(s), func(i int) bool { return s[i].End > at }):]
}

// CountedFrom returns a copy whose times count from zero.
func (s Series) CountedFrom(zero int64) Series {
	shifted := slices.Clone(s)
	for i := range shifted {
		shifted[i].End -= zero
	}
	return shifted
}

// Plus returns the CPU time and the memory of two nodes together. To each sample of s, it adds what the other did in its middle.
func (s Series) Plus(other Series) (both Series) {
	reach := other.reach()
	for _, own := range s {
		sum, middle := Gap(own.Start(), own.End), own.End-own.Ns/2
		if rest := other.After(middle); len(rest) > 0 && rest[0].Start() <= middle {
			theirs := &rest[0]
			if theirs.ServerCPUNs != Unknown {
				sum.ServerCPUNs = Sum(own.ServerCPUNs, int64(theirs.Share(theirs.ServerCPUNs)*float64(own.Ns)))
			}
			readInTime := theirs.Thinned || theirs.End-own.End <= reach
			if bytes := Sum(own.ServerRSSBytes, theirs.ServerRSSBytes); bytes != Unknown && readInTime {
				sum.ServerRSSBytes = bytes
				sum.ServerRSSRangeBytes = own.ServerRSSRangeBytes + theirs.ServerRSSRangeBytes
			}
		}
		both = append(both, sum)
	}
	return both
}

// reach returns for how long before its end a sample can stand for the memory. A longer one spans questions that got no answer.
func (s Series) reach() int64 {
	const usualSamples, least = 2, int64(4 * time.Second)
	lengths := []int64{0}
	for i := range s {
		lengths = append(lengths, s[i].Ns)
	}
	return max(least, usualSamples*stat.UpperMedian(lengths))
}

// PeakBytes returns the highest memory that was seen, or 0.
func (s Series) PeakBytes() (peak int64) {
	for i := range s {
		peak = max(peak, s[i].ServerRSSBytes)
	}
	return peak
}
