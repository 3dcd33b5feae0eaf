package chart

import "testing"

// An axis of 60 to 172 MB/s once had no label above 100.
func TestTicksReachTheData(t *testing.T) {
	for _, span := range [][2]float64{{60, 172}, {5, 172}, {30, 172}, {110, 172}, {172, 173}} {
		s := logScale([]float64{span[0], span[1]}, 0, 1)
		highest := 0.0
		majors, _ := s.tickValues(7)
		for _, v := range majors {
			highest = max(highest, v)
		}
		if highest < 0.85*span[1] {
			t.Errorf("from %v to %v: highest label %v", span[0], span[1], highest)
		}
	}
}

// 0.07 / 0.01 is slightly more than 7, because of a rounding error. The axis must begin with a label all the same.
func TestLowestTick(t *testing.T) {
	s := scale{low: 0.07, high: 0.12, to: 1}
	if labelled, _ := s.tickValues(7); len(labelled) != 6 {
		t.Errorf("labels %v, want 0.07 to 0.12", labelled)
	}
}

// 3 lost messages of 10,000 were once labelled "0.0 %".
func TestPercentHidesNoLoss(t *testing.T) {
	for count, want := range map[int64]string{
		0: "0.0 %", 1: "< 0.01 %", 30: "0.03 %", 1500: "1.5 %", 99_970: "99.97 %", 99_999: "> 99.99 %", 100_000: "100 %",
	} {
		if got := percentOf(count, 100_000); got != want {
			t.Errorf("percentOf(%d, 100000) = %q, want %q", count, got, want)
		}
	}
}
