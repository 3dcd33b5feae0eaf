package verdict_test

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

// Base has a p50 of 200 us, or delivers 400 MB/s.
func TestHeadFailsOnlyBeyondMarginAndFloor(t *testing.T) {
	single, batches := workload.Case{Payload: 256, Batch: 1}, workload.Case{Payload: 256, Batch: 64}
	for _, tt := range []struct {
		name         string
		c            workload.Case
		metric       runrecord.Metric
		times, floor float64
		want         verdict.Outcome
	}{
		{"beyond the share alone", single, runrecord.P50, 3, 5e6, verdict.Pass},
		{"just below the floor", single, runrecord.P50, 3, 420e3, verdict.Pass},
		{"beyond both", single, runrecord.P50, 3, 380e3, verdict.Fail},
		{"beyond the floor alone", single, runrecord.P50, 1.4, 1e3, verdict.Pass},
		{"a rate that falls by less than the floor", batches, runrecord.DeliveredBytesPerSec, 2, 220e6, verdict.Pass},
		{"a rate that falls by more", batches, runrecord.DeliveredBytesPerSec, 2, 180e6, verdict.Fail},
		{"a floor above the rate", batches, runrecord.DeliveredBytesPerSec, 10, 1e9, verdict.Pass},
	} {
		g := pairtest.NewSimulated(verdict.DefaultMaxPairs, pairtest.Resolved(tt.c)).Each(func(i int, p *pairing.Pair) {
			pairtest.Set(p.Base, 0, 0)
			pairtest.Set(p.Head, math.Log(tt.times)+0.001*float64(i%3), 0)
		})
		spec := verdict.Spec{
			Metrics: []runrecord.Metric{tt.metric}, Margins: verdict.Margins{tt.metric: {Fail: 0.5, Pass: 0.6, Floor: tt.floor}},
		}
		v := verdict.Gate(spec, g.Cases)
		if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
			t.Errorf("%s: %s%q", tt.name, diff, v.Reasons)
		}
	}
}

// Every third trial of head is slow. Base has a p50 of 200 us.
func TestSlowTrialsWithinTheUsersMarginPass(t *testing.T) {
	for _, tt := range []struct {
		times  float64
		margin verdict.Margin
		want   verdict.Outcome
	}{
		{1.8, verdict.Margin{Fail: 0.5, Pass: 1}, verdict.Fail},
		{1.8, verdict.Margin{Fail: 1, Pass: 1}, verdict.Pass},
		{1.8, verdict.Margin{Fail: 0.05, Pass: 0.1, Floor: 5e6}, verdict.Pass},
		{4, verdict.Margin{Fail: 2, Pass: 2}, verdict.Fail},
		{4, verdict.Margin{Fail: 4, Pass: 4}, verdict.Pass},
		{4, verdict.Margin{Fail: 0.05, Pass: 0.1, Floor: 5e6}, verdict.Pass},
		{40, verdict.Margin{Fail: 0.05, Pass: 0.1, Floor: 5e6}, verdict.Fail},
	} {
		c := pairtest.Resolved(workload.Case{Payload: 256, Batch: 1})
		g := pairtest.NewSimulated(verdict.DefaultMaxPairs, c).Each(func(i int, p *pairing.Pair) {
			pairtest.Set(p.Base, 0, 0)
			if pairtest.Set(p.Head, 0.001*float64(i%5), 0); i%3 == 0 {
				pairtest.Set(p.Head, math.Log(tt.times), 0)
			}
		})
		v := verdict.Gate(verdict.Spec{Metrics: []runrecord.Metric{runrecord.P50}, Margins: verdict.Margins{runrecord.P50: tt.margin}}, g.Cases)
		if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
			t.Errorf("%v times, %+v: %s%q", tt.times, tt.margin, diff, v.Reasons)
		}
	}
}
