package runrecord_test

import (
	"math"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func to[T any](v T) *T { return &v }

// measured returns a record that has every metric.
func measured() *runrecord.Record {
	r := &runrecord.Record{
		Case:      runrecord.Case{Case: workload.Case{Payload: 4096}},
		Counts:    runrecord.Counts{Published: 1e6, Delivered: 1e6},
		Rates:     runrecord.Rates{DeliveredBytesPerSec: to(400e6), DeliveredMsgsPerSec: to(100e3), CapacityMsgsPerSec: to(70e3), WindowNs: 2e9},
		Processes: []runrecord.Process{{Name: "publisher", UserNs: to(int64(3e9)), SystemNs: to(int64(1e9))}, {Name: "broker", UserNs: to(int64(0)), SystemNs: to(int64(96e6)), MaxRSSBytes: to(int64(30e6)), AllocBytes: to(int64(200e6))}, {Name: runrecord.LinkProcess, UserNs: to(int64(5e9))}},
		Backlog: &runrecord.Backlog{
			DrainBytesPerSec: to(5e6), CatchUpNs: to(int64(4e9)), PublishBefore: &runrecord.Distribution{P99Ns: to(int64(1))},
			PublishFill: &runrecord.Distribution{P99Ns: to(int64(2))}, PublishDrain: &runrecord.Distribution{P99Ns: to(int64(3))},
			Read: &runrecord.BacklogRead{FirstMessageNs: to(int64(8e6))},
		},
		Steps: &runrecord.Steps{Recovery: runrecord.Recovery{MedianNs: to(int64(0)), WorstNs: to(int64(3e9))}},
		Fault: &runrecord.Fault{DeliveryStop: &runrecord.Stop{Ns: 7e9}, PublishStop: &runrecord.Stop{Ns: 6e9}},
		Latency: runrecord.Latency{EndToEnd: &runrecord.Distribution{
			P50Ns: to(int64(50)), P90Ns: to(int64(90)), P99Ns: to(int64(99)), P999Ns: to(int64(999)), MaxNs: to(int64(1000)),
		}},
	}
	r.Crowd = &runrecord.Crowd{
		Idle:              &runrecord.Arrivals{Latency: &runrecord.Distribution{N: 96, P50Ns: to(int64(11)), P99Ns: to(int64(12))}},
		Churn:             &runrecord.Arrivals{Latency: &runrecord.Distribution{P50Ns: to(int64(13)), P90Ns: to(int64(14))}},
		ServerBytesBefore: to(int64(400)), ServerBytesAfter: to(int64(10_000)),
	}
	r.Processes[1].Allocs, r.Rates.WireBytesSent = to(int64(3e6)), to(int64(8400e6))
	r.Processes[1].FileRSSBytes = to(int64(20e6))
	r.Latency.AckRTT = &runrecord.Distribution{P50Ns: to(int64(40)), P99Ns: to(int64(49))}
	r.Phases = &runrecord.PhaseTimes{StartNs: 2e8}
	r.Growth = &runrecord.Growth{Memory: runrecord.Trend{Slope: &runrecord.Slope{PerMinute: -3e5}}, Latency: &runrecord.Trend{Slope: &runrecord.Slope{PerMinute: 7}}}
	r.EpisodeTotals = &runrecord.EpisodeTotals{StallNs: 1e7}
	r.Rates.PublishedBytesPerSec, r.Rates.PublishedMsgsPerSec = to(40e6), to(10e3)
	r.Processes = append(r.Processes, runrecord.Process{Name: "subscriber", UserNs: to(int64(0)), SystemNs: to(int64(0))})
	for _, client := range []*runrecord.Process{&r.Processes[0], &r.Processes[3]} {
		client.MaxRSSBytes, client.FileRSSBytes, client.AllocBytes = to(int64(40e6)), to(int64(25e6)), to(int64(7e6))
	}
	for i := range r.Processes {
		r.Processes[i].VoluntarySwitches, r.Processes[i].InvoluntarySwitches = to(int64(i+1)*1e6), to(int64(1e6))
	}
	return r
}

func TestMetricValues(t *testing.T) {
	want := map[runrecord.Metric]float64{
		runrecord.DeliveredBytesPerSec: 400e6, runrecord.DeliveredMsgsPerSec: 100e3, runrecord.CapacityMsgsPerSec: 70e3, runrecord.CPUSecondsPerGB: 1,
		runrecord.P50: 50, runrecord.P90: 90, runrecord.P99: 99, runrecord.P999: 999, runrecord.MaxLatency: 1000,
		runrecord.PeakRSSBytes: 30e6, runrecord.AllocBytesPerDelivery: 200, runrecord.ServerCPUPerMessage: 96,
		runrecord.DrainBytesPerSec: 5e6, runrecord.CatchUp: 4e9, runrecord.PublishP99Before: 1, runrecord.PublishP99Fill: 2, runrecord.PublishP99Drain: 3,
		runrecord.ConnectP50: 11, runrecord.ConnectP99: 12, runrecord.ChurnP50: 13, runrecord.ServerCPUPerConn: 1e6, runrecord.ServerBytesPerConn: 100,
		runrecord.RecoveryTime: 1e7, runrecord.WorstRecovery: 3e9,
		runrecord.DeliveryStop: 7e9, runrecord.PublishStop: 6e9, runrecord.AckP50: 40, runrecord.FirstMessage: 8e6,
		runrecord.AllocsPerDelivery: 3, runrecord.WireBytesPerDelivery: 8400, runrecord.PeakDataBytes: 10e6,
		runrecord.ClientCPUPerDelivery: 4000, runrecord.ClientPeakDataBytes: 30e6, runrecord.ClientAllocBytesPerDelivery: 14,
		"ack_p99_ns": 49, runrecord.ChurnP90: 14, runrecord.StartTime: 2e8, runrecord.RSSGrowth: -3e5, runrecord.P50Growth: 7,
		runrecord.Stalls: 3e8, runrecord.BurstTime: 5e7,
		"switches_per_delivery": 10, runrecord.PublishedBytesPerSec: 40e6, runrecord.PublishedMsgsPerSec: 10e3,
	}
	for _, m := range runrecord.Metrics() {
		r := measured()
		if m == runrecord.BurstTime {
			r.Case.Load, r.Rates.WindowNs = workload.LoadBurst, 5e7
		}
		if got := m.Value(r); got != want[m] {
			t.Errorf("%s = %v, want %v", m, got, want[m])
		}
		if got := m.Value(&runrecord.Record{}); !math.IsNaN(got) {
			t.Errorf("%s of an empty record = %v, want NaN", m, got)
		}
		delete(want, m)
	}
	if len(want) > 0 {
		t.Errorf("Metrics lacks %v", want)
	}
}

func TestMetricRowsAreComplete(t *testing.T) {
	for _, m := range runrecord.MetricInfos {
		x := m.Export
		isLatency := m.Kind == runrecord.LatencyMetric
		for what, missing := range map[string]bool{
			"a floor or else an exemption": (m.Floor > 0) == (m.Exempt != ""),
			"a kind":                       m.Kind == runrecord.UnknownMetric,
			"a label, plain name or unit":  m.Label == "" || m.PlainName == "" || m.Unit == "",
			"Value or Meaningful":          m.Value == nil || m.Meaningful == nil,
			"a name or unit for exports":   x.BenchUnit == "" || x.Name == "" || x.Unit == "" || x.Divisor <= 0,
			"a description of its column":  x.Column != "" && x.Doc == "",
			"the units of a latency":       isLatency && (m.Unit != "ns" || x.QueueingBenchUnit == ""),
		} {
			if missing {
				t.Errorf("the row of %s lacks %s", m.Metric, what)
			}
		}
	}
}

// A file of a later version can name a metric that this build lacks. It must not pass for a latency.
func TestUnknownMetric(t *testing.T) {
	m := runrecord.Metric("mtu_bytes")
	queueing := &runrecord.Case{Case: workload.Case{Load: workload.LoadFlood}}
	latency := &runrecord.Case{Case: workload.Case{Load: workload.LoadOpen, Batch: 1}}
	info := m.Info()
	if info.Kind != runrecord.UnknownMetric || info.Meaningful(latency) || !math.IsNaN(m.Value(measured())) || m.Unit() != "" {
		t.Errorf("%s is known: %+v", m, info)
	}
	if info.PlainName != "mtu_bytes" || queueing.Label(m) != "mtu_bytes" {
		t.Errorf("plain name %q, label %q, want the metric's own name", info.PlainName, queueing.Label(m))
	}
}

func TestCPUSecondsPerGB(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(r *runrecord.Record)
		want   float64
	}{
		{"a process lacks its times", func(r *runrecord.Record) { r.Processes[1].SystemNs = nil }, math.NaN()},
		{"nothing delivered", func(r *runrecord.Record) { r.Counts.Delivered = 0 }, math.NaN()},
		{"payload 0", func(r *runrecord.Record) { r.Case.Payload = 0 }, math.NaN()},
		// The payload is only the mean of a mix, so the rate of 400 MB/s over 2 s counts.
		{"mixed sizes", func(r *runrecord.Record) { r.Case.PayloadMix = workload.PayloadMix{{Bytes: 100, Percent: 100}} }, 5.12},
	} {
		r := measured()
		tt.change(r)
		if got := runrecord.CPUSecondsPerGB.Value(r); got != tt.want && !(math.IsNaN(got) && math.IsNaN(tt.want)) {
			t.Errorf("%s: %v s/GB, want %v", tt.name, got, tt.want)
		}
	}
}
