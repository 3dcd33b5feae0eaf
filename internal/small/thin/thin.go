// Package thin bounds a list of consecutive periods, such as the readings of a run of days. It joins the ordinary periods, and
// keeps the odd ones as they are, because those tell why something happened.
package thin

import (
	"math"
	"slices"
)

const (
	// Usual is the length that a list reaches, unless thousands of its periods are very odd.
	Usual = fewestOdd + fewestOrdinary + room
	// Most is the length that no list exceeds.
	Most = 2*mostOdd + 2*room

	room           = 4096 // for new periods, after a list has been thinned
	fewestOrdinary = 10240
	// The oddest fewestOdd periods are kept in any case, and up to mostOdd if they reach veryOdd.
	fewestOdd, mostOdd = 2048, 24576
	veryOdd            = 0.3
)

// Detail divides all those lengths.
type Detail int

const (
	Full    Detail = 1
	Outline Detail = 16 // for a list that is stored again and again
)

func (d Detail) of(length int) int { return length / int(d) }

// Rules describe the periods of a list.
type Rules[T any] struct {
	Ns   func(*T) int64 // the length
	Join func(first, next T) T
	// Figures are scaled so that 1 is a large change, such as one CPU more.
	Figures []func(*T) float64
}

// Append adds a period to a list that only Append has made. It may join periods in place.
func (r *Rules[T]) Append(list []T, next T, d Detail) []T {
	if len(list) == cap(list) {
		wanted := min(2*len(list)+1, d.of(Usual))
		if len(list) >= d.of(Usual) {
			list = r.thin(list, d)
			wanted = len(list) + d.of(room)
		}
		if cap(list) < wanted {
			list = append(make([]T, 0, wanted), list...)
		}
	}
	return append(list, next)
}

// thin joins ordinary periods, the shortest first, until few enough are left.
func (r *Rules[T]) thin(list []T, d Detail) []T {
	odd := oddest(r.oddness(list), d)
	var odds, runs int
	shortest := int64(math.MaxInt64)
	for i := range list {
		shortest = min(shortest, max(1, r.Ns(&list[i])))
		if odd[i] {
			odds++
			if i == 0 || !odd[i-1] {
				runs++
			}
		}
	}
	target := odds + max(d.of(fewestOrdinary), runs+d.of(room)) // each run of odd periods divides an ordinary one
	for longest := shortest * 5 / 2; len(list) > target; longest += longest / 2 {
		n := 1
		for i := 1; i < len(list); i++ {
			if last := &list[n-1]; !odd[n-1] && !odd[i] && r.Ns(last)+r.Ns(&list[i]) <= longest {
				*last = r.Join(*last, list[i])
				continue
			}
			list[n], odd[n] = list[i], odd[i]
			n++
		}
		list = list[:n]
	}
	return list
}

// oddest tells which periods are kept as they are.
func oddest(scores []float64, d Detail) []bool {
	sorted := slices.Sorted(slices.Values(scores))
	below := func(n int) float64 { return sorted[max(0, len(sorted)-1-d.of(n))] }
	ordinary := max(below(mostOdd), min(below(fewestOdd), veryOdd))
	odd := make([]bool, len(scores))
	for i, score := range scores {
		odd[i] = score > ordinary
	}
	return odd
}

// oddness returns how far each period is from those around it. What they show in a tenth of the time or more, such as the waves
// of a load, counts little.
func (r *Rules[T]) oddness(list []T) []float64 {
	const neighbours, weightOfFrequent = 1024, 0.25
	scores := make([]float64, len(list))
	for first := 0; first < len(list); first += neighbours {
		near := list[max(0, min(first, len(list)-neighbours)):min(first+neighbours, len(list))]
		looks := r.evenInTime(near)
		values := make([]float64, len(looks))
		for _, figure := range r.Figures {
			for i, period := range looks {
				values[i] = figure(period)
			}
			slices.Sort(values)
			low, median, high := values[len(values)/10], values[len(values)/2], values[len(values)*9/10]
			for i := first; i < min(first+neighbours, len(list)); i++ {
				v := figure(&list[i])
				scores[i] = max(scores[i], low-v, v-high, weightOfFrequent*math.Abs(v-median))
			}
		}
	}
	return scores
}

// evenInTime returns the periods at about a hundred moments. The moments follow the golden ratio, so that they keep step with no
// rhythm.
func (r *Rules[T]) evenInTime(list []T) (periods []*T) {
	const looks = 101
	ends := make([]int64, len(list))
	var ns int64
	for i := range list {
		ns += r.Ns(&list[i])
		ends[i] = ns
	}
	for look := range looks {
		_, share := math.Modf(float64(look+1) * math.Phi)
		i, _ := slices.BinarySearch(ends, int64(share*float64(ns)))
		periods = append(periods, &list[i])
	}
	return periods
}
