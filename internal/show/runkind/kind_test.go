package runkind_test

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
	_ "felix/internal/testkit/hermetic"
)

var killAtOneSecond = workload.Fault{At: time.Second}

// Every kind of run needs a case here. What its row lacks would be an empty title or a panic in some command.
func TestEveryRunKindIsDescribed(t *testing.T) {
	type metrics = []runrecord.Metric
	const ramp = workload.Ramp(time.Second)
	steps := workload.RateProfile{{Length: time.Second}, {Rate: 9, Length: time.Second}}
	seen, titles := map[*workload.RunKind]bool{}, map[int]string{}
	for _, tt := range []struct {
		c    workload.Case
		want metrics
	}{
		{workload.Case{}, metrics{runrecord.P50, runrecord.P99}},
		{workload.Case{Burst: 10}, metrics{runrecord.P50, runrecord.P99}},
		{workload.Case{Batch: 64}, metrics{runrecord.DeliveredMsgsPerSec}},
		{workload.Case{Batch: 64, Payload: 64}, metrics{runrecord.DeliveredBytesPerSec, runrecord.CPUSecondsPerGB}},
		{workload.Case{Rate: 9, Ramp: ramp}, metrics{runrecord.CapacityMsgsPerSec}},
		{workload.Case{Rate: 9, Fault: killAtOneSecond}, metrics{runrecord.DeliveryStop, runrecord.PublishStop}},
		{
			workload.Case{System: workload.SystemJetStream, Rate: 9, Backlog: 1e4, Acks: workload.AcksPerMessage},
			metrics{runrecord.DrainBytesPerSec, runrecord.CatchUp, runrecord.PublishP99Before, runrecord.PublishP99Fill, runrecord.PublishP99Drain},
		},
		{
			workload.Case{System: workload.SystemJetStream, Backlog: 1e4},
			metrics{runrecord.DrainBytesPerSec, runrecord.FirstMessage, runrecord.ServerCPUPerMessage},
		},
		{workload.Case{IdleConns: 9, Churn: 9}, metrics{runrecord.P50, runrecord.P99}},
		{
			workload.Case{ConnectRate: 9},
			metrics{runrecord.ConnectP50, runrecord.ConnectP99, runrecord.ServerCPUPerConn, runrecord.ServerBytesPerConn},
		},
		{workload.Case{RateProfile: steps}, metrics{runrecord.P50, runrecord.P99, runrecord.RecoveryTime}},
		{workload.Case{RateProfile: steps, Reply: true}, metrics{runrecord.P50, runrecord.P99, runrecord.RecoveryTime}},
		{workload.Case{Reply: true}, metrics{runrecord.P50, runrecord.P99}},
		{workload.Case{Reply: true, Rate: 9, Ramp: ramp}, metrics{runrecord.CapacityMsgsPerSec}},
		{workload.Case{NoSubscribers: true}, metrics{runrecord.PublishedMsgsPerSec}},
		{workload.Case{NoSubscribers: true, Payload: 64}, metrics{runrecord.PublishedBytesPerSec, runrecord.CPUSecondsPerGB}},
		{workload.Case{NoSubscribers: true, Rate: 9}, metrics{runrecord.P50, runrecord.P99}},
		{workload.Case{NoSubscribers: true, Rate: 9, Ramp: ramp}, metrics{runrecord.CapacityMsgsPerSec}},
		{workload.Case{NoSubscribers: true, Rate: 9, Fault: killAtOneSecond}, metrics{runrecord.PublishStop}},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		for _, kind := range workload.KindsOf(&c) {
			seen[kind] = true
		}
		r := &runrecord.Record{Case: runrecord.Case{Case: c}} // of a trial that ended before it had results
		results, k := r.Case.RunKind(), runkind.Of(&r.Case)
		if !slices.Equal(results.Metrics, tt.want) {
			t.Errorf("%s: metrics %v, want %v", c.Key(), results.Metrics, tt.want)
		}
		figure, text := k.Headline(r)
		if texts := []string{figure, text, runkind.Line(r), k.Section.Title, k.Panel.Heading, k.Panel.Short}; slices.Contains(texts, "") {
			t.Errorf("%s: a text is missing in %q", c.Key(), texts)
		}
		page := display.NewPage(io.Discard)
		for _, add := range k.Details {
			add(page, r)
		}
		if got := page.String() + strings.Join(runkind.ProgressText(r), "") + runkind.CourseOf(r).Event; got != "" {
			t.Errorf("%s: a trial without results shows %q", c.Key(), got)
		}
		if other, taken := titles[k.Section.Place]; taken && other != k.Section.Title {
			t.Errorf("sections %q and %q have the same place", other, k.Section.Title)
		}
		titles[k.Section.Place] = k.Section.Title
		if slices.ContainsFunc(k.Columns, func(c runkind.Column) bool { return c.Minor && c.Metric == results.Metrics[0] }) {
			t.Errorf("%s: a narrow window hides the main result", c.Key())
		}
		if slices.ContainsFunc(k.Columns, func(c runkind.Column) bool { return !results.Has(c.Metric) }) ||
			slices.ContainsFunc(k.Highlights, func(h runkind.Highlight) bool { return !results.Has(h.Metric) }) {
			t.Errorf("%s: %v and %v show more than the results", c.Key(), k.Columns, k.Highlights)
		}
	}
	for _, kind := range workload.RunKinds {
		if !seen[kind] {
			t.Errorf("no case has the kind %s", kind.Name)
		}
	}
}

func TestFaultWithoutSubscribersLeadsWithThePublishStop(t *testing.T) {
	r := &runrecord.Record{Fault: &runrecord.Fault{PublishStop: &runrecord.Stop{Ns: 2e9}}}
	r.Case.Case = workload.Case{NoSubscribers: true, Fault: killAtOneSecond}
	if runrecord.DeliveryStop.Info().Meaningful(&r.Case) || !runrecord.PublishStop.Info().Meaningful(&r.Case) {
		t.Error("a gate must judge the stop of publishing, and not that of delivery")
	}
	for _, tt := range []struct {
		counts runrecord.Counts
		want   string
	}{
		{runrecord.Counts{}, "losses unknown"},
		{runrecord.Counts{FinalRead: &runrecord.FinalRead{Stored: 5, Unknown: 4}}, "losses unknown"},
		{runrecord.Counts{FinalRead: &runrecord.FinalRead{Stored: 9}}, "0 lost"},
		{runrecord.Counts{Lost: 3, FinalRead: &runrecord.FinalRead{Stored: 6}}, "3 lost"},
	} {
		r.Counts = tt.counts
		if figure, text := runkind.Of(&r.Case).Headline(r); figure != phrase.Duration(2e9) || text != "publishing stopped; "+tt.want {
			t.Errorf("headline %q, %q, want %q", figure, text, tt.want)
		}
	}
}

func TestConsumingAloneSaysWhatTheCacheCanHold(t *testing.T) {
	for want, memory := range map[string]*uint64{
		"all may have come from memory: how much":                        nil,
		"all may have come from memory: the server's machine has 8.0 GB": new(uint64(8e9)),
		"at most 25 % fit into the 1.0 GB":                               new(uint64(1e9)),
	} {
		r := &runrecord.Record{Backlog: &runrecord.Backlog{StoredBytes: 4e9, Read: &runrecord.BacklogRead{Deliveries: 9, CacheBytes: memory}}}
		r.Case.Backlog = 4e9
		page := display.NewPage(io.Discard)
		for _, add := range runkind.Of(&r.Case).Details {
			add(page, r)
		}
		if got := page.String(); !strings.Contains(got, want) || !strings.Contains(got, "server CPU unknown") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
