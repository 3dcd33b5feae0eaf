package main

import (
	"strings"
	"testing"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// The user may ask for a lossless run, but a running broker may be set to drop messages. The summary must say so.
func TestPolicyLine(t *testing.T) {
	for _, tt := range []struct {
		policy   workload.LossPolicy
		lossless runrecord.Lossless
		want     string
	}{
		{workload.PolicyLossless, runrecord.LosslessYes, "lossless: full queues block the publishers (settings rule out losses: yes)"},
		{workload.PolicyLossless, runrecord.LosslessNo, "lossless, but the settings let full queues drop messages (settings rule out losses: no)"},
		{workload.PolicyProduction, runrecord.LosslessNo, "production: full queues drop messages (settings rule out losses: no)"},
	} {
		s := summary{Page: &cli.Page{Wide: true}, run: &runrecord.Record{Lossless: tt.lossless}}
		s.run.Case.Policy = tt.policy
		s.head()
		if !strings.Contains(s.String(), tt.want) {
			t.Errorf("%v, lossless %v: got\n%s\nwant %s", tt.policy, tt.lossless, s.String(), tt.want)
		}
	}
}

// Sizes have the binary units of the limits beside them. Small sizes must not be rounded to 0.
func TestHighWaterUnits(t *testing.T) {
	for n, want := range map[int64]string{0: "0.0KiB", 4352: "4.2KiB", 4 << 20: "4.0MiB", 300_000: "0.3MiB"} {
		if got := sizeText(&n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
}

// A run that was cut short once printed "-128 of 0 expected messages unaccounted".
func TestUnknownExpectedCount(t *testing.T) {
	counts := runrecord.Counts{ExpectedUnknown: true, Delivered: 128, Unaccounted: -128}
	s := summary{Page: &cli.Page{Wide: true}, run: &runrecord.Record{Counts: counts}}
	s.ledger()
	if got := s.String(); !strings.Contains(got, "expected unknown, delivered 128") || strings.Contains(got, "-128") {
		t.Errorf("got %s", got)
	}
}

// The summary tells the price of waking up, unless the processors were kept awake.
func TestPriceOfWaking(t *testing.T) {
	for _, awakeBy := range []*string{nil, new("loops")} {
		s := summary{Page: &cli.Page{Wide: true}, run: &runrecord.Record{
			Host:    runrecord.Host{WakeNs: new(int64(35_000)), AwakeBy: awakeBy},
			Latency: runrecord.Latency{Kind: workload.KindLatency, EndToEnd: &runrecord.Distribution{P50Ns: new(int64(120_000))}},
		}}
		s.waking()
		if got := s.String(); strings.Contains(got, "about 70") != (awakeBy == nil) {
			t.Errorf("kept awake: %v, got %q", awakeBy != nil, got)
		}
	}
}

// The promise of another system once stood only beside the figure of a single run.
func TestPromiseBesideOtherFigures(t *testing.T) {
	r := &runrecord.Record{Valid: true, Promise: &runrecord.Promise{Ack: runrecord.AckStored}}
	r.Case.Case, _ = workload.Case{System: workload.SystemJetStream, Payload: 256}.Resolve()
	r.Latency = runrecord.Latency{Kind: workload.KindLatency, EndToEnd: &runrecord.Distribution{P50Ns: new(int64(120_000))}}
	var out strings.Builder
	printStatistics(&out, []*runrecord.Record{r}, false)
	printCapacity(&out, r.Case.System, &runrecord.Capacity{Metric: runrecord.P99, SystemPromise: r.Promise})
	if n := strings.Count(out.String(), "jetstream: ack stored"); n != 2 {
		t.Errorf("%d promises, want one beside the median and one beside the capacity:\n%s", n, &out)
	}
}

// A full queue also fills those before it, so the last full one limits the capacity.
func TestQueueThatLimitsTheCapacity(t *testing.T) {
	r := &runrecord.Record{Rates: runrecord.Rates{WindowNs: 1e9}, Checkpoints: []runrecord.Checkpoint{
		{Number: 4, Name: "publish queue", BlockedNs: new(int64(9e8))},
		{Number: 5, Name: "subscriber queue", BlockedNs: new(int64(2e8))},
		{Number: 6, Name: "writer queue", BlockedNs: new(int64(1e6))},
	}}
	if text, number := new(promise).causeOf(r); text != "the subscriber queue (5) fills" || number != 5 {
		t.Errorf("got %q, %d; want the subscriber queue", text, number)
	}
}
