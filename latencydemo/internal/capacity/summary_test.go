package capacity

import (
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/testkit/casetest"
)

func TestPromiseBesideTheCapacity(t *testing.T) {
	var out strings.Builder
	printCapacity(&out, workload.Case{System: workload.SystemJetStream},
		&store.Capacity{Metric: runrecord.P99, SystemPromise: &runrecord.Promise{Ack: runrecord.AckStored}}, nil)
	if n := strings.Count(out.String(), "jetstream: ack stored"); n != 1 {
		t.Errorf("%d promises, want one beside the capacity:\n%s", n, &out)
	}
}

func TestHeavyNoiseAboveTheCapacity(t *testing.T) {
	noisy := &runrecord.Record{Host: runrecord.Host{Noise: &runrecord.Noise{Grade: "contaminated", OthersCPU: new(0.89)}}}
	var out strings.Builder
	printCapacity(&out, workload.Case{}, &store.Capacity{Metric: runrecord.P99, MsgsPerSec: new(1000.0), Trials: 2},
		[]session.Done{{Record: noisy}, {Record: &runrecord.Record{}}})
	if want := "NOISY       other programs used 89 % of the CPU time in 1 of 2 trials"; !strings.HasPrefix(out.String(), want) {
		t.Errorf("got\n%s\nwant it to begin with %q", &out, want)
	}
}

func TestProvisosInTheFirstLineOfACapacity(t *testing.T) {
	for _, rate := range []*float64{nil, new(1000.0)} {
		var out strings.Builder
		printCapacity(&out, workload.Case{}, &store.Capacity{Metric: runrecord.P99, MsgsPerSec: rate, Provisos: "10.0 % dropped"}, nil)
		if first, _, _ := strings.Cut(out.String(), "\n"); !strings.Contains(first, "(10.0 % dropped)") {
			t.Errorf("first line %q", first)
		}
	}
}

func TestCaseOfTheCapacityAsItWas(t *testing.T) {
	asked := workload.Case{Rate: 100, SystemSet: map[string]string{"tls": "off"}}
	upgraded := &runrecord.Record{Promise: &runrecord.Promise{TLS: true}}
	var out strings.Builder
	printCapacity(&out, asked, &store.Capacity{Metric: runrecord.P99}, []session.Done{{Record: upgraded}})
	if got := out.String(); !strings.Contains(got, "system.tls=on") || strings.Contains(got, "rate=100") {
		t.Errorf("got\n%s\nwant a case with TLS, and without a rate", got)
	}
}

func TestNoCapacityDeniesNoKeptTrial(t *testing.T) {
	for us, want := range map[float64]string{200: "no rate kept the limit reliably", 9000: "no trial kept the limit"} {
		var out strings.Builder
		done := []session.Done{{Record: casetest.Latency(workload.Case{Rate: 151}, us)}}
		printCapacity(&out, workload.Case{}, &store.Capacity{Metric: runrecord.P99, LatencyLimitNs: 5e6}, done)
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwant %q", &out, want)
		}
	}
}
