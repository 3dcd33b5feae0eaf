package pairing_test

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

func near(a, b float64) bool { return math.Abs(a-b) < 1e-12 }

func TestValuesCountAServerOnce(t *testing.T) {
	var v pairing.Values
	add := func(base, head float64, server string) {
		v.Add(pairing.Value{Figure: base}, pairing.Value{Figure: head, Server: server})
	}
	add(1, 2, "a")
	add(10, 5, "")
	add(2, 16, "a")
	add(8, 8, "a")
	for _, unusable := range []float64{0, -1, math.NaN(), math.Inf(1)} {
		add(unusable, 1, "b")
		add(1, unusable, "b")
	}
	if want := (pairing.Losses{Offered: 12, Lost: 8, InBase: 4, InHead: 4}); v.Losses != want {
		t.Errorf("losses %+v, want %+v", v.Losses, want)
	}
	// The median of the ratios is 2, but the ratio of the medians would be 4.
	if logs := v.Changes(); !slices.EqualFunc(logs, []float64{math.Ln2, -math.Ln2}, near) {
		t.Errorf("changes %v, want log(2) and log(1/2)", logs)
	}
	v.Signed = true
	add(0, -1, "")
	add(math.NaN(), 1, "")
	if base, head := v.Sides(slices.Max); !slices.Equal(base, []float64{8, 10, 0}) || !slices.Equal(head, []float64{16, 5, -1}) {
		t.Errorf("largest values %v and %v", base, head)
	}
}

// The estimate is head/base, whichever way the changes point.
func TestEstimate(t *testing.T) {
	var v pairing.Values
	for _, head := range []float64{18, 20, 20, 20, 20, 22} {
		v.Add(pairing.Value{Figure: 10}, pairing.Value{Figure: head})
	}
	_, want, _ := stat.HodgesLehmann(v.Changes(), 0.95)
	for _, v.Inverted = range []bool{false, true} {
		e := v.Sample(compare.Pairs).ByItself()
		got := []float64{e.Ratio, e.Low, e.High, e.Base, e.Head, e.Coverage}
		if !e.Enough || !slices.EqualFunc(got, []float64{2, 1.8, 2.2, 10, 20, want.Coverage}, near) || (v.Changes()[0] < 0) != v.Inverted {
			t.Errorf("inverted %t: %+v from %v, want 2 [1.8, 2.2] with coverage %v", v.Inverted, e, v.Changes(), want.Coverage)
		}
	}
}

func TestByNumber(t *testing.T) {
	trial := func(arm string, number int) *runrecord.Record { return &runrecord.Record{Arm: &arm, Pair: &number} }
	records := []*runrecord.Record{trial("a", 3), trial("a", 2), trial("b", 2), trial("b", 0), trial("other", 7), {}}
	pairs, repeated := pairing.ByNumber(records, "a", "b", pairing.ArmOf)
	want := []pairing.Pair{{Head: records[3]}, {Index: 2, Base: records[1], Head: records[2]}, {Index: 3, Base: records[0]}}
	if repeated || !reflect.DeepEqual(pairs, want) {
		t.Errorf("pairs %+v, repeated: %t, want %+v", pairs, repeated, want)
	}
	again := trial("b", 2)
	if pairs, repeated := pairing.ByNumber(append(records, again), "a", "b", pairing.ArmOf); !repeated || pairs[1].Head != again {
		t.Errorf("pairs %+v, repeated: %t, want the later trial", pairs, repeated)
	}
}
